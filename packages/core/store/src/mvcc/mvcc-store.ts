/**
 * The multi-version key store. Writes one revision at a time and reads at any revision that has not
 * been compacted.
 *
 * A write is `beginWrite`, any number of puts and deletes, and `endWrite`. Its changes share the
 * main revision `revision + 1` and have sub revisions starting at 0. A write without changes does
 * not advance the revision. Everything that can fail is checked before the first change
 * (`checkPut`), so no rollback is needed.
 *
 * Each change goes to the key index, the backend's open batch and the event buffer. The watch hub
 * receives the events when the revision is complete.
 *
 * A long write may be suspended between changes (`pauseWrite`). Its revision is invisible until
 * complete: readers of the current revision see each key's previous state, as with any older
 * revision.
 *
 * docs/spec/api.md 3.4-3.6; docs/spec/apply.md 5.1 and 5.2.
 */

import { assert, CorruptionError, type Crc32c, latin1ToBytes } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";
import type {
  HistoryEvent,
  HistoryRange,
  HistoryReader,
  LeaseAttachments,
  RevisionSink,
} from "../interfaces.ts";
import { DEFAULT_READ_SIZES, type ReadSizes } from "../read-limits.ts";
import { ByteSlab } from "./byte-slab.ts";
import { EventBuffer } from "./event-buffer.ts";
import { HistoryGaps } from "./history-gaps.ts";
import { HistoryRecord } from "./history-record.ts";
import { visitKeyChanges } from "./key-changes.ts";
import { KeyIndex } from "./key-index.ts";
import { RECORD_COST_BYTES } from "./limits.ts";
import { RecentDigests } from "./recent-digests.ts";
import { RecordFields, RecordReader, writeRecord, writeTombstoneRecord } from "./record.ts";
import { ResponseWriter } from "./response-writer.ts";
import { encodeRevisionKey } from "./revision-key.ts";

/**
 * The fields of a put, as offsets into the original request bytes. The object is reused across
 * puts.
 */
export class PutFields {
  keyBytes: Uint8Array = new Uint8Array(0);
  keyStart = 0;
  keyEnd = 0;
  valueBytes: Uint8Array = new Uint8Array(0);
  valueStart = 0;
  valueEnd = 0;
  leaseLow = 0;
  leaseHigh = 0;
  wantsPrevious = false;
  ignoresValue = false;
  ignoresLease = false;

  get lease(): bigint {
    if ((this.leaseLow | this.leaseHigh) === 0) return 0n;
    return (BigInt(this.leaseHigh) << 32n) | BigInt(this.leaseLow >>> 0);
  }
}

/** Counters since the store was created, read when metrics are scraped. */
export class MvccCounters {
  /**
   * Range operations, including those in transactions and those for comparisons and previous
   * values.
   */
  rangesTotal = 0;
  putsTotal = 0;
  /** Delete operations, not keys. */
  deletesTotal = 0;
  /** Transactions with more than one operation. A plain put is not counted. */
  txnsTotal = 0;
  /** Bytes of keys and values of all puts. */
  putBytesTotal = 0;
  /** Revisions that compactions deleted. */
  compactedRevisionsTotal = 0;

  get operationsTotal(): number {
    return this.rangesTotal + this.putsTotal + this.deletesTotal;
  }
}

/** The value size that stands for a key that does not exist. */
export const NO_VALUE = -1;

/** Is notified of each change in the size of the live keys that it covers. Keys are latin1 strings. */
export interface SizeObserver {
  covers(key: string): boolean;
  /** The sizes are those of the key's value, or NO_VALUE. */
  resized(key: string, beforeBytes: number, afterBytes: number): void;
  /** A snapshot has replaced all keys. */
  replaced(): void;
}

export type RecordSource = Pick<Backend, "getRevision">;

/** Reads a record that the index refers to. @throws CorruptionError if it is missing. */
export function requireRecord(source: RecordSource, main: number, sub: number): Uint8Array {
  const record = source.getRevision(main, sub);
  if (record !== undefined) return record;
  throw new CorruptionError(`revision ${main}.${sub} is in the index but has no record`, {
    file: "bucket key",
    offset: -1,
  });
}

