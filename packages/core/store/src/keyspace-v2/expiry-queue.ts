/**
 * A binary min-heap of nodes with a TTL, ordered by expiration. Ties are broken by index and path,
 * so that every replica expires nodes in the same order.
 */

import { IndexedHeap } from "@kvorum/base";
import type { TreeNode } from "./tree-node.ts";

export class ExpiryQueue extends IndexedHeap<TreeNode> {
  constructor() {
    super(endsBefore);
  }

  /** Yields expiration times in ascending order. The queue must not change during iteration. */
  *ends(): Generator<bigint, void> {
    const nodes = this.items;
    // The heap positions that have not been yielded but whose parents have. They are sorted so that
    // the earliest expiration is last.
    const open = nodes.length === 0 ? [] : [0];
    for (let position = open.pop(); position !== undefined; position = open.pop()) {
      yield nodes[position]!.expiration!;
      for (const child of [position * 2 + 1, position * 2 + 2]) {
        if (child < nodes.length) open.splice(this.#turnOf(child, open), 0, child);
      }
    }
  }

  /**
   * Returns the insertion index for a heap position in `open`, which is sorted by descending
   * expiration.
   */
  #turnOf(position: number, open: readonly number[]): number {
    const node = this.items[position]!;
    let from = 0;
    let to = open.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if (endsBefore(node, this.items[open[middle]!]!)) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  /** Sets the node's expiration (null for none) and updates its position in the queue. */
  setExpiration(node: TreeNode, expiration: bigint | null): void {
    this.remove(node);
    node.expiration = expiration;
    if (expiration !== null) this.push(node);
  }

  /** Removes the node if it is queued. Leaves its `expiration` unchanged. */
  override remove(node: TreeNode): void {
    if (node.position === -1) return;
    super.remove(node);
    node.position = -1;
  }

  clear(): void {
    for (const node of this.items) node.position = -1;
    this.items.length = 0;
  }
}

function endsBefore(a: TreeNode, b: TreeNode): boolean {
  if (a.expiration !== b.expiration) return a.expiration! < b.expiration!;
  if (a.createdIndex !== b.createdIndex) return a.createdIndex < b.createdIndex;
  return a.path < b.path;
}
