/**
 * Compaction (docs/spec/api.md 3.8; docs/spec/apply.md 5.5 and 6.2). `schedule` advances the
 * compact revision immediately and persists the intent. Obsolete records are deleted in the
 * background, in slices that the server runs between other work. Deletion resumes after a restart.
 *
 * A slice visits the records of bucket `key` in order up to the compact revision, checks the index
 * for which ones survive, deletes the others and prunes their keys' dead revisions from the index.
 * It also hashes the visited records, producing the compaction hashes that HashKV returns.
 *
 * That scan takes time in proportion to the store. A large store takes the obsolete revisions from
 * the index instead, and stores no hash. A compaction that resumes after a restart or a snapshot
 * always scans, because loading a checkpoint omits those revisions from the index.
 *
 * There are two further differences from etcd. First, if one transaction deletes a key and puts it again, a
 * compaction at exactly that revision keeps the put, whereas etcd loses it. Second, some
 * compactions store no hash (`#hasTombstoneAt`).
 */

import { type Crc32c, utf8ToBytes } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import { ReadTimer } from "../read-timer.ts";
import { hasLiveKeyAt, KvHash, type StoredHash } from "./kv-hash.ts";
import { COMPACTION_SLICE_BYTES, LIVE_KEY_SLICE_KEYS, STORED_COMPACTION_HASHES } from "./limits.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { takeObsoleteRevisions } from "./obsolete-revisions.ts";
import { RecordReader } from "./record.ts";
import {
  checkRevisionKey,
  encodeRevisionKey,
  isTombstoneKey,
  mainOf,
  subOf,
} from "./revision-key.ts";

export const SCHEDULED_COMPACT_REVISION: Uint8Array = utf8ToBytes("scheduledCompactRev");
export const FINISHED_COMPACT_REVISION: Uint8Array = utf8ToBytes("finishedCompactRev");

interface Job {
  readonly revision: number;
  /** Null if the hash would differ from what other members compute. */
  hash: KvHash | null;
  /** Whether any keys exist at the revision. */
  hasLiveKeys: boolean;
  /**
   * An incremental search that computes `hasLiveKeys` before any record is deleted. Null if
   * `hasLiveKeys` is already known or is not needed.
   */
  search: Generator<void, boolean> | null;
  readonly previousRevision: number;
  /** Deletes the obsolete records without a scan. Each step takes a limit on their number. */
  readonly deletion: Generator<void, void, number> | null;
  /** The revision at which the next slice starts. */
  nextMain: number;
  nextSub: number;
}

export class Compactor {
  readonly #mvcc: MvccStore;
  readonly #crc32c: Crc32c;
  readonly #record: RecordReader = new RecordReader();
  readonly #skipsScan: () => boolean;
  #scheduledRevision: number;
  #finishedRevision: number;
  #job: Job | null = null;
  /**
   * The revision of a compaction that was requested while a job was running. A later request
   * replaces an earlier one, because the later compaction covers the same records.
   */
  #nextRevision: number | null = null;
  readonly #hashes: StoredHash[] = [];

  constructor(
    mvcc: MvccStore,
    options: {
      crc32c: Crc32c;
      scheduledRevision: number;
      finishedRevision: number;
      skipsScan: () => boolean;
    },
  ) {
    this.#mvcc = mvcc;
    this.#crc32c = options.crc32c;
    this.#skipsScan = options.skipsScan;
    this.#scheduledRevision = options.scheduledRevision;
    this.#finishedRevision = options.finishedRevision;
    if (options.scheduledRevision > options.finishedRevision) {
      this.#job = this.#newJob(options.scheduledRevision, { isHashed: false, isResumed: true });
    }
  }

  /**
   * The revision up to which background deletion has finished, or -1 if no compaction has finished.
   */
  get finishedRevision(): number {
    return this.#finishedRevision;
  }

  /** Whether `runSlice` has work to do. */
  get isDue(): boolean {
    return this.#job !== null;
  }

  /** Whether a reader still needs revisions that the current job would delete. */
  get isHeld(): boolean {
    return this.#job !== null && this.#mvcc.isHeld(this.#job.revision);
  }

  /** Returns the hash stored by the compaction at `revision`, if it is one of the last ten. */
  storedHash(revision: number): StoredHash | undefined {
    return this.#hashes.find((hash) => hash.hashRevision === revision);
  }

  /** The stored compaction hashes, newest first. */
  get storedHashes(): readonly StoredHash[] {
    return this.#hashes;
  }

