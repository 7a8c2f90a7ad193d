/**
 * Measures apply latency for etcd's per-operation histogram. The clock is read twice per batch
 * rather than per entry, and each entry is recorded with the batch's mean.
 */

import { formatDuration } from "@kvorum/base";
import { operationNames } from "@kvorum/store";
import type { Histogram, Logger } from "@kvorum/telemetry";
import type { MemberMetrics } from "../common/member-metrics.ts";

interface Tally {
  readonly histogram: Histogram;
  count: number;
}

export class ApplyTiming {
  readonly #metrics: MemberMetrics;
  readonly #slowMs: number;
  readonly #logger: Logger;
  #lastField = 0;
  /** Keyed by operation and success; created lazily. */
  readonly #tallies = new Map<number, Tally>();
  #entriesCount = 0;
  /** Time spent in slices that did not finish an entry. */
  #unfinishedMs = 0;

  constructor(metrics: MemberMetrics, options: { slowMs: number; logger: Logger }) {
    this.#metrics = metrics;
    this.#slowMs = options.slowMs;
    this.#logger = options.logger;
  }

  /** @param field - the request type that the entry carried. */
  count(field: number, isSuccess: boolean): void {
    const key = field * 2 + (isSuccess ? 1 : 0);
    let tally = this.#tallies.get(key);
    if (tally === undefined) {
      const operation = operationNames[field] ?? "unknown";
      const histogram = this.#metrics.applyDuration.child("v3", operation, String(isSuccess));
      tally = { histogram, count: 0 };
      this.#tallies.set(key, tally);
    }
    this.#lastField = field;
    tally.count++;
    this.#entriesCount++;
  }

  /**
   * Records the duration for the entries counted since the last call. If no entries were counted,
   * the duration is carried over to the next call.
   */
  finish(durationMs: number): void {
    this.#unfinishedMs += durationMs;
    if (this.#entriesCount === 0) return;
    const meanMs = this.#unfinishedMs / this.#entriesCount;
    this.#unfinishedMs = 0;
    if (meanMs > this.#slowMs) this.#warn(meanMs);
    this.#entriesCount = 0;
    for (const tally of this.#tallies.values()) {
      if (tally.count === 0) continue;
      tally.histogram.observeMany(meanMs / 1000, tally.count);
      tally.count = 0;
    }
  }

  #warn(meanMs: number): void {
    this.#metrics.slowApplies.add(this.#entriesCount);
    this.#logger.warn("apply request took too long", {
      took: goDuration(meanMs),
      "expected-duration": goDuration(this.#slowMs),
      entries: this.#entriesCount,
      "last-request": operationNames[this.#lastField] ?? "unknown",
    });
  }
}

export function goDuration(durationMs: number): string {
  return formatDuration(BigInt(Math.round(durationMs * 1e6)));
}