export class MvccStore implements HistoryReader {
  /** Replaced only while restoring. */
  index: KeyIndex;
  readonly backend: Backend;
  readonly leases: LeaseAttachments;
  readonly slab: ByteSlab = new ByteSlab();
  readonly digests: RecentDigests = new RecentDigests();
  readonly #crc32c: Crc32c;
  readonly #gaps = new HistoryGaps(this);
  /**
   * Shared writer for response bodies. The code that builds a response has exclusive use of the
   * writer until `finish` is called.
   */
  readonly writer: ResponseWriter = new ResponseWriter(this.slab);
  /**
   * Receives the events of each revision. The store sets it once, and it is null while the store is
   * being restored.
   */
  sink: RevisionSink | null = null;
  sizeObserver: SizeObserver | null = null;
  /** The cost in bytes of the records that the last index checkpoint does not cover. */
  uncheckpointedBytes = 0;
  /**
   * By key number, one more than the size of each value written since `sizeObserver` was set, or 0.
   * Reading those records instead would take a fifth of the time of a put.
   */
  #valueSizes = new Uint32Array(0);
  #revision = 1;
  #compactRevision = -1;
  #writeRevision = 0;
  #sub = 0;
  /** Revision of the paused write, or 0 if there is none. */
  #pausedRevision = 0;
  #pausedSub = 0;
  #hasPaused = false;
  /**
   * The active holds on old revisions. While a hold exists, only compactions at or below its
   * `compactRevision` may delete records.
   */
  readonly #holds = new Set<{ readonly compactRevision: number }>();
  readonly #events: EventBuffer;
  readonly #record: RecordFields = new RecordFields();
  readonly #reader: RecordReader = new RecordReader();

  readonly counters: MvccCounters;
  readonly readSizes: ReadSizes;
  /** The value of `operationsTotal` when the open write started. */
  #operationsBefore = 0;

