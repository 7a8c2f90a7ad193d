/**
 * Reads one commit of a bbolt file that may be corrupt, like `ReadableRecords`. It follows each bucket's
 * tree without the freelist, and searches all other pages for the revisions that the tree has lost.
 */

import { bytesToUtf8, CorruptionError, compareBytes } from "@kvorum/base";
import { ETCD_BUCKETS } from "@kvorum/store";
import { type BucketName, readUint64 } from "../backend/buckets.ts";
import type { ReadableFile } from "../backend/lmdb-format.ts";
import type { StoredPair } from "../backend/merge.ts";
import { BUCKET_ELEMENT, type Meta, PageFlag } from "../bbolt/page.ts";
import type { BboltReader, Bucket, Page } from "../bbolt/reader.ts";
import { commitAt, startsPage, tolerantReader, unlessCorrupt } from "./bbolt-commits.ts";
import { isWellFormed } from "./bbolt-record-check.ts";
import { type BucketLoss, isInGap, type KeyGap } from "./readable-records.ts";
import { GapNarrower } from "./revision-gaps.ts";
import { readOrZeros } from "./store-commits.ts";

const MAX_DEPTH = 60;
const ANY_PAGE = PageFlag.branch | PageFlag.leaf | PageFlag.freelist;

interface Element extends StoredPair {
  readonly flags: number;
  readonly page: Page;
}

/** The keys that a parent assigns to a page: from `lower` up to, but excluding, `upper`. */
type Bounds = readonly [lower: Uint8Array | null, upper: Uint8Array | null];

/** What the caller knows about a commit from outside its tree. */
export interface Doubts {
  /** `partial`: a search has found the root page, which may have had siblings. `lost`: ignore it. */
  readonly directory?: "partial" | "lost";
  /** Whether revisions may be missing before the tree's first one, or after its last one. */
  readonly isStartLost?: boolean;
  readonly isEndLost?: boolean;
  /** Rejects a well-formed revision record. */
  readonly isAltered?: (record: StoredPair) => boolean;
}

export class BboltRecords {
  /** The first corruption that a read has found. */
  corruption: CorruptionError | null = null;
  /** The buckets that are not in etcd's schema. */
  readonly unknownBuckets: readonly string[];
  readonly #file: ReadableFile;
  readonly #reader: BboltReader;
  /** Also reads the pages that later commits have added. */
  readonly #wholeFile: BboltReader;
  readonly #doubts: Doubts;
  readonly #buckets = new Map<string, Bucket>();
  /** False if a bucket that is absent may have existed. */
  readonly #isDirectoryWhole: boolean;
  /** The leaves that hold lost revisions, in key order. */
  #found: number[] | null = null;

