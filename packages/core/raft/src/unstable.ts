/**
 * The part of the log not yet known to be in storage: an optional snapshot, then entries starting
 * at `offset`. Entries below `offsetInProgress` have already been handed to the driver.
 * docs/spec/raft.md 9.1 to 9.5.
 *
 * `offset` may be at or below the last index in storage, in which case unstable entries shadow the
 * stored ones and will overwrite them. The snapshot's index, if there is one, is below `offset`.
 */

import { assert } from "@kvorum/base";
import { isConfChangeEntry } from "./confchange/conf-change.ts";
import type { RaftLogger } from "./logging.ts";
import { type Entry, type Snapshot, snapshotIndex, snapshotTerm } from "./messages.ts";

/** See `RaftConfig.maxEarlyEntries`. */
export interface EarlyLimits {
  readonly maxEarlyEntries: number;
  readonly maxEarlyBytes: number;
}

export class Unstable {
  snapshot: Snapshot | null = null;
  snapshotInProgress = false;
  /** Entry i has index offset + i. */
  entries: Entry[] = [];
  offset: number;
  offsetInProgress: number;
  /** The number and payload size of the first entries, which may be applied before they are stable. */
  earlyCount = 0;
  earlyBytes = 0;
  readonly #logger: RaftLogger;

  constructor(offset: number, logger: RaftLogger) {
    this.offset = offset;
    this.offsetInProgress = offset;
    this.#logger = logger;
  }

  /** The last index held here, or -1 if there is neither an entry nor a snapshot. */
  lastIndex(): number {
    if (this.entries.length > 0) return this.offset + this.entries.length - 1;
    return this.snapshot === null ? -1 : snapshotIndex(this.snapshot);
  }

  /** The term at an index, or -1 if the index is not held here. */
  term(index: number): number {
    if (index < this.offset) {
      const snapshot = this.snapshot;
      return snapshot !== null && snapshotIndex(snapshot) === index ? snapshotTerm(snapshot) : -1;
    }
    const entry = this.entries[index - this.offset];
    return entry === undefined ? -1 : entry.Term;
  }

  /** Returns the entries not yet included in a Ready, in a new array that the caller owns. */
  nextEntries(): Entry[] {
    return this.entries.slice(this.offsetInProgress - this.offset);
  }

  hasNextEntries(): boolean {
    return this.offsetInProgress - this.offset < this.entries.length;
  }

  nextSnapshot(): Snapshot | null {
    return this.snapshotInProgress ? null : this.snapshot;
  }

  /**
   * Admits committed entries for applying, within the limits, and returns the last index that may be
   * applied. A conf change is not admitted, because the member would act on a configuration that it
   * could lose in a crash.
   */
  admitEarly(committed: number, limits: EarlyLimits): number {
    const maxCount = Math.min(committed + 1 - this.offset, limits.maxEarlyEntries);
    while (this.earlyCount < maxCount && this.earlyBytes < limits.maxEarlyBytes) {
      const entry = this.entries[this.earlyCount]!;
      if (isConfChangeEntry(entry)) break;
      this.earlyCount++;
      this.earlyBytes += entry.Data?.length ?? 0;
    }
    return Math.min(committed, this.offset - 1 + this.earlyCount);
  }

  /** Marks all current entries and the snapshot as handed to the driver. */
  acceptInProgress(): void {
    this.offsetInProgress = this.offset + this.entries.length;
    if (this.snapshot !== null) this.snapshotInProgress = true;
  }

  /** Marks the entries up to `at` as stable, unless the entry at `at` has since been replaced. */
  stableTo(at: { readonly term: number; readonly index: number }): void {
    const { term, index } = at;
    const known = this.term(index);
    if (known === -1) {
      this.#logger.info(`entry at index ${index} missing from unstable log; ignoring`);
      return;
    }
    if (index < this.offset) {
      this.#logger.info(`entry at index ${index} matched unstable snapshot; ignoring`);
      return;
    }
    if (known !== term) {
      this.#logger.info(
        `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${known}) ` +
          "in unstable log; ignoring",
      );
      return;
    }
    const count = index + 1 - this.offset;
    const earlyCount = Math.min(count, this.earlyCount);
    for (let i = 0; i < earlyCount; i++) this.earlyBytes -= this.entries[i]!.Data?.length ?? 0;
    this.earlyCount -= earlyCount;
    this.entries = count === this.entries.length ? [] : this.entries.slice(count);
    this.offset = index + 1;
    if (this.offsetInProgress < this.offset) this.offsetInProgress = this.offset;
  }

  stableSnapshotTo(index: number): void {
    if (this.snapshot !== null && snapshotIndex(this.snapshot) === index) {
      this.snapshot = null;
      this.snapshotInProgress = false;
    }
  }

  /** Resets the unstable log to a received snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshotIndex(snapshot) + 1;
    this.offsetInProgress = this.offset;
    this.entries = [];
    this.earlyCount = this.earlyBytes = 0;
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /** Appends consecutive entries, replacing existing ones at or above their first index. */
  append(added: readonly Entry[], start = 0): void {
    const from = added[start]!.Index;
    const end = this.offset + this.entries.length;
    if (from < end) {
      // Arrays that were handed out are copies, but in-flight writes still refer to these entries.
      // Both branches continue with a new array.
      if (from <= this.offset) {
        this.#logger.info(`replace the unstable entries from index ${from}`);
        this.offset = from;
        this.offsetInProgress = from;
        this.entries = [];
      } else {
        this.#logger.info(`truncate the unstable entries before index ${from}`);
        this.entries = this.entries.slice(0, from - this.offset);
        if (this.offsetInProgress > from) this.offsetInProgress = from;
      }
    } else if (from > end) {
      assert(false, `unstable log ends at ${end}, cannot append at ${from}`);
    }
    const entries = this.entries;
    for (let i = start; i < added.length; i++) entries.push(added[i]!);
  }
}
