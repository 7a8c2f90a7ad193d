/**
 * Finds records in the pages of an LMDB file without the engine, whose call for one record costs more
 * than its copy. For readers of very many records that lie together; what lies alone, or does not
 * look as it should, is left to the engine. Whoever takes a value from here checks it.
 * See lmdb-format.ts for the layout.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { EMPTY_BYTES } from "@kvorum/base";
import { readUint16, readUint32, readUint64 } from "../bbolt/page.ts";
import { PAGES_BLOCK_BYTES, PAGES_BLOCKS, PAGES_BRANCHES } from "../limits.ts";
import {
  BRANCH_PAGE,
  childPage,
  LARGE_VALUE,
  LEAF_PAGE,
  NODE_HEADER_BYTES,
  nodeOffset,
  PAGE_HEADER_BYTES,
} from "./lmdb-format.ts";

/** Where records lie scattered, as many are left to the engine without a look. */
const MOST_PASSES = 64;

/** Neighbouring pages in memory. */
interface Block {
  number: number;
  readonly bytes: Uint8Array;
}

/** The file, and memory for its pages: views of one thread share both. */
export class PagesFile {
  readonly #descriptor: number;
  readonly #free: Block[] = [];

  constructor(path: string) {
    this.#descriptor = openSync(path, "r");
  }

