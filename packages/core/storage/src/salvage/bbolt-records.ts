/**
 * Reads one commit of a bbolt file that may be corrupt, like `ReadableRecords`. It follows each bucket's
 * tree without the freelist, and searches all other pages for the revisions that the tree has lost.
 */

import { bytesToLatin1, bytesToUtf8, CorruptionError, compareBytes } from "@kvorum/base";
import { ETCD_BUCKETS } from "@kvorum/store";
import { type BucketName, readUint64 } from "../backend/buckets.ts";
import type { ReadableFile } from "../backend/lmdb-format.ts";
import type { StoredPair } from "../backend/merge.ts";
import { BUCKET_ELEMENT, type Meta, PageFlag } from "../bbolt/page.ts";
import type { BboltReader, Bucket, Page } from "../bbolt/reader.ts";
import { startsPage, tolerantReader, unlessCorrupt } from "./bbolt-commits.ts";
import { isWellFormed } from "./bbolt-record-check.ts";
import { type BucketLoss, isInGap, type KeyGap } from "./readable-records.ts";

const MAX_DEPTH = 60;
const ANY_PAGE = PageFlag.branch | PageFlag.leaf | PageFlag.freelist;

interface Element extends StoredPair {
  readonly flags: number;
  readonly page: Page;
}

/** The keys that a parent assigns to a page: from `lower` up to, but excluding, `upper`. */
type Bounds = readonly [lower: Uint8Array | null, upper: Uint8Array | null];

export class BboltRecords {
  /** The first corruption that a read has found. */
  corruption: CorruptionError | null = null;
  /** The buckets that are not in etcd's schema. */
  readonly unknownBuckets: readonly string[];
  readonly #file: ReadableFile;
  readonly #reader: BboltReader;
  readonly #buckets = new Map<string, Bucket>();
  /** False if a bucket that is absent may have existed. */
  readonly #isDirectoryWhole: boolean;
  /** The leaves that hold lost revisions, in key order. */
  #found: number[] | null = null;

  /** @param isWholeDirectory - false if the root page was found by a search. It may have had siblings. */
  constructor(file: ReadableFile, commit: Meta, isWholeDirectory = true) {
    this.#file = file;
    this.#reader = tolerantReader(file, commit);
    for (const element of this.#elements(commit.rootId, [null, null], 0)) {
      const bucket = element && this.#attempt(() => this.#bucketOf(element));
      if (bucket) this.#buckets.set(bytesToUtf8(bucket.name), bucket);
    }
    const known: readonly string[] = ETCD_BUCKETS;
    this.unknownBuckets = [...this.#buckets.keys()].filter((name) => !known.includes(name));
    // An unknown name may be the corrupt name of an absent bucket.
    this.#isDirectoryWhole =
      isWholeDirectory && this.corruption === null && this.unknownBuckets.length === 0;
  }

  /** Whether the directory of buckets is at least partly readable. */
  get hasBuckets(): boolean {
    return this.#buckets.size > 0;
  }

  /** Yields a bucket's records. Those within gaps come last. */
  *read(name: BucketName): Generator<StoredPair, BucketLoss> {
    const gaps: KeyGap[] = [];
    const compacted = name === "key" ? this.#compactedRevision() : Infinity;
    let previous: Uint8Array | null = null;
    for (const element of this.#bucketElements(name)) {
      const gap = gaps.at(-1);
      if (element === null || !this.#isRecord(name, element, previous)) {
        if (gap?.before !== null) gaps.push({ after: previous, before: null });
        continue;
      }
      const { key, value, page } = element;
      if (gap?.before === null) gap.before = key;
      else if (compacted < Infinity) {
        // A page that has kept its earlier contents can look valid, but revisions are consecutive.
        const next = Math.max(compacted, previous === null ? 1 : readUint64(previous, 0)) + 1;
        if (readUint64(key, 0) > next) {
          this.corruption ??= this.#reader.damage(`bbolt: revision ${next} is missing`, page.id);
          gaps.push({ after: previous, before: key });
        }
      }
      previous = key;
      yield { key, value };
    }
    if (gaps.length === 0) return { gaps, lostCount: 0, foundCount: 0 };
    return { gaps, lostCount: null, foundCount: name === "key" ? yield* this.#search(gaps) : 0 };
  }

  /** Returns Infinity if it is lost. */
  #compactedRevision(): number {
    let revision = 0;
    const reader = this.read("meta");
    let step = reader.next();
    for (; step.done !== true; step = reader.next()) {
      if (bytesToUtf8(step.value.key).endsWith("CompactRev"))
        revision = Math.max(revision, readUint64(step.value.value, 0));
    }
    return step.value.gaps.length === 0 ? revision : Infinity;
  }

  #bucketOf({ key, value, flags, page }: Element): Bucket {
    if (flags === BUCKET_ELEMENT) return this.#reader.decodeBucket(key, value, page);
    throw this.#reader.damage("bbolt: unexpected key-value pair in the root bucket", page.id);
  }

