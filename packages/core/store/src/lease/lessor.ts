/**
 * Tracks leases, their attached keys and, on the leader only, their expiry times.
 *
 * A lease's existence, granted TTL and checkpointed remaining TTL are replicated: they change only
 * through `apply` and are stored in bucket `lease`. Expiry times are not replicated. Leases never
 * expire on a member that is not the primary, and a new primary restarts the TTL of every lease. A
 * lease never expires before its TTL has elapsed on the monotonic clock since its grant or last
 * renewal. This class only reports expired leases; they are revoked through the log.
 *
 * `mvcc` reports key attachments at run time and when it rebuilds its index, so attachments are not
 * persisted here. A lease with a single key holds the key string directly.
 *
 * Callers pass in monotonic time as `nowMs`. Leases are rows in typed arrays rather than objects,
 * so a million leases take about 60 MB and only a few heap objects. docs/spec/api.md 5;
 * docs/spec/apply.md 5.4. Limits: lease-limits.ts.
 */

import { assert, CorruptionError, EMPTY_BYTES, finishSteps } from "@kvorum/base";
import { DecodeError, type etcdserverpb, leasepb, RequestError } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";
import type { LeaseCommands } from "../interfaces.ts";
import { DueHeap } from "./due-heap.ts";
import { KeyListing } from "./key-listing.ts";
import {
  CHECKPOINT_INTERVAL_MS,
  CHECKPOINT_MIN_AGE_MS,
  CHECKPOINT_MIN_TTL_SECONDS,
  CHECKPOINTS_PER_ENTRY,
  CLEAR_SCAN_ROWS,
  EXPIRED_PER_PICK_UP,
  EXPIRED_RETRY_MS,
  LAST_CHECKPOINTS_MAX,
  MAX_TTL_SECONDS,
  PROMOTION_STEP_ROWS,
  SPREAD_ENDS_PER_SECOND,
  SPREAD_MIN_LEASES,
} from "./lease-limits.ts";
import { idsInOrder } from "./lease-order.ts";
import { LeaseTable } from "./lease-table.ts";
import { type KeyRanges, type KeySpan, LeasedKeys } from "./leased-keys.ts";
import { packKeys } from "./packed-keys.ts";
import { EndSpread } from "./spread.ts";

/**
 * The result of a keep-alive.
 * - A number: the lease was renewed for that many seconds (the full granted TTL).
 * - "expired": the lease has expired and its revoke is pending. Wait with `whenSettled`.
 * - "not primary": the request must go to the leader.
 */
export type RenewOutcome = number | "unknown" | "expired" | "not primary";

export interface TimeToLive {
  readonly grantedTtlSeconds: number;
  /** Whole seconds left, rounded down; 0 in the last second and while the revoke is pending. */
  readonly remainingSeconds: number;
}

/** Values for etcd's lease metrics. */
export interface LeaseCounters {
  readonly leasesCount: number;
  readonly grantedTotal: number;
  readonly revokedTotal: number;
  readonly renewedTotal: number;
  /** Leases reported as expired, excluding retries. */
  readonly expiredTotal: number;
  /**
   * Histogram of granted TTLs in seconds, with upper bounds 1, 2, 4 ... 2^23 and an overflow
   * bucket. Not cumulative.
   */
  readonly ttlBuckets: readonly number[];
  readonly ttlSumSeconds: number;
}

export interface LessorOptions {
  readonly backend: Backend;
  /** Minimum TTL. Shorter TTLs, including stored ones, are raised to it. */
  readonly minTtlSeconds: number;
  /**
   * Whether to checkpoint the remaining TTL of every long lease every five minutes. Regardless of
   * this option, a lease is checkpointed if it has not been renewed for half its TTL, which never
   * happens to a healthy lease.
   */
  readonly hasCheckpoints?: boolean;
  /** A 32-bit number that differs on each startup, so that clients cannot choose colliding ids. */
  readonly hashSeed?: number;
}

interface Promotion {
  readonly nowMs: number;
  readonly extendMs: number;
  /** Restarts every lease with its full TTL, because checkpoints may predate a renewal. */
  readonly ignoresCheckpoints?: boolean;
}

