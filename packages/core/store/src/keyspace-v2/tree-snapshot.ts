/**
 * A copy-on-write snapshot of the tree, for slow readers. Writers call `keepIn` before changing a
 * node, which saves the node's old state. The snapshot holds nothing until then.
 */

import { type NodeView, viewOf } from "./keyspace-event.ts";
import type { TreeNode } from "./tree-node.ts";

interface KeptNode {
  readonly view: NodeView;
  readonly children: readonly TreeNode[];
}

export class TreeSnapshot {
  readonly #kept = new Map<TreeNode, KeptNode>();

  /** Returns the node as it was when the snapshot was taken, without its children. */
  viewOf(node: TreeNode): NodeView {
    return this.#kept.get(node)?.view ?? viewOf(node);
  }

  /** Returns the children in creation order. Empty for a key. */
  childrenOf(node: TreeNode): readonly TreeNode[] {
    return this.#kept.get(node)?.children ?? currentChildrenOf(node);
  }

  /** Saves the node in each snapshot. Call before its value, TTL, index or children change. */
  static keepIn(snapshots: Iterable<TreeSnapshot>, node: TreeNode): void {
    let kept: KeptNode | null = null;
    for (const snapshot of snapshots) {
      if (snapshot.#kept.has(node)) continue;
      // All snapshots share one copy, because a directory can be large.
      kept ??= { view: viewOf(node), children: currentChildrenOf(node) };
      snapshot.#kept.set(node, kept);
    }
  }
}

function currentChildrenOf(node: TreeNode): readonly TreeNode[] {
  return node.children === null ? [] : [...node.children.values()];
}
