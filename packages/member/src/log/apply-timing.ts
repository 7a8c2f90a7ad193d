/**
 * How long entries take to apply, for etcd's histogram by operation. The clock is read twice for
 * a batch, not twice for an entry: every entry of a batch counts with the batch's mean.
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
  /** By operation and success; few, and made at first use. */
  readonly #tallies = new Map<number, Tally>();
  #entriesCount = 0;
  /** Of slices in which no entry was finished. */
  #unfinishedMs = 0;

  constructor(metrics: MemberMetrics, options: { slowMs: number; logger: Logger }) {
    this.#metrics = metrics;
    this.#slowMs = options.slowMs;
    this.#logger = options.logger;
  }

  /** @param field - which request the entry carried. */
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

  /** The batch with the entries counted since the last call took this long; with none, it goes on. */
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
