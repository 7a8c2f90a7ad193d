/**
 * Verifies the last commit of an LMDB file using ordinary reads. LMDB trusts the pages that it
 * maps. A corrupt page can kill the process with SIGBUS, SIGSEGV or a failed assertion, or cause a
 * commit to overwrite live data. A file that passes verification cannot cause any of these
 * failures.
 *
 * The commit must not be overwritten during verification. Either nothing may write to the file, or
 * a read transaction must pin the commit.
 */

import type { CorruptionError } from "@kvorum/base";
import { isCheckpointRecord } from "@kvorum/store";
import { readUint64 } from "../bbolt/page.ts";
import { VERIFY_SLICE_BYTES } from "../limits.ts";
import { ReadWindow } from "../read-window.ts";
import { type BucketName, bucketNames } from "./buckets.ts";
import { checkLeaf } from "./leaf-checksums.ts";
import {
  BRANCH_PAGE,
  childPage,
  directoryTree,
  freeListTree,
  hasRoot,
  hasValidBounds,
  isPacked,
  isPage,
  LARGE_VALUE,
  LEAF_PAGE,
  type LmdbMeta,
  MAX_DEPTH,
  NODE_HEADER_BYTES,
  nodeFlags,
  nodeKeyEnd,
  nodeOffset,
  nodesCount,
  nodesStart,
  nodeValueBytes,
  OVERFLOW_PAGE,
  OVERFLOW_REFERENCE_BYTES,
  overflowPagesCount,
  PAGE_HEADER_BYTES,
  pageTransactionId,
  type ReadableFile,
  readMeta,
  referencedPage,
  referencedPagesCount,
  referencedTransactionId,
  rootPage,
  SUBTREE,
  storeCorruption,
  TREE_BYTES,
  treeDepth,
  treeFlags,
  treeRecordsCount,
} from "./lmdb-format.ts";
import { findStaleDirectory, findStaleRoots } from "./stale-roots.ts";
import { bucketSeeds, checkedKey } from "./stored-value.ts";

/**
 * How much to verify. Each level includes the previous one.
 * - `directory`: the meta pages and the directory of buckets. Takes constant time.
 * - `branches`: the free list, the branch pages of bucket `key`, and the other buckets with their
 *   records. A lookup in those buckets could not distinguish a hidden record from an absent one.
 * - `pages`: every page in use, and the order of keys.
 * - `data`: the checksum of every record, except for the index checkpoint, which is only a cache.
 * - `records`: the checksum of every record.
 */
export type VerificationLevel = "directory" | "branches" | "pages" | "data" | "records";

/** Page counts of a file, by use. The counts are meaningless below level `pages`. */
export interface PageAccounts {
  readonly used: number;
  readonly free: number;
  /**
   * The number of pages that are neither used nor free. No data is lost, but LMDB cannot compact a
   * file with leaked pages.
   */
  readonly leaked: number;
  /** The number of duplicate entries in the free list. Duplicates also prevent compaction. */
  readonly listedTwice: number;
}

/**
 * Verifies an LMDB file without writing to it. Yields about once per millisecond of work.
 * @throws CorruptionError with file and offset; StorageError
 */
export function* verifyLmdbFile(
  file: ReadableFile,
  level: VerificationLevel,
): Generator<void, PageAccounts> {
  return yield* new Verifier(file, level).run();
}

const USED = 1;
const FREE = 2;
/**
 * The free list's flags also record how the file was opened. This mask selects those for key order,
 * duplicates and encryption, which must equal INTEGER_KEYS. The other trees have no flags.
 */
const FREE_LIST_FLAGS = 0x207e;
const INTEGER_KEYS = 0x08;

/** The state of the walk through one tree. */
interface Tree {
  readonly name: string;
  /** The flags that a leaf node may have. */
  readonly nodeFlags: number;
  readonly hasIntegerKeys: boolean;
  /** Called for each record, with the offset of the record's page. If null, values are not read. */
  readonly visit: ((key: Uint8Array, value: Uint8Array, offset: number) => void) | null;
  /**
   * The checksum seed. It is set if `visit` does nothing but verify checksums, in which case
   * `visit` is skipped for leaves that are already verified.
   */
  readonly seed: number | null;
  /** Selects the records whose values are neither read nor visited. */
  readonly skips: ((key: Uint8Array) => boolean) | null;
  readonly readsLeaves: boolean;
  recordsCount: number;
  /** The previous key in tree order, stored at `previous[previousStart..previousEnd]`. */
  previous: Uint8Array | null;
  previousStart: number;
  previousEnd: number;
  /** Whether the previous key came from a branch page. If so, the next key may be equal to it. */
  isAfterBranchKey: boolean;
}

