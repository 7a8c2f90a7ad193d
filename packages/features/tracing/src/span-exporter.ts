/**
 * Exports finished spans to the collector from a bounded queue, one batch at a time. If the
 * collector is slow or unavailable, the only effect is that spans are dropped. Dropped spans are
 * counted, and the start and end of an outage are logged.
 */

import { backoff, type TimerHandle, type Timers } from "@kvorum/base";
import type { Counter, Logger } from "@kvorum/telemetry";
import {
  BATCH_INTERVAL_MS,
  BATCH_SPANS,
  LAST_EXPORT_TIMEOUT_MS,
  MAX_QUEUED_SPANS,
  MAX_RETRY_PAUSE_MS,
} from "./limits.ts";
import type { FinishedSpan } from "./tracer.ts";

/** The result of a batch that the collector responded to. */
export interface Delivery {
  /** The number of spans that the collector rejected permanently. */
  readonly rejected: number;
  readonly reason: string;
}

export interface Collector {
  /** Exports a batch. Rejects if the failure is retryable. */
  deliver(spans: readonly FinishedSpan[]): Promise<Delivery>;
  close(): Promise<void>;
}

export interface SpanExporterOptions {
  readonly collector: Collector;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly dropped: Pick<Counter, "add">;
}

export class SpanExporter {
  readonly #options: SpanExporterOptions;
  #queue: FinishedSpan[] = [];
  #timer: TimerHandle | null = null;
  /** The export in flight. */
  #sending: Promise<void> | null = null;
  /** The number of consecutive exports that failed. */
  #failures = 0;
  #isClosed = false;

  constructor(options: SpanExporterOptions) {
    this.#options = options;
  }

  add(span: FinishedSpan): void {
    if (this.#isClosed) return;
    if (this.#queue.length >= MAX_QUEUED_SPANS) {
      this.#options.dropped.add(this.#queue.splice(0, BATCH_SPANS).length);
    }
    this.#queue.push(span);
    if (this.#queue.length === BATCH_SPANS && this.#failures === 0) this.#schedule(0);
    else if (this.#timer === null) this.#schedule(BATCH_INTERVAL_MS);
  }

  /**
   * Makes one attempt, with a short timeout, to flush the queue, then drops any remaining spans.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const { collector, dropped, timers } = this.#options;
    let timer: TimerHandle | null = null;
    const isLate = new Promise<void>((resolve) => {
      timer = timers.after(LAST_EXPORT_TIMEOUT_MS, resolve);
    });
    await Promise.race([isLate, this.#sendAll()]);
    timer!.cancel();
    dropped.add(this.#queue.length);
    this.#queue = [];
    await collector.close();
  }

  #schedule(delayMs: number): void {
    if (this.#isClosed || this.#sending !== null) return;
    this.#timer?.cancel();
    this.#timer = this.#options.timers.after(delayMs, () => {
      this.#timer = null;
      this.#sending = this.#send().finally(() => {
        this.#sending = null;
        if (this.#queue.length === 0) return;
        if (this.#failures > 0) {
          this.#schedule(backoff(this.#failures - 1, BATCH_INTERVAL_MS, MAX_RETRY_PAUSE_MS));
        } else this.#schedule(this.#queue.length >= BATCH_SPANS ? 0 : BATCH_INTERVAL_MS);
      });
    });
  }

  async #sendAll(): Promise<void> {
    await this.#sending;
    while (this.#queue.length > 0 && this.#failures === 0) await this.#send();
  }

  /** Sends one batch, and requeues it if the collector did not respond. */
  async #send(): Promise<void> {
    const { collector, dropped, logger } = this.#options;
    const batch = this.#queue.splice(0, BATCH_SPANS);
    try {
      const { rejected, reason } = await collector.deliver(batch);
      if (this.#failures > 0) logger.info("the trace collector is back");
      this.#failures = 0;
      if (rejected === 0) return;
      dropped.add(rejected);
      logger.warn("the trace collector refused spans", { count: rejected, error: reason });
    } catch (error) {
      if (this.#failures === 0) {
        logger.warn("failed to export traces; trying again", { error: String(error) });
      }
      this.#failures++;
      if (this.#queue.length + batch.length <= MAX_QUEUED_SPANS) this.#queue.unshift(...batch);
      else dropped.add(batch.length);
    }
  }
}
