/**
 * Looks up records directly in the pages of an LMDB file, because a call into LMDB costs more than
 * copying one record. Intended for bulk reads of adjacent records. If a record is isolated or a
 * page has unexpected contents, the lookup falls back to LMDB. The caller must verify each value's
 * checksum. See lmdb-format.ts for the layout.
 */

import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { EMPTY_BYTES } from "@kvorum/base";
import { PAGES_BLOCK_BYTES, PAGES_BLOCKS, PAGES_BRANCHES } from "../limits.ts";
import { isRevisionKeyAt, putRevisionKey, REVISION_KEY_BYTES } from "./buckets.ts";
import {
  BRANCH_PAGE,
  childOf,
  hasLargeValue,
  isPage,
  LEAF_PAGE,
  NODE_HEADER_BYTES,
  nodeKeyBytes,
  nodeOffset,
  nodesCount,
  nodeValueBytes,
  PAGE_HEADER_BYTES,
  referencedPage,
  rootPage,
  treeDepth,
} from "./lmdb-format.ts";

/** Maximum number of consecutive lookups passed straight to LMDB when records are scattered. */
const MOST_PASSES = 64;

/** A cached run of adjacent pages. */
export interface Block {
  number: number;
  readonly bytes: Uint8Array;
  /** A view of `bytes`. */
  readonly words: DataView;
}

function newBlock(sizeBytes: number): Block {
  const buffer = new ArrayBuffer(sizeBytes);
  return { number: -1, bytes: new Uint8Array(buffer), words: new DataView(buffer) };
}

const NO_BLOCK = newBlock(0);

/** The file and a pool of page buffers, shared by all views on one thread. */
export class PagesFile {
  readonly path: string;
  /**
   * The file descriptor. It is set to -1 by `close`, so that a late call fails instead of using
   * another file's descriptor.
   */
  #descriptor: number;
  readonly #free: Block[] = [];
  /** The buffer for large values that the last cursor left. A sliced scan opens many cursors. */
  spareOverflow: Uint8Array = EMPTY_BYTES;

  constructor(path: string) {
    this.path = path;
    this.#descriptor = openSync(path, "r");
  }

