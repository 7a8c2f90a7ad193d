/**
 * A binary min-heap of nodes with a TTL, ordered by expiration. Ties are broken by index and path,
 * so that every replica expires nodes in the same order.
 */

import type { TreeNode } from "./tree-node.ts";

export class ExpiryQueue {
  readonly #nodes: TreeNode[] = [];

  get size(): number {
    return this.#nodes.length;
  }

  get first(): TreeNode | null {
    return this.#nodes[0] ?? null;
  }

  /** Yields expiration times in ascending order. The queue must not change during iteration. */
  *ends(): Generator<bigint, void> {
    const nodes = this.#nodes;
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
    const node = this.#nodes[position]!;
    let from = 0;
    let to = open.length;
    while (from < to) {
      const middle = (from + to) >> 1;
      if (endsBefore(node, this.#nodes[open[middle]!]!)) from = middle + 1;
      else to = middle;
    }
    return from;
  }

  /** Sets the node's expiration (null for none) and updates its position in the queue. */
  setExpiration(node: TreeNode, expiration: bigint | null): void {
    this.remove(node);
    node.expiration = expiration;
    if (expiration === null) return;
    this.#nodes.push(node);
    this.#rise(node, this.#nodes.length - 1);
  }

  /** Removes the node if it is queued. Leaves its `expiration` unchanged. */
  remove(node: TreeNode): void {
    const position = node.queuePosition;
    if (position === -1) return;
    node.queuePosition = -1;
    const last = this.#nodes.pop()!;
    if (last === node) return;
    this.#rise(last, position);
    this.#sink(last, last.queuePosition);
  }

  clear(): void {
    for (const node of this.#nodes) node.queuePosition = -1;
    this.#nodes.length = 0;
  }

  #rise(node: TreeNode, from: number): void {
    let position = from;
    while (position > 0) {
      const above = this.#nodes[(position - 1) >> 1]!;
      if (!endsBefore(node, above)) break;
      this.#place(above, position);
      position = (position - 1) >> 1;
    }
    this.#place(node, position);
  }

  #sink(node: TreeNode, from: number): void {
    let position = from;
    for (;;) {
      let child = position * 2 + 1;
      if (child >= this.#nodes.length) break;
      const other = this.#nodes[child + 1];
      if (other !== undefined && endsBefore(other, this.#nodes[child]!)) child++;
      const below = this.#nodes[child]!;
      if (!endsBefore(below, node)) break;
      this.#place(below, position);
      position = child;
    }
    this.#place(node, position);
  }

  #place(node: TreeNode, position: number): void {
    this.#nodes[position] = node;
    node.queuePosition = position;
  }
}

function endsBefore(a: TreeNode, b: TreeNode): boolean {
  if (a.expiration !== b.expiration) return a.expiration! < b.expiration!;
  if (a.createdIndex !== b.createdIndex) return a.createdIndex < b.createdIndex;
  return a.path < b.path;
}