  constructor(file: ReadableFile, commit: Meta, doubts: Doubts = {}) {
    this.#file = file;
    this.#reader = tolerantReader(file, commit);
    this.#wholeFile = tolerantReader(file, commitAt(file, commit.pageBytes, commit.rootId));
    this.#doubts = doubts;
    const isLost = doubts.directory === "lost";
    for (const element of isLost ? [] : this.#elements(null, commit.rootId, [null, null], 0)) {
      const bucket = element && this.#attempt(() => this.#bucketOf(element));
      if (bucket) this.#buckets.set(bytesToUtf8(bucket.name), bucket);
    }
    const known: readonly string[] = ETCD_BUCKETS;
    this.unknownBuckets = [...this.#buckets.keys()].filter((name) => !known.includes(name));
    // An unknown name may be the corrupt name of an absent bucket.
    this.#isDirectoryWhole =
      doubts.directory === undefined &&
      this.corruption === null &&
      this.unknownBuckets.length === 0;
  }

  /** Whether the directory of buckets is at least partly readable. */
  get hasBuckets(): boolean {
    return this.#buckets.size > 0;
  }

  /** Yields a bucket's records. The revisions that a search has found within the gaps come last. */
  *read(name: BucketName): Generator<StoredPair, BucketLoss> {
    const narrower = new GapNarrower();
    const tree = this.readTree(name);
    let step = tree.next();
    for (; step.done !== true; step = tree.next()) {
      if (name === "key") narrower.observe(step.value.key);
      yield step.value;
    }
    const gaps = step.value;
    if (gaps.length === 0) return { gaps, lostCount: 0, foundCount: 0 };
    if (name !== "key") return { gaps, lostCount: null, foundCount: 0 };
    this.#found ??= this.#findLeaves(gaps);
    for (const id of this.#found) {
      for (const record of this.#revisionsIn(id)) {
        if (isInGap(gaps, record.key) && narrower.add(record.key)) yield record;
      }
    }
    const left = narrower.narrow(gaps, this.compactedRevision());
    return { gaps: left, lostCount: null, foundCount: narrower.foundCount };
  }

  /** Yields the revision records of every leaf in the file, reachable or not, with duplicates. */
  *readAllLeaves(): Generator<StoredPair, void> {
    for (const id of this.#leafIds()) yield* this.#revisionsIn(id);
  }

  /** Yields the records that the bucket's tree reaches, in order, and returns the gaps between them. */
  *readTree(name: BucketName): Generator<StoredPair, KeyGap[]> {
    const { isStartLost, isEndLost } = name === "key" ? this.#doubts : ({} as Doubts);
    const gaps: KeyGap[] = isStartLost ? [{ after: null, before: null }] : [];
    const compacted = name === "key" ? this.compactedRevision() : Infinity;
    let previous: Uint8Array | null = null;
    const openGap = () => {
      if (gaps.at(-1)?.before !== null) gaps.push({ after: previous, before: null });
    };
    for (const element of this.#bucketElements(name)) {
      const gap = gaps.at(-1);
      if (element === null || !this.#isOrdered(name, element, previous)) {
        openGap();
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
    if (isEndLost) openGap();
    return gaps;
  }

  /** Returns Infinity if it is lost. */
  compactedRevision(): number {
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

  #isOrdered(name: BucketName, { key, page }: Element, previous: Uint8Array | null): boolean {
    if (previous === null || compareBytes(previous, key) < 0) return true;
    const what = `bbolt: a record of bucket ${name} is out of order`;
    this.corruption ??= this.#reader.damage(what, page.id);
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
    return this.#elements(name, bucket.inline ?? bucket.rootId!, [null, null], 0);
  }

  /**
   * Yields the leaf elements in order, and null in place of a corrupt page or element.
   * @param name - null for the directory of buckets.
   */
  *#elements(
    name: BucketName | null,
    at: Page | number,
    bounds: Bounds,
    depth: number,
  ): Generator<Element | null, void> {
    const reader = this.#reader;
    const page = this.#attempt(() => {
      const read = typeof at === "number" ? reader.treePage(at, depth === 0) : at;
      if (depth > MAX_DEPTH) throw reader.damage("bbolt: the tree is too deep", read.id);
      // bbolt copies a page's first key to its parent, so another key reveals earlier contents.
      if (bounds[0] !== null && compareBytes(reader.key(read, 0), bounds[0]) > 0)
        throw reader.damage(
          `bbolt: page ${read.id} is not the page that its parent lists`,
          read.id,
        );
      return read;
    });
    if (page?.isLeaf) {
      yield* this.#leaf(name, page, bounds, (read) => this.#attempt(read));
      return;
    }
    const keys = page && this.#attempt(() => this.#separators(page, bounds));
    if (page === null || keys === null) yield null;
    else {
      for (const [i, key] of keys.entries())
        yield* this.#elements(
          name,
          reader.child(page, i),
          [key, keys[i + 1] ?? bounds[1]],
          depth + 1,
        );
    }
  }

