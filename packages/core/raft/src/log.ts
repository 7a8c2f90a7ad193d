/**
 * A member's Raft log: the entries in storage, the unstable entries that follow them, and the
 * committed, applying and applied indexes. docs/spec/raft.md 9.
 *
 * Invariants: applied <= applying <= committed <= lastIndex(), and the storage's dummy entry is at
 * or below committed. An attempt to replace a committed entry throws an AssertionError.
 */

import { AssertionError, assert } from "@kvorum/base";
import { type RaftLogger, snapshotPosition } from "./logging.ts";
import {
  countWithin,
  type Entry,
  entriesSizeBytes,
  entrySizeBytes,
  type Snapshot,
  snapshotIndex,
} from "./messages.ts";
import type { LogGap, Storage } from "./storage.ts";
import { type EarlyLimits, Unstable } from "./unstable.ts";

/** The leader counts on entries that this member has acknowledged but no longer has. */
export class LostEntriesError extends AssertionError {
  readonly index: number;

  constructor(index: number, lastIndex: number) {
    super(
      `tocommit(${index}) is out of range [lastIndex(${lastIndex})]: ` +
        "the log is corrupted, truncated, or lost",
    );
    this.index = index;
  }
}

const NO_ENTRIES: readonly Entry[] = [];

export class RaftLog {
  readonly storage: Storage;
  readonly unstable: Unstable;
  /** Highest index known to be stored on a quorum. */
  committed: number;
  /** Highest index handed to the application to apply. */
  applying: number;
  /** Highest index that the application has acknowledged as applied. */
  applied: number;
  readonly #maxApplyingBytes: number;
  /** Null if the driver stores the entries of each Ready before it applies any. */
  readonly #earlyLimits: EarlyLimits | null;
  readonly #logger: RaftLogger;
  /** Encoded size of the entries being applied and not yet acknowledged. */
  #applyingBytes = 0;
  #isApplyingPaused = false;

  constructor(options: {
    readonly storage: Storage;
    readonly maxApplyingBytes: number;
    readonly earlyLimits: EarlyLimits | null;
    readonly logger: RaftLogger;
  }) {
    this.storage = options.storage;
    this.#maxApplyingBytes = options.maxApplyingBytes;
    this.#earlyLimits = options.earlyLimits;
    this.#logger = options.logger;
    this.unstable = new Unstable(this.storage.lastIndex() + 1, options.logger);
    this.committed = this.storage.firstIndex() - 1;
    this.applying = this.committed;
    this.applied = this.committed;
  }

  firstIndex(): number {
    const snapshot = this.unstable.snapshot;
    return snapshot === null ? this.storage.firstIndex() : snapshotIndex(snapshot) + 1;
  }

  lastIndex(): number {
    const last = this.unstable.lastIndex();
    return last === -1 ? this.storage.lastIndex() : last;
  }

  lastTerm(): number {
    return this.#knownTerm(this.lastIndex());
  }

  term(index: number): number | LogGap {
    const unstable = this.unstable.term(index);
    if (unstable !== -1) return unstable;
    if (index + 1 < this.firstIndex()) return "compacted";
    if (index > this.lastIndex()) return "unavailable";
    return this.storage.term(index);
  }

  matchesTerm(at: { readonly index: number; readonly term: number }): boolean {
    return this.term(at.index) === at.term;
  }

  /** Whether a log that ends at `last` is at least as up to date as this log. */
  isUpToDate(last: { readonly index: number; readonly term: number }): boolean {
    const ownTerm = this.lastTerm();
    return last.term > ownTerm || (last.term === ownTerm && last.index >= this.lastIndex());
  }

  /**
   * Appends a leader's entries after `previous`, skipping those that already match. Returns the
   * last index now known to match, or -1 if `previous` does not match.
   */
  maybeAppend(
    previous: { readonly index: number; readonly term: number },
    entries: readonly Entry[],
  ): number {
    if (!this.matchesTerm(previous)) return -1;
    const start = this.#findConflict(entries);
    if (start < entries.length) {
      const index = entries[start]!.Index;
      if (index <= this.committed) {
        throw new AssertionError(
          `entry ${index} conflicts with a committed entry [committed(${this.committed})]`,
        );
      }
      this.append(entries, start);
    }
    return previous.index + entries.length;
  }

