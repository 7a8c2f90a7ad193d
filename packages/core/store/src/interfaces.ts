/**
 * Interfaces between the directories of this package. `mvcc` and `apply` access leases, alarms,
 * members and the watch hub only through them. Those directories access `mvcc` only through
 * HistoryReader and RevisionEvents. `store.ts` wires the classes together:
 *
 *   new Alarms({ backend }), new Members({ backend, maxLearners }),
 *   new Lessor({ backend, minTtlSeconds }), new WatchHub({ history })
 *
 * Each constructor restores its state from the backend. A bucket's owner writes directly to the
 * backend's open batch, and `apply` adds the entry's marker to the same batch. A failing request
 * throws RequestError before making any change.
 *
 * Keys are latin1 strings (one character per byte), so they sort in byte order.
 */

import type { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";

// mvcc -> lease ------------------------------------------------------------------------------

/** The lease operations needed to write keys. */
export interface LeaseAttachments {
  exists(id: bigint): boolean;
  /** Attaches the key to the lease. mvcc has already checked `exists` and detached the key. */
  attach(id: bigint, key: string): void;
  /** Detaches the key from the lease. A missing lease or key is ignored. */
  detach(id: bigint, key: string): void;
}

// apply -> lease, alarm, membership ----------------------------------------------------------

/** Lease operations performed by log entries. */
export interface LeaseCommands extends LeaseAttachments {
  /**
   * Creates the lease and its record. Returns the granted seconds (raised to the minimum).
   * @throws RequestError LeaseNotFound (id 0), LeaseTTLTooLarge, LeaseExist.
   */
  grant(request: { id: bigint; ttlSeconds: number; nowMs: number }): number;
  /**
   * Returns the attached keys in ascending order.
   * @throws RequestError LeaseNotFound.
   */
  keysOf(id: bigint): readonly string[];
  /** Returns the number of attached keys, or 0 if the lease does not exist. */
  keysCount(id: bigint): number;
  /** Returns a range that contains the keys of a lease with many keys. It may differ between members. */
  keySpan(id: bigint): { readonly begin: string; readonly end: string };
  /**
   * Lists the attached keys in unspecified order, yielding after every `stepKeys` keys. No key may
   * be attached until the generator finishes.
   */
  keysInSteps(id: bigint, stepKeys: number): Generator<void, readonly string[]>;
  /** Removes the lease and its record, after `apply` has deleted its keys. */
  remove(id: bigint): void;
  /**
   * Sets remaining TTLs, and also stores them if `isPersistent` is set. Unknown ids are ignored.
   */
  checkpoint(
    checkpoints: readonly etcdserverpb.LeaseCheckpoint[],
    options: { isPersistent: boolean; nowMs: number },
  ): void;
}

/** Alarm operations performed by log entries. */
export interface AlarmCommands {
  /** Whether any member has a NOSPACE alarm. */
  readonly hasNoSpace: boolean;
  /** Whether any member has a CORRUPT alarm. */
  readonly hasCorrupt: boolean;
  /**
   * Activates an alarm. Idempotent, and a no-op for NONE. Returns the alarms to list in the
   * response.
   */
  activate(alarm: etcdserverpb.AlarmMember): readonly etcdserverpb.AlarmMember[];
  /**
   * Deactivates exactly this alarm. Returns the alarms to list in the response. The list is empty
   * if the alarm was not active.
   */
  deactivate(alarm: etcdserverpb.AlarmMember): readonly etcdserverpb.AlarmMember[];
  /** Lists the alarms of one type, or of all types for NONE (0). */
  list(alarm: number): readonly etcdserverpb.AlarmMember[];
}

/**
 * Membership operations performed by log entries. They update both memory and the stored records.
 */
export interface MembershipCommands {
  /**
   * Validates a change against the current state (docs/spec/apply.md 4.1). Returns null if it is
   * valid.
   */
  checkConfChange(change: raftpb.ConfChange): RequestError | null;
  /** Applies a change that `checkConfChange` accepted. */
  applyConfChange(change: raftpb.ConfChange): void;
  /** Returns undefined if `id` is not a current member. */
  get(id: bigint): unknown;
  isRemoved(id: bigint): boolean;
  /** Call before `setAttributes`. In a restored store, the first call records its request ID. */
  identifyRestore(requestId: bigint): void;
  /** Sets a member's attributes. A removed id is ignored; an unknown id violates an invariant. */
  setAttributes(member: { id: bigint; name: string; clientUrls: readonly string[] }): void;
  /** `version` is a full semver string such as `3.7.0`. */
  setClusterVersion(version: string): void;
  setDowngrade(downgrade: { isEnabled: boolean; targetVersion: string }): void;
  /** Null while undecided. */
  readonly clusterVersion: string | null;
}

// mvcc -> watch ------------------------------------------------------------------------------

/**
 * The changes of one applied revision, in sub revision order. The object is reused, so it is valid
 * only during `publish`. The byte arrays that it returns are immutable. They should be retained
 * only briefly, because a record may be a view into a shared slab. Everything is computed lazily,
 * so a put has no extra cost if there are no watchers.
 */
export interface RevisionEvents {
  /** The main revision, which is the mod_revision of every event. */
  readonly revision: number;
  readonly eventsCount: number;
  /** Returns the key of event `i`. Events are numbered from 0, like sub revisions. */
  key(i: number): string;
  isTombstone(i: number): boolean;
  /** The stored mvccpb.KeyValue. A tombstone's record holds only the key. */
  record(i: number): Uint8Array;
  /**
   * Returns the create revision of event `i`. It is 0 for a tombstone, and equals `revision` if the
   * event created the key.
   */
  createRevision(i: number): number;
  /**
   * Returns the prev_kv of event `i`, which is the key's record at `revision - 1`. The record is
   * read on demand. Returns null if the event created the key, if the key did not exist at
   * `revision - 1`, or if that revision is compacted.
   */
  previousRecord(i: number): Uint8Array | null;
}

/** The watch hub's interface for mvcc. */
export interface RevisionSink {
  /**
   * Called once for each applied revision that changed keys, in ascending revision order, after all
   * changes of the revision have been made.
   */
  publish(events: RevisionEvents): void;
  /**
   * Receives some of the changes of a revision that is being written incrementally and is not
   * visible yet.
   */
  gather(events: RevisionEvents): void;
  /**
   * Called instead of `publish` if `gather` was called for this revision. Receives the remaining
   * changes, after which the revision is visible.
   */
  publishGathered(events: RevisionEvents): void;
}

/**
 * A change read from the backend. It is valid only during the visit, so copy `record` to retain it.
 */
export interface HistoryEvent {
  readonly revision: number;
  readonly sub: number;
  readonly key: string;
  readonly isTombstone: boolean;
  readonly record: Uint8Array;
  readonly createRevision: number;
}

export interface HistoryRange {
  readonly fromRevision: number;
  readonly fromSub?: number;
  readonly beforeRevision: number;
  readonly keys?: readonly string[] | null;
}

/** mvcc's interface for the watch hub, used to catch up watchers. */
export interface HistoryReader {
  /** See `Backend.nowMs`. */
  readonly nowMs?: (() => number) | undefined;
  /** Current revision of the store. */
  readonly revision: number;
  /**
   * Revision of the last compaction, or -1 if there has been none. Revisions below it can no longer
   * be watched.
   */
  readonly compactRevision: number;
  /**
   * Visits the changes with `fromRevision <= revision < beforeRevision` in ascending order until
   * `visit` returns false. Within `fromRevision`, starts at `fromSub`. `fromRevision` must be at
   * least `compactRevision`. Must not be called from `publish`, and `visit` must not call the
   * store.
   * @param range.keys - if set, changes to other keys may be skipped.
   * @throws CorruptionError if a record is missing, before any later change is visited.
   */
  scanEvents(range: HistoryRange, visit: (event: HistoryEvent) => boolean): void;
  /**
   * Returns the prev_kv of a change to `key` at `revision`: a copy of the record at `revision - 1`.
   * Returns null if the key did not exist then or that revision is compacted. Must not be called
   * from `visit`.
   */
  recordBefore(key: string, revision: number): Uint8Array | null;
}