class Verifier {
  readonly #file: ReadableFile;
  readonly #level: VerificationLevel;
  readonly #meta: LmdbMeta;
  readonly #sizeBytes: number;
  /** USED, FREE or 0 for each page. */
  readonly #states: Uint8Array;
  #used = 0;
  #free = 0;
  #listedTwice = 0;
  /** Separate windows, because a leaf is still in use while its large values are read. */
  readonly #leaves: ReadWindow;
  readonly #overflows: ReadWindow;
  #bytesSinceYield = 0;

  constructor(file: ReadableFile, level: VerificationLevel) {
    this.#file = file;
    this.#level = level;
    this.#leaves = new ReadWindow(file);
    this.#overflows = new ReadWindow(file);
    this.#meta = readMeta(file);
    // A commit writes its meta page last, so read the file size after reading the meta page.
    this.#sizeBytes = file.sizeBytes();
    const allocatedBytes = this.#meta.pagesCount * this.#meta.pageBytes;
    // The file may be only slightly smaller than its allocated size. The difference consists of
    // free pages at the end that were never written.
    if (allocatedBytes > 2 * this.#sizeBytes + (1 << 20)) throw this.#truncated(allocatedBytes);
    this.#states = new Uint8Array(this.#meta.pagesCount);
  }

  *run(): Generator<void, PageAccounts> {
    const { page, offset, pagesCount } = this.#meta;
    this.#claim(0, 2, offset);
    const buckets = yield* this.#readDirectory();
    if (this.#level !== "directory") {
      for (const [bucket, { record, offset: recordOffset }] of buckets) {
        yield* this.#walkTree(record, recordOffset, this.#bucketTree(bucket));
      }
      const visit: Tree["visit"] = (_key, list, at) => this.#markFree(list, at);
      const freeList = newTree("the free list", { visit, hasIntegerKeys: true });
      yield* this.#walkTree(freeListTree(page), offset, freeList);
      const stale =
        findStaleRoots(this.#file, this.#meta)[0] ?? findStaleDirectory(this.#file, this.#meta);
      if (stale !== undefined) {
        const what = `page ${stale.page} is outdated, so the disk has lost a write`;
        throw this.#corrupt(what, stale.page * this.#meta.pageBytes);
      }
    }
    const leaked = pagesCount - this.#used - this.#free;
    return { used: this.#used, free: this.#free, leaked, listedTwice: this.#listedTwice };
  }

  /**
   * Returns the tree record of each bucket. A missing bucket is an error, because LMDB would
   * silently recreate it as an empty bucket.
   */
  *#readDirectory(): Generator<void, Map<BucketName, { record: Uint8Array; offset: number }>> {
    const { page, offset: metaOffset } = this.#meta;
    const buckets = new Map<BucketName, { record: Uint8Array; offset: number }>();
    const visit: Tree["visit"] = (key, record, offset) => {
      const name = Buffer.from(key).toString("latin1");
      const bucket = bucketNames.find((known) => `${known}\0` === name);
      if (bucket === undefined || record.length !== TREE_BYTES) {
        throw this.#corrupt(`unknown bucket ${JSON.stringify(name)}`, offset);
      }
      buckets.set(bucket, { record: Uint8Array.from(record), offset });
    };
    const directory = newTree("the directory of buckets", { visit, nodeFlags: SUBTREE });
    yield* this.#walkTree(directoryTree(page), metaOffset, directory);
    // The first commit of a new file creates all buckets.
    const isNew = buckets.size === 0 && this.#meta.pagesCount === 2;
    const missing = bucketNames.find((bucket) => !buckets.has(bucket));
    if (!isNew && missing !== undefined) {
      throw this.#corrupt(`bucket ${missing} is missing`, metaOffset);
    }
    return buckets;
  }

  #bucketTree(bucket: BucketName): Tree {
    const level = this.#level;
    const name = `bucket ${bucket}`;
    if (bucket === "key" && (level === "branches" || level === "pages")) {
      return newTree(name, { visit: null, readsLeaves: level === "pages" });
    }
    return newTree(name, {
      visit: (key, stored) => checkedKey(this.#file.path, bucket, key, stored),
      seed: bucketSeeds[bucket],
      skips: level === "records" ? null : (key) => isCheckpointRecord(bucket, key),
    });
  }

  /** @param offset - the offset of the page that holds `record` */
  *#walkTree(record: Uint8Array, offset: number, tree: Tree): Generator<void, void> {
    const depth = treeDepth(record);
    const flags = treeFlags(record) & (tree.hasIntegerKeys ? FREE_LIST_FLAGS : 0xffff);
    const expectedFlags = tree.hasIntegerKeys ? INTEGER_KEYS : 0;
    if (depth > MAX_DEPTH || hasRoot(record) !== depth > 0 || flags !== expectedFlags) {
      throw this.#corrupt(`invalid root of ${tree.name}`, offset);
    }
    if (depth > 0) yield* this.#walkPage(rootPage(record), { tree, depth, parent: offset });
    const expected = treeRecordsCount(record);
    if (tree.readsLeaves && tree.recordsCount !== expected) {
      const what = `${tree.name} has ${tree.recordsCount} records instead of ${expected}`;
      throw this.#corrupt(what, offset);
    }
  }

  *#walkPage(
    number: number,
    { tree, depth, parent }: { tree: Tree; depth: number; parent: number },
  ): Generator<void, void> {
    const { pageBytes } = this.#meta;
    const offset = number * pageBytes;
    const isLeaf = depth === 1;
    this.#claim(number, 1, parent);
    const page = this.#readPage(number, isLeaf ? LEAF_PAGE : BRANCH_PAGE, pageBytes);
    const count = nodesCount(page, 0);
    const lowest = nodesStart(page, 0);
    if (!hasValidBounds(page, 0, pageBytes)) {
      throw this.#corrupt(`invalid header in page ${number} of ${tree.name}`, offset);
    }
    if (!tree.hasIntegerKeys && !isPacked(page, 0, pageBytes)) {
      throw this.#corrupt(`invalid layout of page ${number} of ${tree.name}`, offset);
    }
    const isVerified =
      isLeaf &&
      tree.seed !== null &&
      checkLeaf(page, { start: 0, end: pageBytes, from: 0, to: count, seed: tree.seed }) ===
        "verified";
    for (let node = 0; node < count; node++) {
      const at = nodeOffset(page, 0, node);
      const keyStart = at + NODE_HEADER_BYTES;
      if (at < lowest || keyStart > pageBytes) throw this.#invalidNode(tree, offset, node);
      const keyEnd = nodeKeyEnd(page, at);
      if (keyEnd > pageBytes) throw this.#invalidNode(tree, offset, node);
      // The first key of a branch is never compared.
      if (isLeaf || node > 0) {
        if (!advanceKey(tree, page, keyStart, keyEnd)) {
          throw this.#corrupt(`keys are out of order in page ${number} of ${tree.name}`, offset);
        }
        tree.isAfterBranchKey = !isLeaf;
      }
      if (depth === 2 && !tree.readsLeaves) this.#claim(childPage(page, at), 1, offset);
      else if (!isLeaf) {
        yield* this.#walkPage(childPage(page, at), { tree, depth: depth - 1, parent: offset });
      } else if (!this.#checkRecord(tree, page, at, offset, isVerified)) {
        throw this.#invalidNode(tree, offset, node);
      }
      if (this.#bytesSinceYield >= VERIFY_SLICE_BYTES) {
        this.#bytesSinceYield = 0;
        yield;
      }
    }
  }

