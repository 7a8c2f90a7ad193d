/**
 * Brings finished spans to the collector: in batches, one at a time, from a queue with a bound. A
 * collector that is away or slow costs spans and nothing else: they are counted, and the log says
 * when it begins and when it is over.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Counter, Logger } from "@kvorum/telemetry";
import {
  BATCH_INTERVAL_MS,
  BATCH_SPANS,
  LAST_EXPORT_TIMEOUT_MS,
  MAX_QUEUED_SPANS,
  MAX_RETRY_PAUSE_MS,
} from "./limits.ts";
import type { FinishedSpan } from "./tracer.ts";

/** What became of a batch that the collector answered. */
export interface Delivery {
  /** Spans that it did not take, and will not take later either. */
  readonly rejected: number;
  readonly reason: string;
}

export interface Collector {
  /** Rejects where it is worth trying again. */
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
  /** The delivery that is on its way. */
  #sending: Promise<void> | null = null;
  /** While the collector is away: how long the next attempt waits. */
  #retryPauseMs = 0;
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
    if (this.#queue.length === BATCH_SPANS && this.#retryPauseMs === 0) this.#schedule(0);
    else if (this.#timer === null) this.#schedule(BATCH_INTERVAL_MS);
  }

  /** Sends what there is, once and in a short time; drops the rest. */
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
        const isFull = this.#queue.length >= BATCH_SPANS;
        this.#schedule(this.#retryPauseMs || (isFull ? 0 : BATCH_INTERVAL_MS));
      });
    });
  }

  async #sendAll(): Promise<void> {
    await this.#sending;
    while (this.#queue.length > 0 && this.#retryPauseMs === 0) await this.#send();
  }

  /** One batch; it goes back into the queue where the collector did not answer. */
  async #send(): Promise<void> {
    const { collector, dropped, logger } = this.#options;
    const batch = this.#queue.splice(0, BATCH_SPANS);
    try {
      const { rejected, reason } = await collector.deliver(batch);
      if (this.#retryPauseMs > 0) logger.info("the trace collector is back");
      this.#retryPauseMs = 0;
      if (rejected === 0) return;
      dropped.add(rejected);
      logger.warn("the trace collector refused spans", { count: rejected, error: reason });
    } catch (error) {
      if (this.#retryPauseMs === 0) {
        logger.warn("failed to export traces; trying again", { error: String(error) });
      }
      this.#retryPauseMs = Math.min(
        Math.max(2 * this.#retryPauseMs, BATCH_INTERVAL_MS),
        MAX_RETRY_PAUSE_MS,
      );
      if (this.#queue.length + batch.length <= MAX_QUEUED_SPANS) this.#queue.unshift(...batch);
      else dropped.add(batch.length);
    }
  }
}