const TTL_BUCKETS = 25;
const INITIAL_ROWS = 64;
const NO_KEYS: readonly string[] = [];

export class Lessor implements LeaseCommands {
  #backend: Backend;
  readonly #minTtlSeconds: number;
  readonly #hasCheckpoints: boolean;
  readonly #hashSeed: number;
  #isPrimary = false;
  /**
   * Identifies the current leadership period, which lasts from the start of a promotion until
   * demotion. Null outside such a period.
   */
  #leadership: symbol | null = null;
  /** The time from which the last promotion counted TTLs, including its extension. */
  #extendedUntilMs = 0;

  #table: LeaseTable;
  // Indexed by table row.
  #ttlSeconds = new Float64Array(INITIAL_ROWS);
  #remainingSeconds = new Float64Array(INITIAL_ROWS);
  /**
   * The expiry time of each lease. It is Infinity if this member is not the primary, or if the
   * promotion in progress has not yet processed the lease.
   */
  #endMs = new Float64Array(INITIAL_ROWS);
  /** 1 if a checkpoint has been proposed but not yet applied. */
  #isCheckpointing = new Uint8Array(INITIAL_ROWS);
  /** Attached keys: none, a single key, or a set. */
  #keys: (string | LeasedKeys | undefined)[] = [];
  /** Key listings in progress. */
  readonly #listings = new Set<KeyListing>();

  /**
   * When to report each lease as expired: its expiry time or the next retry. Like `#endMs`, only
   * set on the primary.
   */
  readonly #ends = new DueHeap(INITIAL_ROWS);
  readonly #checkpoints = new DueHeap(INITIAL_ROWS);
  /** Number of leases with a nonzero `#remainingSeconds`. */
  #checkpointedCount = 0;
  /** The row at which `takeClearedCheckpoints` resumes. */
  #clearRow = 0;
  readonly #settled = new Map<bigint, (() => void)[]>();

  #grantedTotal = 0;
  #revokedTotal = 0;
  #renewedTotal = 0;
  #expiredTotal = 0;
  #ttlSumSeconds = 0;
  readonly #ttlBuckets: number[] = new Array<number>(TTL_BUCKETS).fill(0);

  /** @throws CorruptionError if a stored lease cannot be decoded. */
  constructor(options: LessorOptions) {
    assert(options.minTtlSeconds >= 1, "the minimum TTL is below one second");
    this.#backend = options.backend;
    this.#minTtlSeconds = options.minTtlSeconds;
    this.#hasCheckpoints = options.hasCheckpoints ?? false;
    this.#hashSeed = options.hashSeed ?? 0;
    this.#table = new LeaseTable(this.#hashSeed);
    this.#restore();
  }

  get isPrimary(): boolean {
    return this.#isPrimary;
  }

  get counters(): LeaseCounters {
    return {
      leasesCount: this.#table.size,
      grantedTotal: this.#grantedTotal,
      revokedTotal: this.#revokedTotal,
      renewedTotal: this.#renewedTotal,
      expiredTotal: this.#expiredTotal,
      ttlBuckets: this.#ttlBuckets,
      ttlSumSeconds: this.#ttlSumSeconds,
    };
  }

  /**
   * Reloads the leases from `backend`, for example after a snapshot is installed. Afterwards no
   * keys are attached and the lessor is not primary.
   */
  reload(backend: Backend): void {
    this.#backend = backend;
    this.demote();
    this.#table = new LeaseTable(this.#hashSeed);
    this.#keys = [];
    this.#remainingSeconds.fill(0);
    this.#checkpointedCount = 0;
    this.#restore();
  }

  // Applied from the Raft log ----------------------------------------------------------------

  exists(id: bigint): boolean {
    return this.#table.find(id) >= 0;
  }