  /** Fills `target`; with zeros behind the end of the file. */
  read(target: Uint8Array, offset: number): void {
    const count = readSync(this.#descriptor, target, 0, target.length, offset);
    target.fill(0, count);
  }

  takeBlock(): Block {
    return this.#free.pop() ?? { number: -1, bytes: new Uint8Array(PAGES_BLOCK_BYTES) };
  }

  giveBack(blocks: readonly Block[]): void {
    this.#free.push(...blocks);
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}

/** One tree of the file as one commit left it, for as long as a transaction keeps its pages. */
export class LmdbPages {
  /** Where the value lies that was found. */
  bytes: Uint8Array = EMPTY_BYTES;
  start = 0;
  end = 0;
  readonly #file: PagesFile;
  readonly #pageBytes: number;
  readonly #blockPages: number;
  readonly #root: number;
  readonly #depth: number;
  readonly #branches = new Map<number, Uint8Array>();
  /** Each at the remainder of its number. */
  readonly #blocks: Block[] = [];
  /** The last block that was not in memory. */
  #missed = -2;
  /** The branch over the last leaf, its nodes, and the one of that leaf. */
  #branch: Uint8Array = EMPTY_BYTES;
  #branchNodes = 0;
  #branchNode = 0;
  /** The leaf that was looked into last: where it begins, its nodes, and the one found. */
  #leaf: Uint8Array = EMPTY_BYTES;
  #leafStart = 0;
  #nodesCount = 0;
  #node = 0;
  /** Keys in a row that were not found, and how many next ones are not looked for. */
  #misses = 0;
  #passes = 0;

  /** `tree`: the record of the tree in the engine's directory. */
  constructor(file: PagesFile, options: { pageBytes: number; tree: Uint8Array }) {
    const { pageBytes, tree } = options;
    this.#file = file;
    this.#pageBytes = pageBytes;
    this.#blockPages = PAGES_BLOCK_BYTES / pageBytes;
    this.#depth = readUint16(tree, 6);
    this.#root = readUint64(tree, 40);
  }

  /** False: the engine has to be asked. */
  find(key: Uint8Array): boolean {
    if (this.#passes > 0) {
      this.#passes--;
      return false;
    }
    if (this.#findNext(key) || this.#findAnywhere(key)) {
      this.#misses = 0;
      return true;
    }
    this.#branchNodes = this.#nodesCount = 0;
    this.#misses++;
    // Two in a row would show that records lie together again.
    if (this.#misses % 2 === 0) this.#passes = Math.min(2 ** this.#misses, MOST_PASSES);
    return false;
  }

  /** Most often it is the one behind the last. */
  #findNext(key: Uint8Array): boolean {
    const isInLeaf = this.#node + 1 < this.#nodesCount;
    if (!isInLeaf && !this.#openLeaf(this.#branchNode + 1)) return false;
    const node = isInLeaf ? this.#node + 1 : 0;
    return hasKey(this.#leaf, this.#leafStart, node, key) && this.#take(node);
  }

  #findAnywhere(key: Uint8Array): boolean {
    if (!this.#findLeaf(key)) return false;
    const node = lastUpTo(this.#leaf, this.#leafStart, this.#nodesCount, key);
    return node >= 0 && hasKey(this.#leaf, this.#leafStart, node, key) && this.#take(node);
  }

  close(): void {
    // Places that no block was read for are holes.
    this.#file.giveBack(this.#blocks.filter((block) => block !== undefined));
    this.#blocks.length = 0;
    this.#nodesCount = this.#branchNodes = 0;
  }

  #take(node: number): boolean {
    this.#node = node;
    const at = nodeOffset(this.#leaf, this.#leafStart, node);
    const length = readUint32(this.#leaf, at);
    const start = at + NODE_HEADER_BYTES + readUint16(this.#leaf, at + 6);
    if ((readUint16(this.#leaf, at + 4) & LARGE_VALUE) === 0) {
      this.bytes = this.#leaf;
      this.start = start;
    } else {
      const page = readUint64(this.#leaf, start);
      const block = this.#blockOf(page);
      if (block === null) return false;
      this.bytes = block;
      this.start = this.#placeIn(page) + PAGE_HEADER_BYTES;
    }
    this.end = this.start + length;
    return this.end <= this.bytes.length;
  }

  /** Goes down from the root to the leaf that has the key, if any has. */
  #findLeaf(key: Uint8Array): boolean {
    let page = this.#root;
    this.#branchNodes = 0;
    for (let depth = this.#depth; depth > 1; depth--) {
      const branch = this.#branchOf(page);
      if (!isPage(branch, 0, page, BRANCH_PAGE)) return false;
      this.#branch = branch;
      this.#branchNodes = readUint16(branch, 20) >>> 1;
      // The first child has all keys before those of the second.
      this.#branchNode = Math.max(0, lastUpTo(branch, 0, this.#branchNodes, key));
      page = childOf(branch, this.#branchNode);
    }
    return this.#lookInto(page);
  }

  /** Goes on to another leaf of the same branch; false where that has no more. */
  #openLeaf(node: number): boolean {
    if (node >= this.#branchNodes) return false;
    this.#branchNode = node;
    return this.#lookInto(childOf(this.#branch, node));
  }

  #lookInto(page: number): boolean {
    this.#nodesCount = 0;
    const block = this.#blockOf(page);
    const start = this.#placeIn(page);
    if (block === null || !isPage(block, start, page, LEAF_PAGE)) return false;
    this.#leaf = block;
    this.#leafStart = start;
    this.#nodesCount = readUint16(block, start + 20) >>> 1;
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

  /** Where a page begins in its block. */
  #placeIn(page: number): number {
    return (page % this.#blockPages) * this.#pageBytes;
  }

  /** The block with the page; null where nothing near it was wanted before. */
  #blockOf(page: number): Uint8Array | null {
    const number = Math.floor(page / this.#blockPages);
    const place = number % PAGES_BLOCKS;
    const known = this.#blocks[place];
    if (known?.number === number) return known.bytes;
    const isNear = number === this.#missed || number === this.#missed + 1;
    this.#missed = number;
    if (!isNear) return null;
    const block = known ?? this.#file.takeBlock();
    this.#blocks[place] = block;
    // Whoever still looks into the old pages of this memory must not find others there.
    if (block.bytes === this.#leaf) this.#nodesCount = 0;
    block.number = number;
    this.#file.read(block.bytes, number * PAGES_BLOCK_BYTES);
    return block.bytes;
  }
}

function isPage(bytes: Uint8Array, start: number, page: number, kind: number): boolean {
  return readUint64(bytes, start) === page && readUint16(bytes, start + 18) === kind;
}

function childOf(branch: Uint8Array, node: number): number {
  return childPage(branch, nodeOffset(branch, 0, node));
}

/** From behind, where neighbours differ. */
function hasKey(bytes: Uint8Array, start: number, node: number, key: Uint8Array): boolean {
  const at = nodeOffset(bytes, start, node);
  let i = readUint16(bytes, at + 6);
  if (i !== key.length) return false;
  while (i > 0 && bytes[at + NODE_HEADER_BYTES + i - 1] === key[i - 1]) i--;
  return i === 0;
}

/** The order of a node's key and `key`. Bytes that are not there make it NaN, which is no order. */
function compareAt(bytes: Uint8Array, start: number, node: number, key: Uint8Array): number {
  const at = nodeOffset(bytes, start, node);
  const length = readUint16(bytes, at + 6);
  const keyStart = at + NODE_HEADER_BYTES;
  for (let i = 0; i < length && i < key.length; i++) {
    const difference = bytes[keyStart + i]! - key[i]!;
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/** The last node whose key is not behind `key`; -1: all are. */
function lastUpTo(bytes: Uint8Array, start: number, nodesCount: number, key: Uint8Array): number {
  let low = 0;
  for (let high = nodesCount; low < high; ) {
    const middle = (low + high) >>> 1;
    if (compareAt(bytes, start, middle, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
