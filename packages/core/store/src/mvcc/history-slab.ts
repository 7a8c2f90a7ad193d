/**
 * Stores superseded key revisions until compaction, as 16-byte nodes that each link to the key's
 * next older revision. A node's handle is its index plus one, so that zero means none.
 *
 *   offset 0: main revision (float64)   8: sub * 2 + tombstone (int32)   12: next older node (int32)
 */

const CHUNK_BITS = 12;
const CHUNK_NODES = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_NODES - 1;
/**
 * Maximum length of a freed chain that is spliced into the free list. Longer chains are kept
 * separately.
 */
const JOINED_NODES = 128;

class Chunk {
  readonly numbers: Float64Array;
  readonly words: Int32Array;

  constructor() {
    const memory = new ArrayBuffer(CHUNK_NODES * 16);
    this.numbers = new Float64Array(memory);
    this.words = new Int32Array(memory);
  }
}

export class HistorySlab {
  readonly #chunks: Chunk[] = [];
  #used = 0;
  /** Head of the free list, which uses the same links as revisions. */
  #free = 0;
  /** Long freed chains, kept whole so that freeing takes bounded time. */
  readonly #freeChains: number[] = [];
  /** Incremented whenever nodes are freed. */
  cuts = 0;
  /** The last node that `follow` skipped, or 0 if it skipped none. */
  newer = 0;

  get allocatedBytes(): number {
    return this.#chunks.length * CHUNK_NODES * 16;
  }

  /** Number of nodes in use. Traverses all free nodes, so use it only in tests. */
  get count(): number {
    let count = this.#used;
    for (const first of [this.#free, ...this.#freeChains]) {
      for (let node = first; node !== 0; node = this.older(node)) count--;
    }
    return count;
  }

  /** Allocates a node and returns it. `older` is the next older node, or 0. */
  add(main: number, sub: number, isTombstone: boolean, older: number): number {
    let index: number;
    if (this.#free === 0) this.#free = this.#freeChains.pop() ?? 0;
    if (this.#free !== 0) {
      index = this.#free - 1;
      this.#free = this.older(this.#free);
    } else {
      index = this.#used++;
      if (index >>> CHUNK_BITS === this.#chunks.length) this.#chunks.push(new Chunk());
    }
    const chunk = this.#chunks[index >>> CHUNK_BITS]!;
    const slot = index & CHUNK_MASK;
    chunk.numbers[slot * 2] = main;
    chunk.words[slot * 4 + 2] = sub * 2 + (isTombstone ? 1 : 0);
    chunk.words[slot * 4 + 3] = older;
    return index + 1;
  }

  main(node: number): number {
    return this.#chunks[(node - 1) >>> CHUNK_BITS]!.numbers[((node - 1) & CHUNK_MASK) * 2]!;
  }

  sub(node: number): number {
    return this.#word(node, 2) >>> 1;
  }

  isTombstone(node: number): boolean {
    return (this.#word(node, 2) & 1) !== 0;
  }

  older(node: number): number {
    return this.#word(node, 3);
  }

  /**
   * Follows the chain from `node`, skipping at most `maxSteps` nodes above `revision`. Returns the
   * node at which it stops, or 0 at the end of the chain.
   */
  follow(node: number, revision: number, maxSteps: number): number {
    let newer = 0;
    for (let steps = 0; node !== 0 && steps < maxSteps; steps++) {
      const chunk = this.#chunks[(node - 1) >>> CHUNK_BITS]!;
      const slot = (node - 1) & CHUNK_MASK;
      if (chunk.numbers[slot * 2]! <= revision) break;
      newer = node;
      node = chunk.words[slot * 4 + 3]!;
    }
    this.newer = newer;
    return node;
  }

  /** Makes `older` the successor of `node`. */
  link(node: number, older: number): void {
    this.#chunks[(node - 1) >>> CHUNK_BITS]!.words[((node - 1) & CHUNK_MASK) * 4 + 3] = older;
  }

  /** Truncates the chain after `node` and frees the older nodes. */
  cutBehind(node: number): void {
    const rest = this.older(node);
    this.link(node, 0);
    this.freeChain(rest);
  }

  /** Frees `node` and all older nodes in its chain. Does nothing if `node` is 0. */
  freeChain(node: number): void {
    if (node === 0) return;
    this.cuts++;
    let last = node;
    for (let joined = 1; joined < JOINED_NODES; joined++) {
      const next = this.older(last);
      if (next === 0) {
        this.link(last, this.#free);
        this.#free = node;
        return;
      }
      last = next;
    }
    this.#freeChains.push(node);
  }

  #word(node: number, word: number): number {
    return this.#chunks[(node - 1) >>> CHUNK_BITS]!.words[((node - 1) & CHUNK_MASK) * 4 + word]!;
  }
}