  sizeBytes(): number {
    return fstatSync(this.#descriptor).size;
  }

  /** Fills `target`, padding with zeros past the end of the file. */
  read(target: Uint8Array, offset: number): void {
    // A corrupt page number can exceed the offsets that Node.js accepts.
    const count = Number.isSafeInteger(offset)
      ? readSync(this.#descriptor, target, 0, target.length, offset)
      : 0;
    if (count < target.length) target.fill(0, count);
  }

  takeBlock(): Block {
    return this.#free.pop() ?? newBlock(PAGES_BLOCK_BYTES);
  }

  giveBack(blocks: readonly Block[]): void {
    this.#free.push(...blocks);
  }

  close(): void {
    if (this.#descriptor >= 0) closeSync(this.#descriptor);
    this.#descriptor = -1;
  }
}

/** One B-tree of the file at one commit. Valid while a read transaction pins its pages. */
export class LmdbPages {
  /** Location of the value that `find` last found. */
  bytes: Uint8Array = EMPTY_BYTES;
  start = 0;
  end = 0;
  readonly #file: PagesFile;
  readonly #pageBytes: number;
  readonly #blockPages: number;
  readonly #root: number;
  readonly #depth: number;
  readonly #key = new Uint8Array(REVISION_KEY_BYTES);
  readonly #branches = new Map<number, Uint8Array>();
  /** Direct-mapped cache, indexed by block number modulo the cache size. */
  readonly #blocks: Block[] = [];
  /** Block number of the last cache miss. */
  #missed = -2;
  /** True until the first cache miss after `close`, if the previous lookups found adjacent records. */
  #expectsRun = false;
  /**
   * The branch page above the current leaf, the branch's node count, and the leaf's index in the
   * branch.
   */
  #branch: Uint8Array = EMPTY_BYTES;
  #branchNodes = 0;
  #branchNode = 0;
  /**
   * The current leaf: its block, start offset, node count, and the index of the last node found.
   */
  #leaf = NO_BLOCK;
  #leafStart = 0;
  #nodesCount = 0;
  #node = 0;
  /** The number of consecutive misses, and the number of upcoming lookups to skip. */
  #misses = 0;
  #passes = 0;

  /** `tree` is the tree's record in LMDB's directory of databases. */
  constructor(file: PagesFile, options: { pageBytes: number; tree: Uint8Array }) {
    const { pageBytes, tree } = options;
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#blockPages = PAGES_BLOCK_BYTES / pageBytes;
    this.#depth = treeDepth(tree);
    this.#root = rootPage(tree);
  }

  /** Looks up a revision's record. Returns false if the caller must fall back to LMDB. */
  find(main: number, sub: number): boolean {
    if (this.#passes > 0) {
      this.#passes--;
      return false;
    }
    if (this.#findNext(main, sub) || this.#findAnywhere(main, sub)) {
      this.#misses = 0;
      return true;
    }
    this.#branchNodes = this.#nodesCount = 0;
    this.#misses++;
    // Back off only on every second miss, because detecting adjacent records takes two consecutive
    // lookups.
    if (this.#misses % 2 === 0) this.#passes = Math.min(2 ** this.#misses, MOST_PASSES);
    return false;
  }

  /** Fast path: the key usually follows the last one found. */
  #findNext(main: number, sub: number): boolean {
    const isInLeaf = this.#node + 1 < this.#nodesCount;
    if (!isInLeaf && !this.#openLeaf(this.#branchNode + 1)) return false;
    return this.#take(isInLeaf ? this.#node + 1 : 0, main, sub);
  }

  #findAnywhere(main: number, sub: number): boolean {
    const key = this.#key;
    putRevisionKey(key, main, sub, false);
    if (!this.#findLeaf(key)) return false;
    const node = lastUpTo(this.#leaf.bytes, this.#leafStart, this.#nodesCount, key);
    return node >= 0 && this.#take(node, main, sub);
  }

  /** Returns the blocks to the file's pool. The cached branch pages remain usable. */
  close(): void {
    // The array is sparse: unused cache slots are holes.
    this.#file.giveBack(this.#blocks.filter((block) => block !== undefined));
    this.#blocks.length = 0;
    this.#expectsRun = this.#misses === 0;
    this.#nodesCount = this.#branchNodes = this.#misses = this.#passes = 0;
  }

  /** Locates the value of a node in the current leaf, if the node holds the given revision. */
  #take(node: number, main: number, sub: number): boolean {
    const { bytes, words } = this.#leaf;
    const at = nodeOffset(bytes, this.#leafStart, node);
    const start = at + NODE_HEADER_BYTES + REVISION_KEY_BYTES;
    // The offset can be out of bounds if the page is corrupt.
    if (start > bytes.length || nodeKeyBytes(bytes, at) !== REVISION_KEY_BYTES) return false;
    if (!isRevisionKeyAt(words, at + NODE_HEADER_BYTES, main, sub)) return false;
    this.#node = node;
    const length = nodeValueBytes(bytes, at);
    if (!hasLargeValue(bytes, at)) {
      this.bytes = bytes;
      this.start = start;
    } else {
      const page = referencedPage(bytes, start);
      const block = this.#blockOf(page);
      if (block === null) return false;
      this.bytes = block.bytes;
      this.start = this.#placeIn(page) + PAGE_HEADER_BYTES;
    }
    this.end = this.start + length;
    return this.end <= this.bytes.length;
  }

  /** Descends from the root to the leaf that would contain the key. */
  #findLeaf(key: Uint8Array): boolean {
    // An empty tree has no root page.
    if (this.#depth === 0) return false;
    let page = this.#root;
    this.#branchNodes = 0;
    for (let depth = this.#depth; depth > 1; depth--) {
      const branch = this.#branchOf(page);
      if (!isPage(branch, 0, page, BRANCH_PAGE)) return false;
      this.#branch = branch;
      this.#branchNodes = nodesCount(branch, 0);
      // The first child holds all keys that are less than the second child's first key.
      this.#branchNode = Math.max(0, lastUpTo(branch, 0, this.#branchNodes, key));
      page = childOf(branch, this.#branchNode);
    }
    return this.#lookInto(page);
  }

  /** Moves to another leaf of the same branch. Returns false if the branch has no more leaves. */
  #openLeaf(node: number): boolean {
    if (node >= this.#branchNodes) return false;
    this.#branchNode = node;
    return this.#lookInto(childOf(this.#branch, node));
  }

  #lookInto(page: number): boolean {
    this.#nodesCount = 0;
    const block = this.#blockOf(page);
    const start = this.#placeIn(page);
    if (block === null || !isPage(block.bytes, start, page, LEAF_PAGE)) return false;
    this.#leaf = block;
    this.#leafStart = start;
    this.#nodesCount = nodesCount(block.bytes, start);
    return true;
  }

  #branchOf(page: number): Uint8Array {
    const known = this.#branches.get(page);
    if (known !== undefined) return known;
    const branch = new Uint8Array(this.#pageBytes);
    this.#file.read(branch, page * this.#pageBytes);
    if (this.#branches.size >= PAGES_BRANCHES) this.#branches.clear();
    this.#branches.set(page, branch);
    return branch;
  }

  /** Returns a page's offset within its block. */
  #placeIn(page: number): number {
    return (page % this.#blockPages) * this.#pageBytes;
  }

  /**
   * Returns the block that contains the page. On a cache miss, the block is read only if the
   * previous miss was nearby or a run of adjacent records is expected. Otherwise the result is null.
   */
  #blockOf(page: number): Block | null {
    const number = Math.floor(page / this.#blockPages);
    const place = number % PAGES_BLOCKS;
    const known = this.#blocks[place];
    if (known?.number === number) return known;
    const isNear = this.#expectsRun || number === this.#missed || number === this.#missed + 1;
    this.#missed = number;
    this.#expectsRun = false;
    if (!isNear) return null;
    const block = known ?? this.#file.takeBlock();
    this.#blocks[place] = block;
    // Invalidate the current leaf if its buffer is about to be overwritten.
    if (block === this.#leaf) this.#nodesCount = 0;
    block.number = number;
    this.#file.read(block.bytes, number * PAGES_BLOCK_BYTES);
    return block;
  }
}

/**
 * Compares a node's key with `key`. Returns NaN if the node's key is out of bounds, so that every
 * ordering test on the result is false.
 */
export function compareAt(bytes: Uint8Array, start: number, node: number, key: Uint8Array): number {
  const at = nodeOffset(bytes, start, node);
  const length = nodeKeyBytes(bytes, at);
  const keyStart = at + NODE_HEADER_BYTES;
  for (let i = 0; i < length && i < key.length; i++) {
    const difference = bytes[keyStart + i]! - key[i]!;
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/** Returns the last node whose key is at or before `key`, or -1 if there is none. */
export function lastUpTo(bytes: Uint8Array, start: number, count: number, key: Uint8Array): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareAt(bytes, start, middle, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