  /**
   * Sets the compact revision and schedules the background deletion.
   * @throws RequestError Compacted, FutureRev.
   */
  schedule(revision: number): void {
    const mvcc = this.#mvcc;
    if (revision <= mvcc.compactRevision) throw new RequestError("Compacted");
    if (revision > mvcc.revision) throw new RequestError("FutureRev");
    const isHashed = this.#scheduledRevision === this.#finishedRevision;
    mvcc.setRevisions({ current: mvcc.revision, compacted: revision });
    mvcc.backend.put("meta", SCHEDULED_COMPACT_REVISION, encodeRevisionKey(revision, 0));
    this.#scheduledRevision = revision;
    if (this.#job === null) this.#job = this.#newJob(revision, { isHashed });
    else this.#nextRevision = revision;
  }

  /**
   * Deletes the obsolete records in one slice of the revision log. A slice is limited to
   * `maxRevisions` records or COMPACTION_SLICE_BYTES. Does nothing while there is a hold on the
   * revisions to be deleted. Must not be called during apply. Returns `isDue`.
   */
  runSlice(maxRevisions: number): boolean {
    const job = this.#job;
    if (job === null) return false;
    if (this.isHeld || !this.#isPrepared(job)) return true;
    const isDone = job.deletion?.next(maxRevisions).done ?? this.#scanSlice(job, maxRevisions);
    if (isDone) this.#finish(job);
    return this.#job !== null;
  }

  *#deleteFromIndex(revision: number): Generator<void, void, number> {
    const { backend, counters, index } = this.#mvcc;
    const keys = yield* takeObsoleteRevisions(index, revision);
    for (;;) {
      const maxRevisions = yield;
      const timer = new ReadTimer(backend);
      for (
        let count = 0, bytes = 0;
        count < maxRevisions && bytes < COMPACTION_SLICE_BYTES && !timer.count();
        count++
      ) {
        const { done, value: key } = keys.next();
        if (done === true) return;
        // Reading the record verifies its checksum before a commit rewrites its page.
        bytes += backend.get("key", key)?.length ?? 0;
        backend.delete("key", key);
        counters.compactedRevisionsTotal++;
      }
    }
  }

  /** Returns whether the scan has finished. */
  #scanSlice(job: Job, maxRevisions: number): boolean {
    const { backend } = this.#mvcc;
    const doomed: Uint8Array[] = [];
    let visited = 0;
    let bytes = 0;
    let isWhole = true;
    const timer = new ReadTimer(backend);
    backend.scan(
      "key",
      {
        start: encodeRevisionKey(job.nextMain, job.nextSub),
        end: encodeRevisionKey(job.revision + 1, 0),
      },
      (key, value) => {
        if (visited >= maxRevisions || bytes >= COMPACTION_SLICE_BYTES || timer.count()) {
          job.nextMain = mainOf(key);
          job.nextSub = subOf(key);
          isWhole = false;
          return false;
        }
        visited++;
        bytes += value.length;
        if (this.#survives(job, key, value)) return true;
        // `slice` would move the key's bytes out of the heap, which is several times slower.
        doomed.push(encodeRevisionKey(mainOf(key), subOf(key), isTombstoneKey(key)));
        return true;
      },
    );
    for (const key of doomed) backend.delete("key", key);
    this.#mvcc.counters.compactedRevisionsTotal += doomed.length;
    return isWhole;
  }

  #isPrepared(job: Job): boolean {
    const step = job.search?.next();
    if (step === undefined) return true;
    if (step.done !== true) return false;
    job.search = null;
    job.hasLiveKeys = step.value;
    if (!job.hasLiveKeys && this.#hasTombstoneAt(job.revision)) job.hash = null;
    return true;
  }

  #survives(job: Job, key: Uint8Array, value: Uint8Array): boolean {
    checkRevisionKey(key);
    const { index } = this.#mvcc;
    const record = this.#record;
    record.read(value);
    const id = index.find(value, record.keyStart, record.keyEnd);
    const main = mainOf(key);
    const survives = id >= 0 && index.survives(id, main, subOf(key), job.revision);
    job.hash?.feed(key, value, {
      main,
      isTombstone: isTombstoneKey(key),
      counts: survives || !job.hasLiveKeys,
    });
    if (!survives && id >= 0) index.prune(id, job.revision);
    return survives;
  }

  #finish(job: Job): void {
    this.#mvcc.backend.put("meta", FINISHED_COMPACT_REVISION, encodeRevisionKey(job.revision, 0));
    this.#finishedRevision = job.revision;
    if (job.hash !== null) {
      this.#hashes.unshift({
        hash: job.hash.value,
        hashRevision: job.revision,
        compactRevision: job.previousRevision,
      });
      this.#hashes.length = Math.min(this.#hashes.length, STORED_COMPACTION_HASHES);
    }
    this.#job = null;
    if (this.#nextRevision !== null) {
      // The next compaction was requested before this one finished, so the next compaction's hash
      // would not be valid.
      this.#job = this.#newJob(this.#nextRevision, { isHashed: false });
      this.#nextRevision = null;
    }
  }

  #newJob(revision: number, options: { isHashed: boolean; isResumed?: boolean }): Job {
    const isScanned = options.isResumed === true || !this.#skipsScan();
    const isHashed = isScanned && options.isHashed;
    const previousRevision = this.#finishedRevision;
    // Whether live keys exist only affects the hash of records left by an earlier compaction.
    const isSearched = isHashed && previousRevision > 0;
    return {
      revision,
      previousRevision,
      hasLiveKeys: true,
      nextMain: 0,
      nextSub: 0,
      deletion: isScanned ? null : this.#deleteFromIndex(revision),
      hash: isHashed ? new KvHash(this.#crc32c, previousRevision) : null,
      search: isSearched ? hasLiveKeyAt(this.#mvcc.index, revision, LIVE_KEY_SLICE_KEYS) : null,
    };
  }

  /**
   * Whether the store has a tombstone at exactly `revision`. If the last keys are deleted at the
   * compaction revision, etcd's compaction hashes different records than an earlier HashKV call at
   * that revision. A member that has compacted would then appear to differ from a member that has
   * not, so no hash is stored in this case.
   */
  #hasTombstoneAt(revision: number): boolean {
    const { backend } = this.#mvcc;
    for (let sub = 0; backend.getRevision(revision, sub) !== undefined; sub++) {
      if (backend.get("key", encodeRevisionKey(revision, sub, true)) !== undefined) return true;
    }
    return false;
  }
}
