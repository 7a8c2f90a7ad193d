/**
 * The keys that this proxy owns, with their current state. No other proxy writes a key while its
 * ownership record exists. The state is therefore known, except while a write from this proxy's
 * clients is in flight. After the write, the new state is computed locally. If several writes
 * overlapped, the state is read from the cluster again.
 */

import type { Clock } from "@kvorum/base";
import type { mvccpb } from "@kvorum/proto";
import { contains, type Interval } from "../grpc/key-range.ts";
import {
  DECLINED_KEY_MS,
  IDLE_OWNED_KEY_MS,
  MAX_DECLINED_KEYS,
  MAX_OWNED_BYTES,
  MAX_OWNED_KEYS,
  OWNED_KEY_OVERHEAD_BYTES,
} from "../limits.ts";
import { changedKey, type KeyChange, type WrittenKeys } from "./key-changes.ts";
import type { KnownKey } from "./owned-responses.ts";
import type { Ownership } from "./ownership-records.ts";

type KeyValue = mvccpb.KeyValue;

interface OwnedKey {
  readonly ownership: Ownership;
  /** Null while the state is unknown. */
  state: KnownKey | null;
  bytes: number;
  usedMs: number;
  /** The number of writes started on this key. */
  writesCount: number;
}

/** An in-flight read of a key's state. A concurrent write marks it as outdated. */
export interface PendingRead {
  readonly name: string;
  isOutdated: boolean;
  /**
   * The revision of the last observed change to the key's ownership record. That change may have
   * happened before the read started.
   */
  recordRevision: number;
  /**
   * The record's create revision if this proxy was the owner after the change at `recordRevision`;
   * otherwise 0.
   */
  ownRecord: number;
}

export interface PendingWrite {
  readonly keys: WrittenKeys;
  readonly before: readonly {
    readonly name: string;
    readonly owned: OwnedKey;
    readonly state: KnownKey | null;
    readonly writesCount: number;
  }[];
}

export class OwnedKeys {
  readonly #clock: Clock;
  readonly #onGivenUp: (name: string, createRevision: number) => void;
  /** In approximate LRU order. */
  readonly #keys = new Map<string, OwnedKey>();
  #bytes = 0;
  /** The in-flight reads, at most one for each key. */
  readonly #reads = new Map<string, PendingRead>();
  /** In-flight writes: a count per key, and the set of ranges being written. */
  readonly #writtenNames = new Map<string, number>();
  readonly #writtenRanges = new Set<Interval>();
  /**
   * Maps each declined key to the time before which it must not be acquired. Entries are ordered by
   * that time.
   */
  readonly #declined = new Map<string, number>();

