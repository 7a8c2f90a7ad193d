/**
 * Records server-side request latency, including the time for consensus, in etcd's per-request-type
 * histogram. The histogram for each label set is cached by the request's field number.
 */

import { operationNames } from "@kvorum/store";
import type { Histogram, LoopHolds } from "@kvorum/telemetry";
import type { ServerMetrics } from "../metrics/families.ts";

interface RangeHistograms {
  readonly store: Histogram;
  readonly request: Histogram;
}

export class RequestTiming {
  readonly #metrics: ServerMetrics;
  readonly #holds: LoopHolds;
  /** Proposal latency histograms, keyed by the request's field number and whether it succeeded. */
  readonly #proposals = new Map<number, Histogram>();
  readonly #ranges: RangeHistograms;
  readonly #failedRanges: RangeHistograms;

  constructor(metrics: ServerMetrics, holds: LoopHolds) {
    this.#metrics = metrics;
    this.#holds = holds;
    const ranges = (success: "true" | "false"): RangeHistograms => ({
      store: metrics.rangeDuration.child(success),
      request: metrics.requestDuration.child("Range", success),
    });
    this.#ranges = ranges("true");
    this.#failedRanges = ranges("false");
  }

  /** Records the latency of a request that went through the log. */
  proposal(field: number, isSuccess: boolean, durationMs: number): void {
    const key = field * 2 + (isSuccess ? 1 : 0);
    let histogram = this.#proposals.get(key);
    if (histogram === undefined) {
      const type = operationNames[field] ?? "Unknown";
      histogram = this.#metrics.requestDuration.child(type, String(isSuccess));
      this.#proposals.set(key, histogram);
    }
    histogram.observe(durationMs / 1000);
  }

  /** Records a range's time in the store and its total time since the request arrived. */
  range(isSuccess: boolean, storeMs: number, requestMs: number): void {
    const { store, request } = isSuccess ? this.#ranges : this.#failedRanges;
    store.observe(storeMs / 1000);
    request.observe(requestMs / 1000);
  }

  /**
   * Records how long a range blocked the event loop. Large ranges yield and are not recorded here.
   */
  rangeHeld(durationMs: number): void {
    this.#holds.note("range", durationMs);
  }
}