  /** Checks and visits the leaf node at `at`. Returns false if it is malformed. */
  #checkRecord(
    tree: Tree,
    page: Uint8Array,
    at: number,
    offset: number,
    isVerified: boolean,
  ): boolean {
    const length = nodeValueBytes(page, at);
    const flags = nodeFlags(page, at);
    const start = nodeKeyEnd(page, at);
    const isLarge = (flags & LARGE_VALUE) !== 0;
    const end = start + (isLarge ? OVERFLOW_REFERENCE_BYTES : length);
    if ((flags & ~LARGE_VALUE) !== tree.nodeFlags || end > page.length) return false;
    tree.recordsCount++;
    if (!isLarge && (isVerified || tree.visit === null)) return true;
    const key = page.subarray(at + NODE_HEADER_BYTES, start);
    const visit = tree.skips?.(key) === true ? null : tree.visit;
    let value: Uint8Array | null = null;
    if (isLarge) {
      const number = referencedPage(page, start);
      const count = referencedPagesCount(page, start);
      const fits = PAGE_HEADER_BYTES + length <= count * this.#meta.pageBytes;
      if (!fits || referencedTransactionId(page, start) > this.#meta.transactionId) return false;
      this.#claim(number, count, offset);
      const readBytes = PAGE_HEADER_BYTES + (visit === null ? 0 : length);
      const overflow = this.#readPage(number, OVERFLOW_PAGE, readBytes);
      if (overflowPagesCount(overflow, 0) !== count) return false;
      value = overflow.subarray(PAGE_HEADER_BYTES);
    }
    visit?.(key, value ?? page.subarray(start, end), offset);
    return true;
  }

  /**
   * Marks the pages in a free-list record as free. The record is a count followed by that many
   * signed 64-bit entries. Each entry is a page number, 0 if unused, or the negated length of a run
   * of pages. For a run, the next entry is its first page.
   */
  #markFree(list: Uint8Array, offset: number): void {
    const entries = new DataView(list.buffer, list.byteOffset, list.length);
    const entry = (i: number): number => {
      if (8 * i + 8 > list.length) throw this.#corrupt("invalid record in the free list", offset);
      return entries.getInt32(8 * i + 4, true) * 0x1_0000_0000 + entries.getUint32(8 * i, true);
    };
    for (let i = 1, last = entry(0); i <= last; i++) {
      const value = entry(i);
      if (value === 0) continue;
      const first = value < 0 ? entry(++i) : value;
      for (let page = first; page < first + Math.max(1, -value); page++) {
        const state = this.#states[page];
        if (state === FREE) this.#listedTwice++;
        else if (state === 0) this.#free++;
        else throw this.#corrupt(`page ${page} is listed as free but is not`, offset);
        this.#states[page] = FREE;
      }
    }
  }

  /** Marks `count` pages as used. `parent` is the offset of the page that refers to them. */
  #claim(first: number, count: number, parent: number): void {
    if (first + count > this.#states.length) {
      throw this.#corrupt(`reference to page ${first}, which is not allocated`, parent);
    }
    const end = (first + count) * this.#meta.pageBytes;
    if (end > this.#sizeBytes) throw this.#truncated(end);
    for (let page = first; page < first + count; page++) {
      if (this.#states[page] !== 0) throw this.#corrupt(`page ${page} is used twice`, parent);
      this.#states[page] = USED;
    }
    this.#used += count;
  }

  /** Returns `length` bytes from the start of a page, after checking its header. */
  #readPage(number: number, kind: number, length: number): Uint8Array {
    const offset = number * this.#meta.pageBytes;
    const page =
      kind === BRANCH_PAGE
        ? this.#file.read(offset, length, new Uint8Array(length))
        : (kind === LEAF_PAGE ? this.#leaves : this.#overflows).read(offset, length);
    if (page.length < length) throw this.#truncated(offset + length);
    this.#bytesSinceYield += Math.max(length, this.#meta.pageBytes);
    // LMDB would mistake a page from a later transaction for a dirty page, and would write to the
    // read-only map.
    const isCommitted = pageTransactionId(page, 0) <= this.#meta.transactionId;
    if (!isPage(page, 0, number, kind) || !isCommitted) {
      throw this.#corrupt(`invalid header in page ${number}`, offset);
    }
    return page;
  }

  #invalidNode(tree: Tree, offset: number, node: number): CorruptionError {
    const page = offset / this.#meta.pageBytes;
    return this.#corrupt(`invalid node ${node} in page ${page} of ${tree.name}`, offset);
  }

  #truncated(neededBytes: number): CorruptionError {
    const what = `the file is truncated: ${this.#sizeBytes} bytes instead of ${neededBytes} or more`;
    return this.#corrupt(what, this.#sizeBytes);
  }

  #corrupt(what: string, offset: number): CorruptionError {
    return storeCorruption(this.#file.path, what, offset);
  }
}

