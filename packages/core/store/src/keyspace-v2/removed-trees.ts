/**
 * Tracks large trees that a log entry has removed. Such a tree becomes invisible to readers
 * immediately, but it can have any number of records, so they are deleted incrementally. Until
 * deletion finishes, a marker in the backend stores the path and index of the removal. Nodes under
 * that path that were created at or before that index are treated as removed (KeyspaceRecords).
 */

import type { KeyspaceRecords } from "./keyspace-records.ts";
import { REMOVED_AT_ONCE } from "./limits.ts";
import { type TreeNode, treeOf } from "./tree-node.ts";

interface RemovedTree {
  readonly index: number;
  readonly rest: Iterator<TreeNode, void>;
}

export class RemovedTrees {
  readonly #trees: RemovedTree[] = [];

  get isEmpty(): boolean {
    return this.#trees.length === 0;
  }

  /** Whether the tree has more than REMOVED_AT_ONCE nodes. Runs in bounded time. */
  static isLarge(top: TreeNode): boolean {
    let count = 0;
    for (const _node of treeOf(top)) if (++count > REMOVED_AT_ONCE) return true;
    return false;
  }

  /** @param index - the index of the removal. */
  add(top: TreeNode, index: number, records: KeyspaceRecords): void {
    top.isRemoved = true;
    records.putRemoval(index, top.path);
    this.#trees.push({ index, rest: treeOf(top) });
  }

  /**
   * Visits up to `count` more nodes of the oldest removed tree. Calls `finish` after visiting the
   * tree's last node.
   */
  take(count: number, visit: (node: TreeNode) => void, finish: (index: number) => void): void {
    const tree = this.#trees[0];
    if (tree === undefined) return;
    for (let i = 0; i < count; i++) {
      const next = tree.rest.next();
      if (next.done === true) {
        this.#trees.shift();
        finish(tree.index);
        return;
      }
      visit(next.value);
    }
  }

  clear(): void {
    this.#trees.length = 0;
  }
}

/** Whether the node or one of its ancestors was removed as a large tree. */
export function isRemoved(node: TreeNode): boolean {
  for (let next: TreeNode | null = node; next !== null; next = next.parent) {
    if (next.isRemoved) return true;
  }
  return false;
}
