/**
 * Reads the records of a corrupt store that still match their checksums, without LMDB. It follows each
 * bucket's tree, and searches all other pages for the key ranges that the tree has lost. A record from
 * that search may have been overwritten or deleted since its page was written.
 */

import { bytesToLatin1, CorruptionError, compareBytes } from "@kvorum/base";
import { isCheckpointRecord } from "@kvorum/store";
import { type BucketName, bucketNames } from "../backend/buckets.ts";
import {
  BRANCH_PAGE,
  childOf,
  directoryTree,
  hasLargeValue,
  hasRoot,
  isPacked,
  isPage,
  keyAt,
  LEAF_PAGE,
  MAX_DEPTH,
  NODE_HEADER_BYTES,
  nodeKeyEnd,
  nodeOffset,
  nodesCount,
  nodeValueBytes,
  PAGE_HEADER_BYTES,
  pageNumber,
  pageTransactionId,
  type ReadableFile,
  referencedPage,
  referencedPagesCount,
  rootPage,
  TREE_BYTES,
  treeDepth,
  treeRecordsCount,
} from "../backend/lmdb-format.ts";
import type { StoredPair } from "../backend/merge.ts";
import { checkedKey, plainValue } from "../backend/stored-value.ts";
import { PAGE_SIZES, readCommits, readOrZeros, staleBuckets } from "./store-commits.ts";

/** A range of keys in which records may be missing. The bounds are exclusive, and null if open. */
export interface KeyGap {
  readonly after: Uint8Array | null;
  before: Uint8Array | null;
}

export interface BucketLoss {
  readonly gaps: readonly KeyGap[];
  /** The number of records that the tree has lost, or null if it is unknown. */
  readonly lostCount: number | null;
  /** The number of records within the gaps that were found in other pages. */
  readonly foundCount: number;
}

export function isInGap(gaps: readonly KeyGap[], key: Uint8Array): boolean {
  return gaps.some(
    ({ after, before }) =>
      (after === null || compareBytes(after, key) < 0) &&
      (before === null || compareBytes(key, before) < 0),
  );
}

/** Most pages belong to the first bucket. */
const BY_LIKELIHOOD = [...new Set<BucketName>(["key", ...bucketNames])];

export class ReadableRecords {
  readonly #file: ReadableFile;
  readonly #pageBytes: number;
  /** The tree record of each bucket, by its NUL-terminated name. */
  readonly #trees = new Map<string, Uint8Array>();
  #transactionId = 0;
  #leaves: { bucket: BucketName; number: number; transactionId: number }[] | null = null;