  grant(request: { id: bigint; ttlSeconds: number; nowMs: number }): number {
    const { id, nowMs } = request;
    if (BigInt.asIntN(64, id) === 0n) throw new RequestError("LeaseNotFound");
    if (request.ttlSeconds > MAX_TTL_SECONDS) throw new RequestError("LeaseTTLTooLarge");
    if (this.exists(id)) throw new RequestError("LeaseExist");
    const ttlSeconds = Math.max(request.ttlSeconds, this.#minTtlSeconds);
    const row = this.#add(id, { ttlSeconds, remainingSeconds: 0 });
    this.#store(row);
    if (this.#leadership !== null) this.#start(row, { ttlSeconds, nowMs });
    this.#grantedTotal++;
    this.#ttlSumSeconds += ttlSeconds;
    const bucket = Math.ceil(Math.log2(ttlSeconds));
    this.#ttlBuckets[Math.min(Math.max(bucket, 0), TTL_BUCKETS - 1)]!++;
    return ttlSeconds;
  }

  keysOf(id: bigint): readonly string[] {
    const row = this.#table.find(id);
    if (row < 0) throw new RequestError("LeaseNotFound");
    const keys = this.#keys[row];
    if (keys === undefined) return NO_KEYS;
    // Default order of strings is by code unit, which for latin1 is byte order.
    return typeof keys === "string" ? [keys] : [...keys].sort();
  }

  /** The lease's keys in unspecified order, without a copy. Empty if the lease does not exist. */
  attachedKeys(id: bigint): Iterable<string> {
    const keys = this.#keys[this.#table.find(id)];
    return typeof keys === "string" ? [keys] : (keys ?? NO_KEYS);
  }

  /** Whether all of the lease's keys, if any, are within `ranges`, which must be immutable. */
  areKeysIn(id: bigint, ranges: KeyRanges): boolean {
    const keys = this.#keys[this.#table.find(id)];
    if (keys === undefined) return true;
    return typeof keys === "string" ? ranges.containsKey(keys) : keys.areIn(ranges);
  }

  keysCount(id: bigint): number {
    const row = this.#table.find(id);
    const keys = row < 0 ? undefined : this.#keys[row];
    if (keys === undefined) return 0;
    return typeof keys === "string" ? 1 : keys.size;
  }

  keySpan(id: bigint): KeySpan {
    const keys = this.#keys[this.#table.find(id)];
    assert(keys instanceof LeasedKeys, "a lease with few keys has no span");
    return keys.span;
  }

  *keysInSteps(id: bigint, stepKeys: number): Generator<void, readonly string[]> {
    const keys = this.#keys[this.#table.find(id)];
    assert(keys instanceof LeasedKeys, "a lease with few keys is not listed incrementally");
    const listed: string[] = [];
    for (const key of keys) {
      listed.push(key);
      if (listed.length % stepKeys === 0) yield;
    }
    return listed;
  }

  /**
   * Incrementally packs the lease's keys (packed-keys.ts). The lease may change between steps, but
   * the result contains the keys that were attached at the first step. The keys are in byte order
   * if the work finishes in one step, and unordered otherwise. Returns null if the lease does not
   * exist.
   */
  *packedKeysOf(id: bigint, stepKeys: number): Generator<void, Uint8Array | null> {
    const row = this.#table.find(id);
    if (row < 0) return null;
    const keys = this.#keys[row];
    if (!(keys instanceof LeasedKeys) || keys.size <= stepKeys) {
      return yield* packKeys(this.keysOf(id), stepKeys);
    }
    const listing = new KeyListing(keys);
    this.#listings.add(listing);
    let listed: readonly string[];
    try {
      listed = yield* listing.list(stepKeys);
    } finally {
      this.#listings.delete(listing);
    }
    return yield* packKeys(listed, stepKeys);
  }

  #changing(keys: LeasedKeys, key: string): void {
    for (const listing of this.#listings) if (listing.keys === keys) listing.changing(key);
  }

  remove(id: bigint): void {
    const row = this.#table.find(id);
    assert(row >= 0, `cannot remove lease ${id}: not found`);
    this.#backend.delete("lease", leaseKey(id));
    this.#ends.remove(row);
    this.#checkpoints.remove(row);
    this.#keys[row] = undefined;
    this.#remember(row, 0);
    this.#table.remove(row);
    this.#revokedTotal++;
    this.#settle(id);
  }

  attach(id: bigint, key: string): void {
    const row = this.#table.find(id);
    assert(row >= 0, `cannot attach a key to lease ${id}: not found`);
    const keys = this.#keys[row];
    if (keys === undefined) this.#keys[row] = key;
    else if (typeof keys !== "string") {
      if (this.#listings.size > 0) this.#changing(keys, key);
      keys.add(key);
    } else if (keys !== key) this.#keys[row] = new LeasedKeys().add(keys).add(key);
  }

  detach(id: bigint, key: string): void {
    const row = this.#table.find(id);
    if (row < 0) return;
    const keys = this.#keys[row];
    if (keys === undefined) return;
    if (typeof keys === "string") {
      if (keys === key) this.#keys[row] = undefined;
      return;
    }
    if (this.#listings.size > 0) this.#changing(keys, key);
    keys.delete(key);
    if (keys.size === 0) this.#keys[row] = undefined;
  }

  checkpoint(
    checkpoints: readonly etcdserverpb.LeaseCheckpoint[],
    options: { isPersistent: boolean; nowMs: number },
  ): void {
    for (const { ID, remainingTTL } of checkpoints) {
      const row = this.#table.find(ID);
      if (row < 0) continue;
      this.#remember(row, remainingTTL);
      this.#isCheckpointing[row] = 0;
      if (options.isPersistent) this.#store(row);
      if (this.#isPrimary) this.#planCheckpoint(row, options.nowMs);
    }
  }

  // Primary only -----------------------------------------------------------------------------

  /** Runs `promoteInSteps` to completion without yielding. */
  promote(options: Promotion): void {
    finishSteps(this.promoteInSteps(options));
  }

  /**
   * Incrementally makes this member the primary. Every lease restarts with the remaining TTL of its
   * last checkpoint, or with its full TTL if it has no checkpoint. `extendMs`, which is one
   * election timeout, is added to that TTL. If many leases would expire together, some are
   * postponed to spread out the expiries.
   *
   * The member becomes the primary when the generator finishes. Leases may be granted and revoked
   * between steps. The TTL of such a new lease counts from its grant. A demotion aborts the
   * promotion.
   */
  *promoteInSteps(
    { nowMs, extendMs, ignoresCheckpoints = false }: Promotion,
    stepRows: number = PROMOTION_STEP_ROWS,
  ): Generator<void, void> {
    if (this.#leadership !== null) this.demote();
    const leadership = Symbol("leadership");
    this.#leadership = leadership;
    this.#extendedUntilMs = nowMs + extendMs;
    for (const _ of this.#startAll({ nowMs, extendMs, ignoresCheckpoints }, stepRows)) {
      yield;
      if (this.#leadership !== leadership) return;
    }
    this.#isPrimary = true;
  }

  /**
   * Stops expiring leases because this member is no longer the leader. Calls all `whenSettled`
   * callbacks.
   */
  demote(): void {
    this.#isPrimary = false;
    this.#leadership = null;
    this.#ends.clear();
    this.#checkpoints.clear();
    this.#endMs.fill(Number.POSITIVE_INFINITY);
    this.#isCheckpointing.fill(0);
    for (const id of [...this.#settled.keys()]) this.#settle(id);
  }

  /**
   * Restarts the lease with its full TTL. The renewal is not replicated. If `hasCheckpoint` was
   * true before the call, the caller must also propose a checkpoint of 0. Otherwise the next leader
   * would shorten the lease.
   *
   * A renewal keeps the extension from the promotion, because the former leader may still
   * acknowledge a later renewal.
   */
  renew(id: bigint, nowMs: number): RenewOutcome {
    if (!this.#isPrimary) return "not primary";
    const row = this.#table.find(id);
    if (row < 0) return "unknown";
    if (this.#endMs[row]! <= nowMs) return "expired";
    const ttlSeconds = this.#ttlSeconds[row]!;
    const extendedEndMs = Math.min(this.#endMs[row]!, this.#extendedUntilMs + ttlSeconds * 1000);
    this.#setEnd(row, Math.max(nowMs + ttlSeconds * 1000, extendedEndMs));
    this.#planCheckpoint(row, nowMs);
    this.#renewedTotal++;
    return ttlSeconds;
  }

  /** Whether the lease has a stored or pending checkpoint of less than its full TTL. */
  hasCheckpoint(id: bigint): boolean {
    const row = this.#table.find(id);
    return row >= 0 && (this.#remainingSeconds[row]! > 0 || this.#isCheckpointing[row] === 1);
  }

  /** Returns null if the lease is unknown. The remaining time counts down only on the primary. */
  timeToLive(id: bigint, nowMs: number): TimeToLive | null {
    const row = this.#table.find(id);
    if (row < 0) return null;
    const grantedTtlSeconds = this.#ttlSeconds[row]!;
    const remainingSeconds = this.#isPrimary
      ? Math.max(0, Math.floor((this.#endMs[row]! - nowMs) / 1000))
      : this.#remainingSeconds[row]! || grantedTtlSeconds;
    return { grantedTtlSeconds, remainingSeconds };
  }

  /** Runs `listInSteps` to completion without yielding. */
  list(): bigint[] {
    return Array.from(finishSteps(this.listInSteps()));
  }

  /**
   * Incrementally lists the ids of all leases that existed at the first step. The ids are sorted by
   * expiry time on the primary, and by id on other members.
   */
  *listInSteps(): Generator<void, BigInt64Array> {
    const endMs = this.#isPrimary ? this.#endMs.slice(0, this.#table.rowsEnd) : null;
    return yield* idsInOrder(this.#table.copyRows(), endMs);
  }

  /**
   * Returns a limited number of expired leases to revoke through the log. A lease that still exists
   * after the request timeout is returned again. Returns no leases unless this member is the
   * primary.
   */
  takeExpired(nowMs: number): bigint[] {
    const expired: bigint[] = [];
    if (!this.#isPrimary) return expired;
    while (expired.length < EXPIRED_PER_PICK_UP && this.#ends.firstDueMs <= nowMs) {
      const row = this.#ends.firstRow;
      const isFirstTime = this.#ends.firstDueMs === this.#endMs[row];
      if (isFirstTime) this.#expiredTotal++;
      expired.push(this.#table.id(row));
      this.#ends.set(row, nowMs + EXPIRED_RETRY_MS);
    }
    return expired;
  }

  /**
   * Whether the lease exists and has expired. Always returns false on a member that is not the
   * primary.
   */
  isExpired(id: bigint, nowMs: number): boolean {
    const row = this.#table.find(id);
    return this.#isPrimary && row >= 0 && this.#endMs[row]! <= nowMs;
  }

  /** When `takeExpired` will next return a lease, or Infinity if no lease will expire. */
  get nextExpiryMs(): number {
    return this.#isPrimary ? this.#ends.firstDueMs : Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the checkpoints that are due to be proposed, up to the number that fits in one log
   * entry. The next leader resumes each TTL from its checkpoint, so that repeated leader changes
   * cannot keep a lease alive forever.
   */
  takeCheckpoints(nowMs: number): etcdserverpb.LeaseCheckpoint[] {
    const due: etcdserverpb.LeaseCheckpoint[] = [];
    if (!this.#isPrimary) return due;
    while (due.length < CHECKPOINTS_PER_ENTRY && this.#checkpoints.firstDueMs <= nowMs) {
      const row = this.#checkpoints.firstRow;
      const nextMs = nowMs + CHECKPOINT_INTERVAL_MS;
      if (nextMs < this.#endMs[row]!) this.#checkpoints.set(row, nextMs);
      else this.#checkpoints.remove(row);
      this.#addCheckpoint(due, row, nowMs);
    }
    return due;
  }

  /** Returns checkpoints for all leases, to propose when leadership ends. */
  takeLastCheckpoints(nowMs: number): etcdserverpb.LeaseCheckpoint[] {
    const last: etcdserverpb.LeaseCheckpoint[] = [];
    if (!this.#isPrimary) return last;
    for (let row = 0; row < this.#table.rowsEnd && last.length < LAST_CHECKPOINTS_MAX; row++) {
      if (!this.#table.isLive(row)) continue;
      const ageMs = this.#ttlSeconds[row]! * 1000 - (this.#endMs[row]! - nowMs);
      if (ageMs >= CHECKPOINT_MIN_AGE_MS) this.#addCheckpoint(last, row, nowMs);
    }
    return last;
  }

  /** Whether `takeCheckpoints` or `takeClearedCheckpoints` may return any checkpoints. */
  hasCheckpointsToWrite(nowMs: number): boolean {
    return (
      this.#isPrimary && (this.#checkpointedCount > 0 || this.#checkpoints.firstDueMs <= nowMs)
    );
  }

  /**
   * Returns checkpoints of 0 for leases that have a nonzero checkpoint, up to the number that fits
   * in one log entry. The next call continues after those leases, and the scan eventually wraps
   * around.
   *
   * This is needed if some members do not clear checkpoints on renewal, because a later leader
   * would then expire leases that have been renewed.
   */
  takeClearedCheckpoints(): etcdserverpb.LeaseCheckpoint[] {
    const forgotten: etcdserverpb.LeaseCheckpoint[] = [];
    if (!this.#isPrimary || this.#checkpointedCount === 0) return forgotten;
    const { rowsEnd } = this.#table;
    const count = Math.min(rowsEnd, CLEAR_SCAN_ROWS);
    for (let i = 0; i < count && forgotten.length < CHECKPOINTS_PER_ENTRY; i++) {
      const row = this.#clearRow < rowsEnd ? this.#clearRow : 0;
      this.#clearRow = row + 1;
      if (!this.#table.isLive(row) || this.#remainingSeconds[row] === 0) continue;
      forgotten.push({ ID: this.#table.id(row), remainingTTL: 0 });
    }
    return forgotten;
  }

  #addCheckpoint(due: etcdserverpb.LeaseCheckpoint[], row: number, nowMs: number): void {
    // Round up, so that a checkpoint never makes a lease expire early.
    const remainingTTL = Math.ceil((this.#endMs[row]! - nowMs) / 1000);
    if (remainingTTL <= 0 || remainingTTL >= this.#ttlSeconds[row]!) return;
    due.push({ ID: this.#table.id(row), remainingTTL });
    this.#isCheckpointing[row] = 1;
  }

  /**
   * Calls `callback` once, when the lease is removed or this member is no longer primary. Calls it
   * synchronously if that is already the case. Used for keep-alives of a lease whose revoke is
   * pending.
   */
  whenSettled(id: bigint, callback: () => void): void {
    if (!this.#isPrimary || !this.exists(id)) {
      callback();
      return;
    }
    const callbacks = this.#settled.get(id);
    if (callbacks === undefined) this.#settled.set(id, [callback]);
    else callbacks.push(callback);
  }

  // ------------------------------------------------------------------------------------------

  #restore(): void {
    this.#backend.scan("lease", { start: EMPTY_BYTES, end: null }, (key, value) => {
      const lease = decodeRecord(key, value);
      const ttlSeconds = Math.max(lease.TTL, this.#minTtlSeconds);
      this.#add(lease.ID, { ttlSeconds, remainingSeconds: lease.RemainingTTL });
      return true;
    });
  }

  #add(id: bigint, times: { ttlSeconds: number; remainingSeconds: number }): number {
    const row = this.#table.add(id);
    if (row >= this.#endMs.length) this.#grow();
    this.#ttlSeconds[row] = times.ttlSeconds;
    this.#remember(row, times.remainingSeconds);
    this.#endMs[row] = Number.POSITIVE_INFINITY;
    this.#isCheckpointing[row] = 0;
    this.#keys[row] = undefined;
    return row;
  }

  #remember(row: number, remainingSeconds: number): void {
    this.#checkpointedCount +=
      Number(remainingSeconds > 0) - Number(this.#remainingSeconds[row]! > 0);
    this.#remainingSeconds[row] = remainingSeconds;
  }

  #grow(): void {
    const rows = this.#table.capacity;
    this.#ttlSeconds = grown(this.#ttlSeconds, rows);
    this.#remainingSeconds = grown(this.#remainingSeconds, rows);
    this.#endMs = grown(this.#endMs, rows);
    const isCheckpointing = new Uint8Array(rows);
    isCheckpointing.set(this.#isCheckpointing);
    this.#isCheckpointing = isCheckpointing;
  }

  *#startAll(
    { nowMs, extendMs, ignoresCheckpoints }: Promotion,
    stepRows: number,
  ): Generator<void, void> {
    if (this.#table.rowsEnd > stepRows) {
      for (const heap of [this.#ends, this.#checkpoints]) {
        heap.reserve(this.#table.capacity);
        yield;
      }
    }
    const isSpread = this.#table.size >= SPREAD_MIN_LEASES;
    const spread = isSpread ? new EndSpread(SPREAD_ENDS_PER_SECOND) : null;
    for (let row = 0; row < this.#table.rowsEnd; row++) {
      if (row > 0 && row % stepRows === 0) yield;
      // Skip leases that were granted after the promotion started, because their TTL is already
      // counting down.
      if (!this.#table.isLive(row) || this.#endMs[row] !== Number.POSITIVE_INFINITY) continue;
      const remainingSeconds = ignoresCheckpoints ? 0 : this.#remainingSeconds[row]!;
      const ttlSeconds = remainingSeconds || this.#ttlSeconds[row]!;
      const second = spread === null ? ttlSeconds : spread.take(ttlSeconds);
      this.#setEnd(row, nowMs + extendMs + second * 1000);
      this.#planCheckpoint(row, nowMs);
    }
  }

  #start(row: number, options: { ttlSeconds: number; nowMs: number }): void {
    this.#setEnd(row, options.nowMs + options.ttlSeconds * 1000);
    this.#planCheckpoint(row, options.nowMs);
  }

  #setEnd(row: number, endMs: number): void {
    this.#endMs[row] = endMs;
    this.#ends.set(row, endMs);
  }

  #planCheckpoint(row: number, nowMs: number): void {
    const ttlSeconds = this.#ttlSeconds[row]!;
    const endMs = this.#endMs[row]!;
    const halfMs = endMs - ttlSeconds * 500;
    const intervalMs = nowMs + CHECKPOINT_INTERVAL_MS;
    let dueMs = halfMs > nowMs ? halfMs : intervalMs;
    if (this.#hasCheckpoints) dueMs = Math.min(dueMs, intervalMs);
    if (ttlSeconds >= CHECKPOINT_MIN_TTL_SECONDS && dueMs < endMs) {
      this.#checkpoints.set(row, dueMs);
    } else this.#checkpoints.remove(row);
  }

  #store(row: number): void {
    const id = this.#table.id(row);
    const record = leasepb.encodeLease({
      ID: id,
      TTL: this.#ttlSeconds[row]!,
      RemainingTTL: this.#remainingSeconds[row]!,
    });
    this.#backend.put("lease", leaseKey(id), record);
  }

  #settle(id: bigint): void {
    const callbacks = this.#settled.get(id);
    if (callbacks === undefined) return;
    this.#settled.delete(id);
    for (const callback of callbacks) callback();
  }
}

function grown(array: Float64Array<ArrayBuffer>, length: number): Float64Array<ArrayBuffer> {
  const result = new Float64Array(length);
  result.set(array);
  return result;
}

/** Key in bucket `lease`: the id, 8 bytes, big-endian. */
export function leaseKey(id: bigint): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, BigInt.asIntN(64, id));
  return key;
}

function decodeRecord(key: Uint8Array, value: Uint8Array): leasepb.Lease {
  const corrupt = (what: string) =>
    new CorruptionError(`lease record ${what}`, { file: "bucket lease", offset: -1 });
  if (key.length !== 8) throw corrupt(`with a key of ${key.length} bytes`);
  const id = new DataView(key.buffer, key.byteOffset, 8).getBigInt64(0);
  try {
    const lease = leasepb.decodeLease(value);
    if (BigInt.asIntN(64, lease.ID) !== id) throw corrupt(`of ${lease.ID} under the key of ${id}`);
    return lease;
  } catch (error) {
    if (error instanceof DecodeError) throw corrupt(`of ${id}: ${error.message}`);
    throw error;
  }
}
