/**
 * Finds old revisions in key histories. A history is a linked list, newest first, and a frequently
 * written key can have hundreds of thousands of revisions. For long lists, every STRIDE-th node is
 * recorded in a skip index, so that the list is traversed once rather than on every lookup. The
 * skip index is extended backwards on demand.
 */

import type { HistorySlab } from "./history-slab.ts";

/**
 * Maximum number of nodes that a search scans, starting from the newest node or from a skip index
 * entry.
 */
const STRIDE = 128;

/**
 * Minimum number of skip index entries added at a time. Many small extensions would be slow
 * overall.
 */
const NOTES_AT_ONCE = 512;

/** The skip index of one history: sampled nodes and their main revisions, oldest first. */
interface Notes {
  mains: number[];
  nodes: number[];
  /** The oldest revision that the skip index covers. */
  floor: number;
}

export class HistorySearch {
  readonly #history: HistorySlab;
  /** Skip indexes by key number. */
  readonly #notes = new Map<number, Notes>();
  /**
   * The next newer node after the node that `find` returned, or 0 if `find` returned the newest
   * node.
   */
  newer = 0;

  constructor(history: HistorySlab) {
    this.#history = history;
  }

  /**
   * Returns the key's newest history node at or below `revision`, or 0. `newest` is the head of the
   * list.
   */
  find(id: number, newest: number, revision: number): number {
    const history = this.#history;
    let node = history.follow(newest, revision, STRIDE);
    if (node !== 0 && history.main(node) > revision) {
      const { mains, nodes } = this.#notesAbove(id, newest, revision);
      node = history.follow(nodes[firstAbove(mains, revision)]!, revision, STRIDE + 1);
    }
    this.newer = history.newer;
    return node;
  }

  /** Drops skip index entries at or below `revision`, whose nodes may have been freed. */
  cut(id: number, revision: number): void {
    const notes = this.#notes.get(id);
    if (notes === undefined) return;
    const count = firstAbove(notes.mains, revision);
    notes.mains.splice(0, count);
    notes.nodes.splice(0, count);
    if (notes.mains.length === 0) this.#notes.delete(id);
  }

  /**
   * Returns the key's skip index. The index is first extended until it has an entry that is above
   * `revision` and less than STRIDE nodes away from it. `newest` must be above `revision`.
   */
  #notesAbove(id: number, newest: number, revision: number): Notes {
    let notes = this.#notes.get(id);
    if (notes === undefined) {
      notes = { mains: [], nodes: [], floor: 0 };
      this.#notes.set(id, notes);
      this.#noteBack(notes, newest, revision);
      return notes;
    }
    if (revision < notes.floor) {
      this.#noteBack(notes, this.#history.follow(notes.nodes[0]!, -1, STRIDE), revision);
    }
    const known = notes.mains.at(-1)!;
    if (known > revision) return notes;
    const history = this.#history;
    const added: number[] = [];
    for (let node = newest; node !== 0 && history.main(node) > known;) {
      added.push(node);
      node = history.follow(node, known, STRIDE);
    }
    for (const node of added.reverse()) {
      notes.mains.push(history.main(node));
      notes.nodes.push(node);
    }
    return notes;
  }

  /**
   * Extends the skip index backwards from `node`. `node` must be older than every entry in the skip
   * index.
   */
  #noteBack(notes: Notes, node: number, revision: number): void {
    const history = this.#history;
    const nodes: number[] = [];
    while (node !== 0 && (history.main(node) > revision || nodes.length < NOTES_AT_ONCE)) {
      nodes.push(node);
      node = history.follow(node, -1, STRIDE);
    }
    notes.floor = node === 0 ? -1 : history.main(node);
    nodes.reverse();
    notes.mains = [...nodes.map((noted) => history.main(noted)), ...notes.mains];
    notes.nodes = [...nodes, ...notes.nodes];
  }
}

/** Returns the index of the first number above `revision`, or the array length. */
function firstAbove(ascending: readonly number[], revision: number): number {
  let low = 0;
  for (let high = ascending.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (ascending[middle]! <= revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