  /** Returns null in place of each corrupt element, and of each one that shares a stale block with it. */
  #leaf(
    name: BucketName | null,
    page: Page,
    bounds: Bounds,
    attempt: typeof unlessCorrupt,
  ): (Element | null)[] {
    const reader = this.#reader;
    const blockOf = (bytes: Uint8Array, at: number) =>
      Math.floor((bytes.byteOffset - page.bytes.byteOffset + at) / reader.meta.pageBytes);
    const staleBlocks: number[] = [];
    // An overflow page has no header. If one has, its write was lost, or it has been reused, and so
    // may the following ones.
    for (let block = 1; block <= page.overflow; block++) {
      const bytes = page.bytes.subarray(block * reader.meta.pageBytes);
      if (staleBlocks.length > 0 || startsPage(bytes, page.id + block, ANY_PAGE))
        staleBlocks.push(block);
    }
    const elements = Array.from({ length: page.count }, (_, i) => {
      const element = attempt(() => this.#element(name, page, i, bounds));
      const key = element === null ? unlessCorrupt(() => reader.key(page, i)) : null;
      if (key !== null && page.overflow > 0 && blockOf(key, 0) > 0)
        staleBlocks.push(blockOf(key, 0));
      return element;
    });
    // bbolt fills the rest of the last overflow page with zeros.
    const { value: last } = (page.overflow > 0 && elements.at(-1)) || {};
    const end = last && last.byteOffset - page.bytes.byteOffset + last.length;
    if (end !== undefined && page.bytes.subarray(end).some(Boolean))
      staleBlocks.push(page.overflow);
    if (staleBlocks.length === 0) return elements;
    return elements.map(
      (element) =>
        element &&
        attempt(() => {
          const { key, value } = element;
          const [first, last] = [blockOf(key, 0), blockOf(value, value.length - 1)];
          if (!staleBlocks.some((block) => first <= block && block <= last)) return element;
          throw reader.damage(`bbolt: page ${page.id} has a stale overflow page`, page.id);
        }),
    );
  }

  #element(name: BucketName | null, page: Page, index: number, bounds: Bounds): Element {
    const element = {
      key: this.#key(page, index, bounds),
      ...this.#reader.value(page, index),
      page,
    };
    if (name === null) return element;
    if (element.flags !== 0 || !isWellFormed(name, element))
      throw this.#reader.damage(`bbolt: a record of bucket ${name} is malformed`, page.id);
    if (name === "key" && this.#doubts.isAltered?.(element))
      throw this.#reader.damage("bbolt: a value differs from the one in the WAL", page.id);
    return element;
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

  #findLeaves(gaps: readonly KeyGap[]): number[] {
    const leaves: { id: number; key: Uint8Array; rank: number }[] = [];
    for (const id of this.#leafIds()) {
      const records = this.#revisionsIn(id);
      const first = records.find(({ key }) => isInGap(gaps, key));
      // The zeros may be those of a stale overflow page, so other copies take precedence.
      const rank = records.at(-1)?.value.at(-1) === 0 ? 1 : 0;
      if (first !== undefined) leaves.push({ id, key: Uint8Array.from(first.key), rank });
    }
    return leaves.sort((a, b) => a.rank - b.rank || compareBytes(a.key, b.key)).map(({ id }) => id);
  }

  *#leafIds(): Generator<number, void> {
    const { pageBytes, highWaterMark } = this.#wholeFile.meta;
    for (let id = 2; id < highWaterMark; id++) {
      if (startsPage(readOrZeros(this.#file, id * pageBytes, 10), id, PageFlag.leaf)) yield id;
    }
  }

  #revisionsIn(id: number): StoredPair[] {
    const page = unlessCorrupt(() => this.#wholeFile.treePage(id, false));
    const elements = page === null ? [] : this.#leaf("key", page, [null, null], unlessCorrupt);
    return elements.flatMap((element) =>
      element ? { key: element.key, value: element.value } : [],
    );
  }
}
