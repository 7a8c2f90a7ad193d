/**
 * Records server-side request latency, including the time for consensus, in etcd's per-request-type
 * histogram. The histogram for each label set is cached by the request's field number.
 */

import { operationNames } from "@kvorum/store";
import type { Histogram, LoopHolds } from "@kvorum/telemetry";
import type { ServerMetrics } from "./families.ts";

/** A prime, so that the samples rotate among the watchers of a key. */
const WATCH_SAMPLE_INTERVAL = 13;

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
  readonly #txns: Histogram;
  readonly #failedTxns: Histogram;
  #watchBatchesCount = 0;

  constructor(metrics: ServerMetrics, holds: LoopHolds) {
    this.#metrics = metrics;
    this.#holds = holds;
    const reads = (type: string, success: boolean): RangeHistograms => ({
      store: metrics.rangeDuration.child(String(success)),
      request: metrics.requestDuration.child(type, String(success)),
    });
    this.#ranges = reads("Range", true);
    this.#failedRanges = reads("Range", false);
    this.#txns = reads("ReadonlyTxn", true).request;
    this.#failedTxns = reads("ReadonlyTxn", false).request;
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

  /** Records a range that failed before it reached the store. */
  rangeWithoutIndex(requestMs: number): void {
    this.#failedRanges.request.observe(requestMs / 1000);
  }

  readOnlyTxn(isSuccess: boolean, requestMs: number): void {
    (isSuccess ? this.#txns : this.#failedTxns).observe(requestMs / 1000);
  }

  hash(scope: "database" | "revision", durationMs: number): void {
    const { hashDuration, hashRevDuration } = this.#metrics;
    (scope === "database" ? hashDuration : hashRevDuration).observe(durationMs / 1000);
  }

  /** Whether to time this batch. Timing each one would add a tenth to the cost of a fan-out. */
  samplesWatchEvents(): boolean {
    return this.#watchBatchesCount++ % WATCH_SAMPLE_INTERVAL === 0;
  }

  watchEvents(eventsCount: number, durationMs: number): void {
    this.#metrics.watchSendStreamDuration.observeMany(durationMs / 1000, WATCH_SAMPLE_INTERVAL);
    this.#metrics.watchSendPerEventDuration.observeMany(
      durationMs / 1000 / (eventsCount || 1),
      WATCH_SAMPLE_INTERVAL,
    );
  }

  watchControl(durationMs: number): void {
    this.#metrics.watchSendControlDuration.observe(durationMs / 1000);
  }

  watchProgress(durationMs: number): void {
    this.#metrics.watchSendProgressDuration.observe(durationMs / 1000);
  }

  /**
   * Records how long a range blocked the event loop. Large ranges yield and are not recorded here.
   */
  rangeHeld(durationMs: number): void {
    this.#holds.note("range", durationMs);
  }
}