function newTree(
  name: string,
  options: Pick<Tree, "visit"> &
    Partial<Pick<Tree, "seed" | "skips" | "readsLeaves" | "nodeFlags" | "hasIntegerKeys">>,
): Tree {
  return {
    name,
    nodeFlags: options.nodeFlags ?? 0,
    hasIntegerKeys: options.hasIntegerKeys ?? false,
    visit: options.visit,
    seed: options.seed ?? null,
    skips: options.skips ?? null,
    readsLeaves: options.readsLeaves ?? true,
    recordsCount: 0,
    previous: null,
    previousStart: 0,
    previousEnd: 0,
    isAfterBranchKey: false,
  };
}

/**
 * Records `page[start..end]` as the tree's most recently visited key. Returns false if the key is
 * out of order.
 */
function advanceKey(tree: Tree, page: Uint8Array, start: number, end: number): boolean {
  const { previous, previousStart } = tree;
  const previousLength = tree.previousEnd - previousStart;
  const length = end - start;
  tree.previous = page;
  tree.previousStart = start;
  tree.previousEnd = end;
  if (tree.hasIntegerKeys ? length !== 8 : length === 0) return false;
  if (previous === null) return true;
  let order = 0;
  if (tree.hasIntegerKeys) {
    order = readUint64(page, start) - readUint64(previous, previousStart);
  } else {
    const common = Math.min(length, previousLength);
    for (let i = 0; i < common && order === 0; i++) {
      order = page[start + i]! - previous[previousStart + i]!;
    }
    order ||= length - previousLength;
  }
  return order > 0 || (order === 0 && tree.isAfterBranchKey);
}