  /**
   * @param options - `onGivenUp` is called when an ownership record must be deleted from the
   *   cluster.
   */
  constructor(options: {
    readonly clock: Clock;
    readonly onGivenUp: (name: string, createRevision: number) => void;
  }) {
    this.#clock = options.clock;
    this.#onGivenUp = options.onGivenUp;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** Returns the create revision of a key's ownership record, or null if the key is not owned. */
  readonly recordOf = (name: string): number | null =>
    this.#keys.get(name)?.ownership.createRevision ?? null;

  /** Whether a read of the key is in flight, in which case this proxy may soon own the key. */
  isPending(name: string): boolean {
    return this.#reads.has(name);
  }

  /** Returns a key's state, or null if the key is not owned or its state is unknown. */
  readonly find = (name: string): KnownKey | null => {
    const owned = this.#keys.get(name);
    if (owned === undefined || owned.state === null) return null;
    const nowMs = this.#clock.monotonicMs();
    // For hot keys, maintaining an exact LRU order would cost more than serving them.
    if (nowMs - owned.usedMs >= IDLE_OWNED_KEY_MS / 10) {
      this.#keys.delete(name);
      this.#keys.set(name, owned);
      owned.usedMs = nowMs;
    }
    return owned.state;
  };

  in(range: Interval): string[] {
    return [...this.#keys.keys()].filter((name) => contains(range, name));
  }

  /**
   * Whether the key may be acquired. If the cache is full, a key is acquired only if an idle key
   * can be evicted. Evicting active keys would cost more than it saves.
   */
  mayOwn(name: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if ((this.#declined.get(name) ?? 0) > nowMs) return false;
    if (this.#keys.size < MAX_OWNED_KEYS && this.#bytes < MAX_OWNED_BYTES) return true;
    for (const { usedMs } of this.#keys.values()) return usedMs + IDLE_OWNED_KEY_MS <= nowMs;
    return true;
  }

  /**
   * Prevents this proxy from acquiring the key for a short time, because another proxy wants or
   * owns the key.
   */
  decline(name: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.#declined.delete(name);
    this.#declined.set(name, nowMs + DECLINED_KEY_MS);
    for (const [oldest, untilMs] of this.#declined) {
      if (untilMs > nowMs && this.#declined.size <= MAX_DECLINED_KEYS) return;
      this.#declined.delete(oldest);
    }
  }

  /**
   * Registers a read, which the caller must complete with `finishRead`. Returns null if the key is
   * already being read or written.
   */
  beginRead(name: string): PendingRead | null {
    if (this.#reads.has(name) || this.#writtenNames.has(name)) return null;
    for (const range of this.#writtenRanges) if (contains(range, name)) return null;
    const read = { name, isOutdated: false, recordRevision: 0, ownRecord: 0 };
    this.#reads.set(name, read);
    return read;
  }

  finishRead({ name, ownRecord }: PendingRead): void {
    this.#reads.delete(name);
    // The response that granted ownership was lost or arrived too late.
    if (ownRecord !== 0 && !this.#keys.has(name)) this.#onGivenUp(name, ownRecord);
  }

  /** Records ownership of a key after the cluster has granted it. */
  own(read: PendingRead, ownership: Ownership, kv: KeyValue | null): void {
    const usedMs = this.#clock.monotonicMs();
    this.#keys.set(read.name, { ownership, state: null, bytes: 0, usedMs, writesCount: 0 });
    if (read.recordRevision > ownership.seenRevision) this.giveUp(read.name);
    else this.learn(read, kv);
    for (const name of this.#keys.keys()) {
      if (this.#keys.size <= MAX_OWNED_KEYS && this.#bytes <= MAX_OWNED_BYTES) return;
      this.giveUp(name);
    }
  }

  /** Stores the state of an owned key after it was re-read. */
  learn(read: PendingRead, kv: KeyValue | null): void {
    const owned = this.#keys.get(read.name);
    if (owned !== undefined && !read.isOutdated) this.#settle(read.name, owned, kv);
  }

  /** Registers a write. Call it before sending the write, and call `finishWrite` afterwards. */
  beginWrite(keys: WrittenKeys): PendingWrite {
    const before: PendingWrite["before"][number][] = [];
    const begin = (name: string): void => {
      const read = this.#reads.get(name);
      if (read !== undefined) read.isOutdated = true;
      const owned = this.#keys.get(name);
      if (owned === undefined) return;
      before.push({ name, owned, state: owned.state, writesCount: ++owned.writesCount });
      owned.state = null;
    };
    for (const name of keys.names) {
      this.#writtenNames.set(name, (this.#writtenNames.get(name) ?? 0) + 1);
      begin(name);
    }
    for (const range of keys.ranges) {
      this.#writtenRanges.add(range);
      for (const name of new Set([...this.in(range), ...this.#reads.keys()])) {
        if (contains(range, name)) begin(name);
      }
    }
    return { keys, before };
  }

  /** @param done - the applied changes, possibly none; null if the outcome is unknown */
  finishWrite(
    { keys, before }: PendingWrite,
    done: { readonly changes: readonly KeyChange[]; readonly revision: number } | null,
  ): void {
    for (const name of keys.names) {
      const count = this.#writtenNames.get(name)! - 1;
      if (count === 0) this.#writtenNames.delete(name);
      else this.#writtenNames.set(name, count);
    }
    for (const range of keys.ranges) this.#writtenRanges.delete(range);
    for (const { name, owned, state, writesCount } of before) {
      if (this.#keys.get(name) !== owned) continue;
      // The outcome is unknown, so release the key. The write may still be applied, but only before
      // the ownership record is deleted.
      if (done === null) this.giveUp(name);
      // If another write overlapped this one, their order is unknown.
      else if (state !== null && owned.writesCount === writesCount) {
        this.#settle(name, owned, changedKey(name, state.kv, done.changes, done.revision));
      }
    }
  }

  /**
   * Handles a change to a key's ownership record. The change was made by this proxy, or by another
   * proxy that wants the key.
   *
   * @param ownRecord - the record's create revision if it belongs to this proxy; otherwise 0
   */
  recordChanged(name: string, revision: number, ownRecord: number): void {
    const owned = this.#keys.get(name);
    const read = this.#reads.get(name);
    if (read !== undefined) {
      read.recordRevision = revision;
      read.ownRecord = ownRecord;
    }
    if (owned !== undefined) {
      if (revision > owned.ownership.seenRevision) this.giveUp(name);
    } else if (read === undefined && ownRecord !== 0) {
      this.#onGivenUp(name, ownRecord);
    }
  }

  /** Releases a key, so that the cluster serves it from now on. */
  giveUp(name: string): void {
    const owned = this.#keys.get(name);
    if (owned === undefined) return;
    this.#keys.delete(name);
    this.#bytes -= owned.bytes;
    this.decline(name);
    this.#onGivenUp(name, owned.ownership.createRevision);
  }

  /** Drops all keys after their ownership has been lost. */
  clear(): void {
    this.#keys.clear();
    this.#bytes = 0;
  }

  #settle(name: string, owned: OwnedKey, kv: KeyValue | null): void {
    // A key with a lease may be deleted without notice when the lease expires.
    if (kv !== null && kv.lease !== 0n) {
      this.giveUp(name);
      return;
    }
    // Copy the bytes, so that the entry does not retain a whole request or response buffer.
    owned.state = { kv: kv && { ...kv, key: kv.key.slice(), value: kv.value.slice() } };
    const bytes = 2 * name.length + (kv?.value.length ?? 0) + OWNED_KEY_OVERHEAD_BYTES;
    this.#bytes += bytes - owned.bytes;
    owned.bytes = bytes;
  }
}
