/**
 * Automatic compaction, run by the leader. Configured by the server flags `--auto-compaction-mode`
 * and `--auto-compaction-retention`.
 *
 * "periodic" retains a time window of history. The compaction interval equals the window, capped at
 * one hour. The revision is sampled ten times per interval. Once per interval, the store is
 * compacted at the sample that is one window old. Every member takes samples, so that a new leader
 * can continue immediately. A lagging member samples a lower revision, which only retains more
 * history. A failed compaction is retried at the next sample.
 *
 * "revision" retains a fixed number of revisions and checks every five minutes.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { AutoCompactionPolicy } from "../common/member-options.ts";

const HOUR_MS = 3_600_000;
const REVISION_CHECK_MS = 300_000;
const SAMPLES_PER_INTERVAL = 10;

export interface AutoCompactionOptions {
  readonly policy: AutoCompactionPolicy;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly isLeader: () => boolean;
  /** The local store's current revision. */
  readonly revision: () => number;
  readonly compactRevision: () => number;
  /**
   * Proposes a compaction without waiting for the result. The next periodic check detects whether
   * it succeeded.
   */
  readonly compact: (revision: number) => void;
}

export class AutoCompaction {
  readonly #options: AutoCompactionOptions;
  #timer: TimerHandle | null = null;
  /** Revision samples, oldest first. `atMs` is a monotonic clock time. */
  #samples: { readonly atMs: number; readonly revision: number }[] = [];
  #nextCompactionMs: number;
  #requestedRevision = 0;

  constructor(options: AutoCompactionOptions) {
    this.#options = options;
    const { policy, clock } = options;
    this.#nextCompactionMs =
      clock.monotonicMs() + (policy.mode === "periodic" ? policy.windowMs : 0);
  }

  /** The number of revision samples in memory. */
  get samplesCount(): number {
    return this.#samples.length;
  }

  start(): void {
    const { policy, timers } = this.#options;
    const delayMs =
      policy.mode === "revision"
        ? REVISION_CHECK_MS
        : Math.min(policy.windowMs, HOUR_MS) / SAMPLES_PER_INTERVAL;
    this.#timer = timers.after(delayMs, () => {
      this.start();
      this.#round();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #round(): void {
    const { policy, clock, isLeader, revision, compactRevision } = this.#options;
    if (policy.mode === "revision") {
      if (isLeader()) this.#compactAt(revision() - policy.keepRevisions);
      return;
    }
    const nowMs = clock.monotonicMs();
    this.#samples.push({ atMs: nowMs, revision: revision() });
    const target = this.#samples.findLast(({ atMs }) => atMs <= nowMs - policy.windowMs);
    if (target === undefined) return;
    this.#samples = this.#samples.filter(({ atMs }) => atMs >= target.atMs);
    if (!isLeader()) return;
    const isLost = compactRevision() < this.#requestedRevision;
    if (nowMs < this.#nextCompactionMs && !isLost) return;
    this.#nextCompactionMs = nowMs + Math.min(policy.windowMs, HOUR_MS);
    this.#compactAt(target.revision);
  }

  #compactAt(revision: number): void {
    if (revision <= Math.max(0, this.#options.compactRevision())) return;
    this.#requestedRevision = revision;
    this.#options.compact(revision);
  }
}