  #isRecord(name: BucketName, element: Element, previous: Uint8Array | null): boolean {
    const isOrdered = previous === null || compareBytes(previous, element.key) < 0;
    if (isOrdered && element.flags === 0 && isWellFormed(name, element)) return true;
    const what = `bbolt: a record of bucket ${name} is ${isOrdered ? "malformed" : "out of order"}`;
    this.corruption ??= this.#reader.damage(what, element.page.id);
    return false;
  }

  #bucketElements(name: BucketName): Iterable<Element | null> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) {
      if (this.#isDirectoryWhole || name === "kvorum") return [];
      const { rootId } = this.#reader.meta;
      this.corruption ??= this.#reader.damage(`bbolt: bucket ${name} is missing`, rootId);
      return [null];
    }
    return this.#elements(bucket.inline ?? bucket.rootId!, [null, null], 0);
  }

  /** Yields the leaf elements in order, and null in place of a corrupt page or element. */
  *#elements(at: Page | number, bounds: Bounds, depth: number): Generator<Element | null, void> {
    const reader = this.#reader;
    const page = this.#attempt(() => {
      const read = typeof at === "number" ? reader.treePage(at, depth === 0) : at;
      if (depth > MAX_DEPTH) throw reader.damage("bbolt: the tree is too deep", read.id);
      return read;
    });
    if (page?.isLeaf) {
      for (let i = 0; i < page.count; i++)
        yield this.#attempt(() => this.#element(page, i, bounds));
      return;
    }
    const keys = page && this.#attempt(() => this.#separators(page, bounds));
    if (page === null || keys === null) yield null;
    else {
      for (const [i, key] of keys.entries())
        yield* this.#elements(reader.child(page, i), [key, keys[i + 1] ?? bounds[1]], depth + 1);
    }
  }

  #element(page: Page, index: number, bounds: Bounds): Element {
    return { key: this.#key(page, index, bounds), ...this.#reader.value(page, index), page };
  }

  #separators(page: Page, bounds: Bounds): Uint8Array[] {
    const keys = Array.from({ length: page.count }, (_, i) => this.#key(page, i, bounds));
    if (keys.every((key, i) => i === 0 || compareBytes(keys[i - 1]!, key) < 0)) return keys;
    throw this.#reader.damage(`bbolt: page ${page.id} has a key out of order`, page.id);
  }

  #key(page: Page, index: number, [lower, upper]: Bounds): Uint8Array {
    const key = this.#reader.key(page, index);
    if ((lower && compareBytes(key, lower) < 0) || (upper && compareBytes(key, upper) >= 0))
      throw this.#reader.damage(`bbolt: page ${page.id} has a key outside its range`, page.id);
    return key;
  }

  #attempt<Result>(read: () => Result): Result | null {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      this.corruption ??= error;
      return null;
    }
  }

  /** Yields each revision within the gaps once, and returns their number. A compaction may have deleted it. */
  *#search(gaps: readonly KeyGap[]): Generator<StoredPair, number> {
    this.#found ??= this.#findLeaves(gaps);
    const seen = new Set<string>();
    for (const id of this.#found) {
      for (const record of this.#revisionsIn(id, gaps)) {
        const name = bytesToLatin1(record.key);
        if (!seen.has(name)) yield record;
        seen.add(name);
      }
    }
    return seen.size;
  }

  #findLeaves(gaps: readonly KeyGap[]): number[] {
    const { pageBytes, highWaterMark } = this.#reader.meta;
    const pagesCount = Math.min(highWaterMark, this.#file.sizeBytes() / pageBytes);
    const leaves: { id: number; key: Uint8Array }[] = [];
    for (let id = 2; id < pagesCount; id++) {
      if (!startsPage(this.#file, pageBytes, id, PageFlag.leaf)) continue;
      const [first] = this.#revisionsIn(id, gaps);
      if (first !== undefined) leaves.push({ id, key: first.key.slice() });
    }
    return leaves.sort((a, b) => compareBytes(a.key, b.key)).map(({ id }) => id);
  }

  *#revisionsIn(id: number, gaps: readonly KeyGap[]): Generator<StoredPair, void> {
    const page = unlessCorrupt(() => this.#reader.treePage(id, false));
    if (page === null) return;
    // If the leaf is free, its overflow pages may have been reused, which would change its values.
    for (let next = id + 1; next <= id + page.overflow; next++) {
      if (startsPage(this.#file, this.#reader.meta.pageBytes, next, ANY_PAGE)) return;
    }
    for (let i = 0; i < page.count; i++) {
      const element = unlessCorrupt(() => this.#element(page, i, [null, null]));
      if (element?.flags === 0 && isInGap(gaps, element.key) && isWellFormed("key", element))
        yield { key: element.key, value: element.value };
    }
  }
}
