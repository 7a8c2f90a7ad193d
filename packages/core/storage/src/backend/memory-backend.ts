/**
 * An in-memory backend for tests, the simulator and members without disk storage.
 *
 * As on disk, a commit can be visible without being durable. By default, a commit is durable
 * immediately. With `durability: "manual"`, commits become durable only when makeDurable() is
 * called. crash() returns the backend that a restart would find. It contains the durable commits,
 * followed by any number of complete later commits.
 */

import { assert, bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { StorageError } from "../errors.ts";
import type {
  AppliedMarker,
  Backend,
  BackendView,
  BuiltStore,
  RevisionsView,
  ScanRange,
  Visit,
} from "./backend-port.ts";
import { Batch } from "./batch.ts";
import { type BucketName, bucketNames, readUint64, revisionKey } from "./buckets.ts";
import { mergeScan } from "./merge.ts";
import { metaKeys } from "./meta-keys.ts";

const NO_BATCHES: readonly Batch[] = [];

export class MemoryBackend implements Backend {
  commitsCount = 0;
  readonly lastCommitMs = 0;
  readonly commitAgeMs = 0;
  /** A view of this backend is a copy, and holds no transaction. */
  readonly viewsCount = 0;
  readonly #isManual: boolean;
  #tables: Tables;
  /**
   * Batches that are committed but not durable, oldest first. Empty unless durability is manual.
   */
  #committed: Batch[] = [];
  #batch = new Batch();
  #durableAppliedIndex = 0;
  #isClosed = false;
  #isHeld = false;
  #isDiscarded = false;
  #isCommitWanted = false;
  /** Flushes waiting for held commits to be released. */
  #waiting: (() => void)[] = [];

  constructor(options: { durability?: "commit" | "manual" } = {}, tables?: Tables) {
    this.#isManual = options.durability === "manual";
    this.#tables = tables ?? new Tables();
    const index = this.#tables.of("meta").get(bytesToLatin1(metaKeys.consistentIndex));
    if (index !== undefined) this.#durableAppliedIndex = readUint64(index, 0);
  }

  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    let value = this.#batch.get(bucket, key);
    for (let i = this.#committed.length - 1; i >= 0 && value === undefined; i--) {
      value = this.#committed[i]!.get(bucket, key);
    }
    if (value !== undefined) return value ?? undefined;
    return this.#tables.of(bucket).get(bytesToLatin1(key));
  }

  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void {
    this.#assertOpen();
    this.#batch.put(bucket, key, value);
  }

  delete(bucket: BucketName, key: Uint8Array): void {
    this.#assertOpen();
    this.#batch.delete(bucket, key);
  }

  scan(bucket: BucketName, range: ScanRange, visit: Visit): void {
    this.#assertOpen();
    const batches = [...this.#committed, this.#batch].reverse();
    const base = (visitStored: Visit): void =>
      this.#tables.of(bucket).scan(range.start, visitStored);
    mergeScan({ bucket, range, batches, base }, visit);
  }

  getRevision(main: number, sub: number): Uint8Array | undefined {
    let value = this.#batch.getRevision(main, sub);
    for (let i = this.#committed.length - 1; i >= 0 && value === undefined; i--) {
      value = this.#committed[i]!.getRevision(main, sub);
    }
    if (value !== undefined) return value ?? undefined;
    const table = this.#tables.of("key");
    return (
      table.get(bytesToLatin1(revisionKey({ main, sub, tombstone: false }))) ??
      table.get(bytesToLatin1(revisionKey({ main, sub, tombstone: true })))
    );
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    this.#assertOpen();
    this.#batch.putRevision(main, sub, tombstone, value);
  }

  setApplied(marker: AppliedMarker): void {
    this.#batch.setApplied(marker);
  }

  commit(): void {
    this.#assertOpen();
    this.#isCommitWanted = this.#isHeld;
    const batch = this.#batch;
    if (batch.isEmpty || this.#isHeld || this.#isDiscarded) return;
    for (const [key, value] of batch.markerRecords()) batch.put("meta", key, value);
    this.#batch = new Batch();
    this.#committed.push(batch);
    if (!this.#isManual) this.makeDurable();
  }

  holdCommits(): void {
    this.#isHeld = true;
  }

  releaseCommits(): void {
    this.#isHeld = false;
    if (this.#isCommitWanted) this.commit();
    for (const flush of this.#waiting.splice(0)) flush();
  }

  discardBatch(): void {
    this.#isDiscarded = true;
    this.#isHeld = false;
    for (const flush of this.#waiting.splice(0)) flush();
  }

  /** Makes the oldest `count` commits durable; all of them by default. */
  makeDurable(count: number = this.#committed.length): void {
    for (const batch of this.#committed.splice(0, count)) {
      this.#tables.apply(batch);
      this.commitsCount++;
      if (batch.hasMarker) this.#durableAppliedIndex = batch.appliedIndex;
    }
  }

  /** Number of commits that a crash could lose. */
  get volatileCommits(): number {
    return this.#committed.length;
  }

  /**
   * Simulates a crash in which `surviving` of the non-durable commits reached the disk. Returns the
   * backend that a restart would find.
   */
  crash(options: { surviving: number }): MemoryBackend {
    this.makeDurable(options.surviving);
    this.#isClosed = true;
    return new MemoryBackend(
      { durability: this.#isManual ? "manual" : "commit" },
      this.#tables.copy(),
    );
  }

  get pendingOperations(): number {
    return this.#batch.operations;
  }

  get pendingBytes(): number {
    return this.#committed.reduce((sum, batch) => sum + batch.bytes, this.#batch.bytes);
  }

  get durableAppliedIndex(): number {
    return this.#durableAppliedIndex;
  }

  get sizeBytes(): number {
    return this.#tables.bytes;
  }

  get sizeInUseBytes(): number {
    return this.#tables.bytes;
  }

  flush(callback: (error: StorageError | null) => void): void {
    this.commit();
    if (this.#isHeld) {
      this.#waiting.push(() => this.flush(callback));
      return;
    }
    this.makeDurable();
    const error = this.#batch.isEmpty
      ? null
      : new StorageError("closed", { action: "commit to", path: "a store in memory" });
    queueMicrotask(() => callback(error));
  }

  replace(built: BuiltStore, done: (error: StorageError | null) => void): void {
    const { content } = built;
    assert(content instanceof MemoryBackend, "an in-memory backend requires an in-memory store");
    queueMicrotask(() => {
      if (this.#isClosed) return;
      this.#tables = content.#tables.copy();
      this.#committed = [];
      this.#batch = new Batch();
      const index = this.#tables.of("meta").get(bytesToLatin1(metaKeys.consistentIndex));
      this.#durableAppliedIndex = index === undefined ? 0 : readUint64(index, 0);
      done(null);
    });
  }

  openView(): BackendView {
    this.#assertOpen();
    const tables = this.#tables.copy();
    const value = tables.of("meta").get(bytesToLatin1(metaKeys.consistentIndex));
    return {
      appliedIndex: value === undefined ? 0 : readUint64(value, 0),
      get: (bucket, key) => tables.of(bucket).get(bytesToLatin1(key)),
      scan: (bucket, range, visit) => {
        const base = (visitStored: Visit): void => tables.of(bucket).scan(range.start, visitStored);
        mergeScan({ bucket, range, batches: NO_BATCHES, base }, visit);
      },
      count: (bucket) => tables.of(bucket).count,
      // The copy is simply garbage-collected.
      close: () => {},
      [Symbol.dispose]: () => {},
    };
  }

  get firstPendingRevision(): number {
    return [...this.#committed, this.#batch].reduce(
      (first, batch) => Math.min(first, batch.firstRevision),
      Number.POSITIVE_INFINITY,
    );
  }

  openRevisions(): RevisionsView {
    this.#assertOpen();
    const records = this.#tables.of("key").copy();
    return {
      getRevision: (main, sub) =>
        records.get(bytesToLatin1(revisionKey({ main, sub, tombstone: false }))),
      close: () => {},
    };
  }

  lendFile(): null {
    return null;
  }

  /** No-op: memory has no fragmentation to remove. */
  defragment(): Promise<void> {
    this.#assertOpen();
    return Promise.resolve();
  }

  close(): Promise<void> {
    if (!this.#isClosed && !this.#isHeld) this.commit();
    this.#isClosed = true;
    return Promise.resolve();
  }

  #assertOpen(): void {
    if (!this.#isClosed) return;
    throw new StorageError("closed", { action: "use", path: "the memory backend" });
  }
}

/** One bucket: a map and a sorted key list, which is re-sorted only after out-of-order inserts. */
class Table {
  bytes = 0;
  readonly #values = new Map<string, Uint8Array>();
  #keys: string[] = [];
  #isSorted = true;

  get count(): number {
    return this.#values.size;
  }

  get(key: string): Uint8Array | undefined {
    return this.#values.get(key);
  }

  set(key: string, value: Uint8Array): void {
    const before = this.#values.get(key);
    this.#values.set(key, value);
    if (before !== undefined) {
      this.bytes += value.length - before.length;
      return;
    }
    this.bytes += key.length + value.length;
    const keys = this.#keys;
    if (keys.length > 0 && key <= keys[keys.length - 1]!) this.#isSorted = false;
    keys.push(key);
  }

  remove(key: string): void {
    const before = this.#values.get(key);
    if (before === undefined) return;
    this.bytes -= key.length + before.length;
    this.#values.delete(key);
    // Leave the key in the list until there are enough stale keys to justify a rebuild.
    if (this.#keys.length > 2 * this.#values.size + 1000) this.#rebuild();
  }

  scan(start: Uint8Array, visit: Visit): void {
    if (!this.#isSorted) this.#rebuild();
    const keys = this.#keys;
    const first = bytesToLatin1(start);
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keys[middle]! < first) low = middle + 1;
      else high = middle;
    }
    let previous: string | null = null;
    for (; low < keys.length; low++) {
      const key = keys[low]!;
      const value = this.#values.get(key);
      if (value === undefined || key === previous) continue;
      previous = key;
      if (!visit(latin1ToBytes(key), value)) return;
    }
  }

  copy(): Table {
    const table = new Table();
    if (!this.#isSorted) this.#rebuild();
    for (const [key, value] of this.#values) table.#values.set(key, value);
    table.#keys = [...this.#keys];
    table.bytes = this.bytes;
    return table;
  }

  #rebuild(): void {
    this.#keys = [...this.#values.keys()].sort();
    this.#isSorted = true;
  }
}

class Tables {
  readonly #tables: { readonly [bucket in BucketName]: Table };

  constructor() {
    const tables = {} as { [bucket in BucketName]: Table };
    for (const bucket of bucketNames) tables[bucket] = new Table();
    this.#tables = tables;
  }

  get bytes(): number {
    let bytes = 0;
    for (const bucket of bucketNames) bytes += this.#tables[bucket].bytes;
    return bytes;
  }

  of(bucket: BucketName): Table {
    return this.#tables[bucket];
  }

  apply(batch: Batch): void {
    const revisions = this.#tables.key;
    for (let i = 0; i < batch.revisions.count; i++) {
      revisions.set(bytesToLatin1(batch.revisions.key(i)), batch.revisions.value(i));
    }
    for (const bucket of bucketNames) {
      const table = this.#tables[bucket];
      for (const [key, value] of batch.changes(bucket)) {
        if (value === null) table.remove(key);
        else table.set(key, value);
      }
    }
  }

  copy(): Tables {
    const tables = new Tables();
    const target = tables.#tables as { [bucket in BucketName]: Table };
    for (const bucket of bucketNames) target[bucket] = this.#tables[bucket].copy();
    return tables;
  }
}