  constructor(options: {
    backend: Backend;
    leases: LeaseAttachments;
    hashSeed: number;
    crc32c: Crc32c;
    counters: MvccCounters;
    readSizes?: Partial<ReadSizes>;
  }) {
    this.readSizes = { ...DEFAULT_READ_SIZES, ...options.readSizes };
    this.backend = options.backend;
    this.#crc32c = options.crc32c;
    this.counters = options.counters;
    this.leases = options.leases;
    this.index = new KeyIndex(options.hashSeed);
    this.#events = new EventBuffer((bytes, start, end, revision) =>
      this.#recordOf(bytes, start, end, revision),
    );
  }

  get revision(): number {
    return this.#revision;
  }

  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** Changes made so far by the write that is open. */
  get changesCount(): number {
    return this.#sub;
  }

  /** The revision for reads inside the open write, which includes the write's own changes. */
  get readRevision(): number {
    return this.#sub > 0 ? this.#writeRevision : this.#revision;
  }

  /**
   * Prevents any compaction above `compactRevision` from deleting records until the returned
   * function is called. Compactions at or below that revision proceed, so overlapping readers
   * cannot starve the compactor.
   */
  holdRevisions(compactRevision: number = this.#compactRevision): () => void {
    const hold = { compactRevision };
    this.#holds.add(hold);
    return () => this.#holds.delete(hold);
  }

  /**
   * Like `holdRevisions`, but prevents every compaction from deleting records, so that no key is
   * removed from the index.
   */
  holdIndex(): () => void {
    return this.holdRevisions(Number.NEGATIVE_INFINITY);
  }

  /** Whether a compaction at `revision` must wait for a hold. */
  isHeld(revision: number): boolean {
    for (const { compactRevision } of this.#holds) if (compactRevision < revision) return true;
    return false;
  }

  /** Sets the current and compacted revisions. Only restore and compaction may call this. */
  setRevisions(revisions: { current: number; compacted: number }): void {
    this.#revision = revisions.current;
    this.#compactRevision = revisions.compacted;
  }

  // Writing ----------------------------------------------------------------------------------

  beginWrite(): void {
    assert(this.#writeRevision + this.#pausedRevision === 0, "a write began inside another one");
    this.#writeRevision = this.#revision + 1;
    this.#sub = 0;
    this.#operationsBefore = this.counters.operationsTotal;
  }

  /** Completes the revision; returns the revision after the write. */
  endWrite(): number {
    if (this.counters.operationsTotal > this.#operationsBefore + 1) this.counters.txnsTotal++;
    if (this.#sub > 0) {
      this.#revision = this.#writeRevision;
      this.digests.add(this.#revision, this.index.digest);
      const events = this.#events;
      events.revision = this.#writeRevision;
      this.#writeRevision = 0;
      this.#sub = 0;
      if (this.sink !== null) {
        if (this.#hasPaused) this.sink.publishGathered(events);
        else this.sink.publish(events);
      }
      events.clear();
    }
    this.#writeRevision = 0;
    this.#hasPaused = false;
    return this.#revision;
  }

  /**
   * Suspends the open write. Until `resumeWrite` is called, reads see the state from before the
   * write.
   */
  pauseWrite(): void {
    assert(this.writer.position === 0, "a write was paused with an unfinished response");
    this.#pausedRevision = this.#writeRevision;
    this.#pausedSub = this.#sub;
    this.#operationsBefore -= this.counters.operationsTotal;
    if (this.#sub > 0) {
      this.#hasPaused = true;
      const events = this.#events;
      events.revision = this.#writeRevision;
      this.sink?.gather(events);
      events.clear();
    }
    this.#writeRevision = 0;
    this.#sub = 0;
  }

  resumeWrite(): void {
    this.#writeRevision = this.#pausedRevision;
    this.#sub = this.#pausedSub;
    this.#operationsBefore += this.counters.operationsTotal;
    this.#pausedRevision = 0;
  }

  /** Closes a write that failed before its first change. */
  abandonWrite(): void {
    assert(this.#sub === 0, "a write with changes cannot be abandoned");
    this.#writeRevision = 0;
    this.writer.reset();
  }

  /**
   * Validates a standalone put without changing anything. As in etcd, the lease is checked before
   * the key. For a put in a transaction, the key is checked first.
   * @throws RequestError LeaseNotFound, KeyNotFound.
   */
  checkPut(put: PutFields): void {
    this.#checkLease(put);
    this.#checkKeyExists(put);
  }

  /**
   * Validates a put in a transaction, without changing anything.
   * @throws RequestError KeyNotFound, LeaseNotFound.
   */
  checkTxnPut(put: PutFields): void {
    this.#checkKeyExists(put);
    this.#checkLease(put);
  }

  #checkLease(put: PutFields): void {
    if ((put.leaseLow | put.leaseHigh) !== 0 && !this.leases.exists(put.lease)) {
      throw new RequestError("LeaseNotFound");
    }
  }

  #checkKeyExists(put: PutFields): void {
    if (!put.ignoresValue && !put.ignoresLease) return;
    const id = this.index.find(put.keyBytes, put.keyStart, put.keyEnd);
    if (id < 0 || !this.index.isLive(id)) throw new RequestError("KeyNotFound");
  }

  /**
   * Writes one key. `checkPut` must have passed against the current state or the state before the
   * transaction. If `wantsPrevious` is set, appends the previous record to `writer` with
   * `previousTag`, unless that is 0.
   */
  put(put: PutFields, previousTag: number): void {
    const index = this.index;
    const { counters } = this;
    counters.putsTotal++;
    counters.putBytesTotal += put.keyEnd - put.keyStart + (put.valueEnd - put.valueStart);
    if (put.wantsPrevious || put.ignoresValue || put.ignoresLease) counters.rangesTotal++;
    const id = index.findOrAdd(put.keyBytes, put.keyStart, put.keyEnd);
    const oldVersion = index.version(id);
    const main = this.#writeRevision;
    const record = this.#record;
    record.keyBytes = put.keyBytes;
    record.keyStart = put.keyStart;
    record.keyEnd = put.keyEnd;
    record.createRevision = oldVersion === 0 ? main : index.createRevision(id);
    record.modRevision = main;
    record.version = oldVersion + 1;
    record.valueBytes = put.valueBytes;
    record.valueStart = put.valueStart;
    record.valueEnd = put.valueEnd;
    record.leaseLow = put.leaseLow;
    record.leaseHigh = put.leaseHigh;
    const oldLow = oldVersion === 0 ? 0 : index.leaseLow(id);
    const oldHigh = oldVersion === 0 ? 0 : index.leaseHigh(id);
    const wantsPrevious = put.wantsPrevious && previousTag !== 0;
    if (oldVersion !== 0 && (wantsPrevious || put.ignoresValue)) {
      const previous = this.recordAt(index.modRevision(id), index.modSub(id));
      if (wantsPrevious) this.writer.field(previousTag, previous);
      if (put.ignoresValue) {
        this.#reader.read(previous);
        record.valueBytes = previous;
        record.valueStart = this.#reader.valueStart;
        record.valueEnd = this.#reader.valueEnd;
      }
    }
    if (put.ignoresLease) {
      record.leaseLow = oldLow;
      record.leaseHigh = oldHigh;
    }
    const bytes = writeRecord(record, this.slab);
    if (this.sizeObserver !== null) this.#reportSize(id, record.valueEnd - record.valueStart);
    if (record.leaseLow !== oldLow || record.leaseHigh !== oldHigh) {
      const key = index.key(id);
      if ((oldLow | oldHigh) !== 0) this.leases.detach(index.lease(id), key);
      if ((record.leaseLow | record.leaseHigh) !== 0) this.leases.attach(put.lease, key);
    }
    const sub = this.#sub++;
    index.set(
      id,
      main,
      sub,
      record.createRevision,
      record.version,
      record.leaseLow,
      record.leaseHigh,
      this.#crc32c(bytes) | 0,
    );
    this.backend.putRevision(main, sub, false, bytes);
    this.uncheckpointedBytes += RECORD_COST_BYTES + bytes.length;
    this.#events.add(bytes, record.createRevision);
  }

  /**
   * Number of changes or records that a long, incremental operation processes per step. A step
   * takes about a millisecond.
   */
  get stepKeys(): number {
    return Math.max(1, this.readSizes.sliceKeys >> 2);
  }

  /**
   * Deletes a leased key without detaching it from its lease, because the lease and all of its keys
   * are about to be removed.
   */
  deleteLeased(id: number): void {
    this.counters.deletesTotal++;
    assert(id >= 0 && this.index.isLive(id), "a lease has a key that does not exist");
    this.#writeTombstone(id);
  }

  /**
   * Deletes a live key. If `previousTag` is not 0, appends the key's record to `writer` with that
   * tag. The caller must increment the operation counter.
   */
  delete(id: number, previousTag: number): void {
    const index = this.index;
    if (previousTag !== 0) {
      this.writer.field(previousTag, this.recordAt(index.modRevision(id), index.modSub(id)));
    }
    if ((index.leaseLow(id) | index.leaseHigh(id)) !== 0) {
      this.leases.detach(index.lease(id), index.key(id));
    }
    this.#writeTombstone(id);
  }

  /** Must be called before the index is updated. */
  #reportSize(id: number, afterBytes: number): void {
    if (afterBytes !== NO_VALUE && this.#valueSizes[id] === afterBytes + 1) return;
    const observer = this.sizeObserver!;
    const key = this.index.key(id);
    if (observer.covers(key)) observer.resized(key, this.liveValueBytes(id), afterBytes);
    if (id >= this.#valueSizes.length) {
      const grown = new Uint32Array(2 * (id + 1));
      grown.set(this.#valueSizes);
      this.#valueSizes = grown;
    }
    this.#valueSizes[id] = afterBytes + 1;
  }

  #writeTombstone(id: number): void {
    if (this.sizeObserver !== null) this.#reportSize(id, NO_VALUE);
    const { index } = this;
    const bytes = writeTombstoneRecord(index, id, this.slab);
    const sub = this.#sub++;
    index.set(id, this.#writeRevision, sub, 0, 0, 0, 0);
    this.backend.putRevision(this.#writeRevision, sub, true, bytes);
    this.uncheckpointedBytes += RECORD_COST_BYTES + bytes.length;
    this.#events.add(bytes, 0);
  }

  // Reading ----------------------------------------------------------------------------------

  /**
   * Returns a record that the index refers to. The view is valid until the next backend call.
   * @throws CorruptionError if the record is missing.
   */
  recordAt(main: number, sub: number): Uint8Array {
    return requireRecord(this.backend, main, sub);
  }

  /** Returns the size of a key's newest value, even if its write is paused, or NO_VALUE. */
  liveValueBytes(id: number): number {
    const { index } = this;
    if (!index.isLive(id)) return NO_VALUE;
    const known = this.#valueSizes[id];
    if (known) return known - 1;
    this.#reader.read(this.recordAt(index.modRevision(id), index.modSub(id)));
    return this.#reader.valueEnd - this.#reader.valueStart;
  }

  /**
   * Resolves a request's `revision` field to the revision to read at.
   * @throws RequestError.
   */
  resolveRevision(requested: number): number {
    if (requested <= 0) return this.readRevision;
    if (requested > this.#revision) throw new RequestError("FutureRev");
    if (requested < this.#compactRevision) throw new RequestError("Compacted");
    return requested;
  }

  get nowMs(): Backend["nowMs"] {
    return this.backend.nowMs;
  }

  scanEvents(range: HistoryRange, visit: (event: HistoryEvent) => boolean): void {
    const { keys, fromRevision, fromSub = 0, beforeRevision } = range;
    if (keys == null || fromRevision <= this.#compactRevision) {
      this.#scanAllEvents(range, visit);
      return;
    }
    const event = new HistoryRecord();
    const rest = visitKeyChanges(
      this.index,
      { keys, fromRevision, beforeRevision },
      ({ main, sub, isTombstone }) => {
        if (main === fromRevision && sub < fromSub) return true;
        event.read(encodeRevisionKey(main, sub, isTombstone), this.recordAt(main, sub));
        return visit(event);
      },
    );
    if (rest === null || rest >= beforeRevision) return;
    this.#scanAllEvents(
      rest === fromRevision ? range : { fromRevision: rest, beforeRevision },
      visit,
    );
  }

  #scanAllEvents(range: HistoryRange, visit: (event: HistoryEvent) => boolean): void {
    const event = new HistoryRecord();
    event.revision = range.fromRevision;
    event.sub = (range.fromSub ?? 0) - 1;
    let wantsMore = true;
    this.backend.scan(
      "key",
      {
        start: encodeRevisionKey(range.fromRevision, range.fromSub ?? 0),
        end: encodeRevisionKey(range.beforeRevision, 0),
      },
      (key, record) => {
        const { revision, sub } = event;
        event.read(key, record);
        this.#gaps.check(revision, sub, event.revision, event.sub);
        // A record without a key comes from a revision bump and is not an event.
        wantsMore = event.key === "" || visit(event);
        return wantsMore;
      },
    );
    const end = Math.min(range.beforeRevision, this.#revision + 1);
    if (wantsMore) this.#gaps.check(event.revision, event.sub, end, 0);
  }

  recordBefore(key: string, revision: number): Uint8Array | null {
    const bytes = latin1ToBytes(key);
    return this.#recordOf(bytes, 0, bytes.length, revision - 1);
  }

  #recordOf(bytes: Uint8Array, start: number, end: number, revision: number): Uint8Array | null {
    if (revision < this.#compactRevision) return null;
    const index = this.index;
    const id = index.find(bytes, start, end);
    if (id < 0 || !index.findAt(id, revision)) return null;
    const record = this.recordAt(index.foundMain, index.foundSub);
    const copy = this.slab.take(record.length);
    copy.set(record);
    return copy;
  }
}