  constructor(file: ReadableFile) {
    const commits = readCommits(file);
    this.#file = file;
    this.#pageBytes = commits[0]?.pageBytes ?? guessPageBytes(file);
    for (const commit of commits) {
      const { page, transactionId } = commit;
      const stale = staleBuckets(file, commit);
      if (stale.includes(null)) continue;
      this.#transactionId = transactionId;
      for (const node of this.#treeNodes(directoryTree(page))) {
        if (node?.value.length === TREE_BYTES) this.#trees.set(bytesToLatin1(node.key), node.value);
      }
      if (this.#trees.size === 0) continue;
      // If the directory of buckets is stale, the trees are those of its own commit.
      this.#transactionId = pageTransactionId(this.#page(rootPage(directoryTree(page))), 0);
      for (const bucket of stale) this.#trees.delete(`${bucket}\0`);
      break;
    }
  }

  /** Yields a bucket's records, except for the index checkpoint. Those within gaps come last. */
  *read(bucket: BucketName): Generator<StoredPair, BucketLoss> {
    const tree = this.#trees.get(`${bucket}\0`);
    /** A revision record never changes, so those of the tree need not be remembered. */
    const seen = new Set<string>();
    let gaps: KeyGap[] = [];
    let previous: Uint8Array | null = null;
    let isOrdered = true;
    let count = 0;
    for (const node of tree === undefined ? [] : this.#treeNodes(tree)) {
      const isCache = node !== null && isCheckpointRecord(bucket, node.key);
      const record = isCache ? node : this.#verified(bucket, node);
      const gap = gaps.at(-1);
      if (node === null || record === null) {
        if (gap?.before !== null) gaps.push({ after: previous, before: null });
        continue;
      }
      if (gap?.before === null) gap.before = node.key;
      isOrdered &&= previous === null || compareBytes(previous, node.key) < 0;
      previous = node.key;
      count++;
      if (bucket !== "key") seen.add(bytesToLatin1(node.key));
      if (!isCache) yield record;
    }
    const lostCount = tree === undefined || !isOrdered ? -1 : treeRecordsCount(tree) - count;
    if (lostCount < 0 || (lostCount > 0 && gaps.length === 0))
      gaps = [{ after: null, before: null }];
    const foundCount = gaps.length === 0 ? 0 : yield* this.#search(bucket, gaps, seen);
    return { gaps, lostCount: lostCount < 0 ? null : lostCount, foundCount };
  }

  /** Yields the newest copy of each record within the gaps, and returns their number. */
  *#search(
    bucket: BucketName,
    gaps: readonly KeyGap[],
    seen: Set<string>,
  ): Generator<StoredPair, number> {
    const knownCount = seen.size;
    this.#leaves ??= [...this.#findLeaves()].sort((a, b) => b.transactionId - a.transactionId);
    const isWanted = (key: Uint8Array): boolean =>
      isInGap(gaps, key) && !isCheckpointRecord(bucket, key) && !seen.has(bytesToLatin1(key));
    for (const leaf of this.#leaves) {
      if (leaf.bucket !== bucket) continue;
      // The applied index of a later commit would claim entries that the trees lack.
      if (bucket === "meta" && leaf.transactionId > (this.#transactionId || Infinity)) continue;
      for (const node of this.#leafNodes(this.#page(leaf.number), isWanted)) {
        const record = this.#verified(bucket, node);
        if (node === null || record === null) continue;
        seen.add(bytesToLatin1(node.key));
        yield record;
      }
    }
    return seen.size - knownCount;
  }

  /** A record's checksum covers the name of its bucket, which identifies the bucket of a page. */
  *#findLeaves() {
    const pagesCount = this.#file.sizeBytes() / this.#pageBytes;
    for (let number = 2; number < pagesCount; number++) {
      const page = this.#page(number);
      if (!isPage(page, 0, number, LEAF_PAGE)) continue;
      for (const node of this.#leafNodes(page)) {
        const bucket = BY_LIKELIHOOD.find((name) => this.#verified(name, node) !== null);
        if (bucket === undefined) continue;
        yield { bucket, number, transactionId: pageTransactionId(page, 0) };
        break;
      }
    }
  }

  /** Yields the leaf nodes in order, and null in place of a corrupt page or node. */
  *#treeNodes(tree: Uint8Array): Generator<StoredPair | null, void> {
    const depth = treeDepth(tree);
    if (hasRoot(tree)) yield* this.#pageNodes(rootPage(tree), Math.min(depth, MAX_DEPTH));
  }

  /** @param bounds - the keys that the parent assigns to the page. A stale page often has others. */
  *#pageNodes(
    number: number,
    depth: number,
    bounds: readonly [from: Uint8Array | null, to: Uint8Array | null] = [null, null],
  ): Generator<StoredPair | null, void> {
    const page = this.#page(number);
    const count = nodesCount(page, 0);
    const [from, to] = bounds;
    const keyOf = (node: number): Uint8Array => keyAt(page, 0, node);
    const isValid =
      isPage(page, 0, number, depth > 1 ? BRANCH_PAGE : LEAF_PAGE) &&
      pageTransactionId(page, 0) <= this.#transactionId &&
      isPacked(page, 0, page.length) &&
      (from === null ||
        (depth > 1 && count === 1) ||
        compareBytes(keyOf(depth > 1 ? 1 : 0), from) >= 0) &&
      (to === null || compareBytes(keyOf(count - 1), to) < 0);
    if (!isValid) yield null;
    else if (depth <= 1) yield* this.#leafNodes(page);
    else {
      for (let node = 0; node < count; node++) {
        yield* this.#pageNodes(childOf(page, node), depth - 1, [
          node === 0 ? from : keyOf(node),
          node === count - 1 ? to : keyOf(node + 1),
        ]);
      }
    }
  }

  *#leafNodes(
    page: Uint8Array,
    isWanted = (_key: Uint8Array) => true,
  ): Generator<StoredPair | null, void> {
    // If the node count may be corrupt, try as many offsets as a page can have.
    const count = isPacked(page, 0, page.length) ? nodesCount(page, 0) : page.length / 16;
    for (let node = 0; node < count; node++) {
      const at = nodeOffset(page, 0, node);
      const start = nodeKeyEnd(page, at);
      const key = page.subarray(at + NODE_HEADER_BYTES, start);
      if (!isWanted(key)) continue;
      const length = nodeValueBytes(page, at);
      const isLarge = hasLargeValue(page, at);
      const value = isLarge
        ? this.#largeValue(page.subarray(start), length)
        : page.subarray(start, start + length);
      yield value && { key, value };
    }
  }

  #largeValue(reference: Uint8Array, length: number): Uint8Array | null {
    const offset = referencedPage(reference, 0) * this.#pageBytes + PAGE_HEADER_BYTES;
    const fits =
      length <= referencedPagesCount(reference, 0) * this.#pageBytes &&
      offset + length <= this.#file.sizeBytes();
    return fits ? readOrZeros(this.#file, offset, length) : null;
  }

  #verified(bucket: BucketName, node: StoredPair | null): StoredPair | null {
    if (node === null) return null;
    try {
      const key = checkedKey(this.#file.path, bucket, node.key, node.value);
      return { key, value: plainValue(key, node.value) };
    } catch (error) {
      if (error instanceof CorruptionError) return null;
      throw error;
    }
  }

  #page(number: number): Uint8Array {
    return readOrZeros(this.#file, number * this.#pageBytes, this.#pageBytes);
  }
}

/** Each page starts with its number, which reveals the page size if both meta pages are lost. */
export function guessPageBytes(file: ReadableFile): number {
  for (let number = 2; number < 1000; number++) {
    const size = PAGE_SIZES.find(
      (bytes) => pageNumber(readOrZeros(file, number * bytes, PAGE_HEADER_BYTES), 0) === number,
    );
    if (size !== undefined) return size;
  }
  return PAGE_SIZES[0]!;
}
