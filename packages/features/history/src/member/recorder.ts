/**
 * Samples the member's revision into the time table. A revision was committed before the sample that
 * first sees it, and after the last time at which the cluster is known not to have committed it. If
 * the member has no such evidence, the bound of the previous revision still holds.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { PossibleRevisions, RevisionTimes, TimeInterval } from "@kvorum/feature-kit";
import type { ReplicaView } from "@kvorum/server/extension";
import type { TableFiles } from "./table-files.ts";
import { TimeTable } from "./time-table.ts";
import { WallClock } from "./wall-clock.ts";

const SAMPLE_INTERVAL_MS = 1000;
const SAVE_INTERVAL_MS = 60_000;

export interface RecorderOptions {
  readonly replica: Pick<ReplicaView, "revision" | "applied" | "committedAfterMs" | "logSynced">;
  readonly files: TableFiles;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly reportFailure: (source: string, error: unknown) => void;
}

export class Recorder implements RevisionTimes {
  readonly #options: RecorderOptions;
  readonly #table: TimeTable;
  readonly #wallClock: WallClock;
  readonly #startedMs: number;
  /** The lower bound, on the wall clock, that the table of the previous run provides. */
  readonly #inheritedMs: number;
  /** The lower bound of the newest row, on the monotonic clock. */
  #boundMs = -Infinity;
  /** The applied index at the last sample. The table covers every revision up to it. */
  #index = 0;
  #savedRevision: number;
  #nextSaveMs = -Infinity;
  #saving: Promise<void> | null = null;
  #timer: TimerHandle | undefined;

  /** Call when the member serves clients, and therefore has applied its whole log. */
  constructor(options: RecorderOptions) {
    const { replica, files, clock } = options;
    const saved = files.load({ index: replica.applied.index, revision: replica.revision });
    this.#options = options;
    this.#table = new TimeTable(saved?.cells);
    this.#savedRevision = this.#table.revision;
    this.#wallClock = new WallClock(clock);
    this.#startedMs = clock.monotonicMs();
    // If the clock was set back while the member was down, the table is no bound for later revisions.
    const last = this.#table.timeOf(this.#table.revision);
    this.#inheritedMs = last && last.latestMs <= clock.wallMs() ? last.earliestMs : -Infinity;
    // A sole voter notes here that it is up to date, which dates the writes before its first tick.
    replica.committedAfterMs(0);
    this.#tick();
  }

  timeOf(revision: number): TimeInterval | null {
    if (revision <= this.#table.revision) return this.#table.timeOf(revision);
    return revision <= this.#options.replica.revision ? this.#unsampled().interval : null;
  }

  revisionsAt(timeMs: number): PossibleRevisions {
    const sampled = this.#table.revisionsAt(timeMs);
    const { revision } = this.#options.replica;
    if (revision === this.#table.revision) return sampled;
    const { earliestMs, latestMs } = this.#unsampled().interval;
    if (latestMs <= timeMs) return { oldest: revision, newest: revision };
    return earliestMs <= timeMs ? { ...sampled, newest: revision } : sampled;
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    await this.#saving;
    this.#sample();
    await this.#save();
    this.#options.files.close();
  }

  readonly #tick = (): void => {
    const { clock, timers } = this.#options;
    this.#sample();
    if (this.#saving === null && clock.monotonicMs() >= this.#nextSaveMs) void this.#save();
    this.#timer = timers.after(SAMPLE_INTERVAL_MS, this.#tick);
  };

  #sample(): void {
    const { revision, applied } = this.#options.replica;
    if (revision > this.#table.revision) {
      const { boundMs, interval } = this.#unsampled();
      this.#table.append(revision, interval);
      this.#boundMs = boundMs;
    } else {
      this.#wallClock.check();
    }
    this.#index = applied.index;
  }

  /** Bounds the revisions that were applied since the last sample. */
  #unsampled(): { boundMs: number; interval: TimeInterval } {
    const boundMs = Math.max(this.#boundMs, this.#options.replica.committedAfterMs(this.#index));
    if (boundMs > -Infinity) return { boundMs, interval: this.#wallClock.shownSince(boundMs) };
    const { earliestMs, latestMs } = this.#wallClock.shownSince(this.#startedMs);
    return { boundMs, interval: { earliestMs: Math.min(earliestMs, this.#inheritedMs), latestMs } };
  }

  #save(): Promise<void> | null {
    const { clock, files, replica, reportFailure } = this.#options;
    const { revision, cells } = this.#table;
    if (revision === this.#savedRevision) return null;
    this.#nextSaveMs = clock.monotonicMs() + SAVE_INTERVAL_MS;
    // After a crash, a table that is ahead of the log would be discarded.
    const table = { index: this.#index, cells: cells.slice() };
    this.#saving = replica
      .logSynced()
      .then((isSynced) => isSynced && files.save(table))
      .then((isSaved) => {
        if (isSaved) this.#savedRevision = revision;
      })
      .catch((error: unknown) => reportFailure("save", error))
      .finally(() => {
        this.#saving = null;
      });
    return this.#saving;
  }
}