  /**
   * Appends `entries[start..]`. Existing entries at or above the index of the first appended entry
   * are replaced.
   */
  append(entries: readonly Entry[], start = 0): void {
    if (start >= entries.length) return;
    const first = entries[start]!.Index;
    if (first <= this.committed) {
      throw new AssertionError(`append at ${first} is out of range [committed(${this.committed})]`);
    }
    this.unstable.append(entries, start);
  }

  /**
   * Returns the position in `entries` of the first entry that is not in this log, or
   * `entries.length` if there is none.
   */
  #findConflict(entries: readonly Entry[]): number {
    const lastIndex = this.lastIndex();
    for (let i = 0; i < entries.length; i++) {
      const { Index: index, Term: term } = entries[i]!;
      // Common case: an entry past the last index cannot match, so skip the lookup.
      if (index > lastIndex) return i;
      const existing = this.term(index);
      if (existing === term) continue;
      this.#logger.info(
        `found conflict at index ${index} [existing term: ` +
          `${typeof existing === "number" ? existing : 0}, conflicting term: ${term}]`,
      );
      return i;
    }
    return entries.length;
  }

  /**
   * Returns the highest index at or below `from.index` whose term is at most `from.term`. This is
   * the last index at which this log may match the other member's log. If the search reaches an
   * index whose term is unknown, it returns that index with term 0.
   */
  findByTerm(from: { readonly index: number; readonly term: number }): {
    index: number;
    term: number;
  } {
    for (let index = from.index; index > 0; index--) {
      const term = this.term(index);
      if (typeof term !== "number") return { index, term: 0 };
      if (term <= from.term) return { index, term };
    }
    return { index: 0, term: 0 };
  }

  commitTo(index: number): void {
    if (index <= this.committed) return;
    if (index > this.lastIndex()) {
      throw new LostEntriesError(index, this.lastIndex());
    }
    this.committed = index;
  }

  /** Records that entries up to `index` have been applied. `bytes` is their encoded size. */
  appliedTo(index: number, bytes: number): void {
    if (index < this.applied || index > this.committed) {
      throw new AssertionError(
        `applied(${index}) is out of range [applied(${this.applied}), committed(${this.committed})]`,
      );
    }
    this.applied = index;
    if (this.applying < index) this.applying = index;
    this.#applyingBytes = Math.max(0, this.#applyingBytes - bytes);
    this.#isApplyingPaused = this.#applyingBytes >= this.#maxApplyingBytes;
  }

  /** Returns the next entries to apply, up to the byte limit. */
  nextCommitted(): readonly Entry[] {
    if (!this.hasNextCommitted()) return NO_ENTRIES;
    const entries = this.slice({
      from: this.applying + 1,
      to: this.#maxAppliable() + 1,
      maxBytes: this.#maxApplyingBytes - this.#applyingBytes,
    });
    if (typeof entries === "string") {
      throw new AssertionError(`committed entries from ${this.applying + 1} are ${entries}`);
    }
    return entries;
  }

  hasNextCommitted(): boolean {
    return (
      !this.#isApplyingPaused &&
      // A pending snapshot must be applied before any later entries.
      this.unstable.snapshot === null &&
      this.applying < this.#maxAppliable()
    );
  }

  /** Records that the entries from nextCommitted() were handed to the application. */
  acceptApplying(entries: readonly Entry[]): void {
    const index = entries[entries.length - 1]!.Index;
    if (index > this.committed) {
      throw new AssertionError(`applying(${index}) is beyond committed(${this.committed})`);
    }
    this.applying = index;
    this.#applyingBytes += entriesSizeBytes(entries);
    // A truncated batch means that the next entry exceeds the byte limit, so pause until the batch
    // is acknowledged.
    this.#isApplyingPaused =
      this.#applyingBytes >= this.#maxApplyingBytes || index < this.#maxAppliable();
  }

  stableTo(at: { readonly term: number; readonly index: number }): void {
    this.unstable.stableTo(at);
  }

  /** Resets the log to a received snapshot, which is then committed but not yet applied. */
  restore(snapshot: Snapshot): void {
    this.#logger.info(
      `log [committed=${this.committed}, applied=${this.applied}, applying=${this.applying}, ` +
        `unstable.offset=${this.unstable.offset}, ` +
        `unstable.offsetInProgress=${this.unstable.offsetInProgress}, ` +
        `len(unstable.Entries)=${this.unstable.entries.length}] starts to restore snapshot ` +
        snapshotPosition(snapshot),
    );
    this.committed = snapshotIndex(snapshot);
    this.unstable.restore(snapshot);
  }

  /** Returns the unstable snapshot if there is one, otherwise the snapshot from storage. */
  snapshot(): Snapshot | "temporarily-unavailable" {
    return this.unstable.snapshot ?? this.storage.snapshot();
  }

  /** Returns the entries from `index` to the end, limited to `maxBytes`. */
  entriesFrom(index: number, maxBytes: number): readonly Entry[] | LogGap {
    const lastIndex = this.lastIndex();
    if (index > lastIndex) return NO_ENTRIES;
    return this.slice({ from: index, to: lastIndex + 1, maxBytes });
  }

  /**
   * Returns the entries from `from` to `to` (exclusive), limited to `maxBytes`. A non-empty range
   * yields at least one entry.
   */
  slice(range: {
    readonly from: number;
    readonly to: number;
    readonly maxBytes: number;
  }): readonly Entry[] | LogGap {
    const { from, to, maxBytes } = range;
    assert(from <= to, "invalid slice of the log");
    if (from === to) return NO_ENTRIES;
    if (from < this.firstIndex()) return "compacted";
    if (to > this.lastIndex() + 1) {
      throw new AssertionError(`slice [${from},${to}) is beyond the last index`);
    }
    const { offset, entries: unstable } = this.unstable;
    if (from >= offset) return cut(unstable.slice(from - offset, to - offset), maxBytes);

    const stableEnd = Math.min(to, offset);
    const stable = this.storage.entries(from, stableEnd, maxBytes);
    if (typeof stable === "string") {
      if (stable === "compacted") return stable;
      throw new AssertionError(`entries [${from}:${stableEnd}) are unavailable from storage`);
    }
    // Skip the unstable entries if storage covered the whole range or truncated its result.
    if (to <= offset || stable.length < stableEnd - from) return stable;
    let room = maxBytes - entriesSizeBytes(stable);
    const joined = stable.slice();
    for (let i = 0; i < to - offset; i++) {
      const entry = unstable[i]!;
      room -= entrySizeBytes(entry);
      if (room < 0) break;
      joined.push(entry);
    }
    return joined;
  }

  /** Whether any unapplied entry up to `range.to` satisfies `test`. */
  hasUnapplied(
    test: (entry: Entry) => boolean,
    range: { readonly to: number; readonly pageBytes: number },
  ): boolean {
    for (let from = this.applied + 1; from <= range.to;) {
      const page = this.slice({ from, to: range.to + 1, maxBytes: range.pageBytes });
      if (typeof page === "string") {
        throw new AssertionError(`committed entries from ${from} are ${page}`);
      }
      if (page.some(test)) return true;
      from += page.length;
    }
    return false;
  }

  #maxAppliable(): number {
    const limits = this.#earlyLimits;
    return limits === null ? this.committed : this.unstable.admitEarly(this.committed, limits);
  }

  #knownTerm(index: number): number {
    const term = this.term(index);
    if (typeof term !== "number") throw new AssertionError(`term of ${index} is ${term}`);
    return term;
  }
}

function cut(entries: Entry[], maxBytes: number): readonly Entry[] {
  if (maxBytes === Number.POSITIVE_INFINITY) return entries;
  const count = countWithin(entries, maxBytes);
  if (count < entries.length) entries.length = count;
  return entries;
}
