/**
 * Collects concurrent lease renewals into batches, so that they share one round trip.
 *
 * Under packet loss, a TCP connection can stall for seconds while others work. Forwarded renewals
 * without a result are therefore sent again in an additional batch, and the first result is used.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { MAX_RENEWAL_BATCH } from "@kvorum/peer";

/** With this many forwarded batches in flight, further renewals wait. Each occupies a connection. */
const MAX_FORWARDED_BATCHES = 4;
/** The interval between additional batches. */
const HEDGE_INTERVAL_MS = 500;

export interface RenewalBatcherOptions {
  /** Renews the leases. Resolves with one result for each ID, in the same order. */
  readonly send: (ids: readonly bigint[], isWanted: () => boolean) => Promise<readonly number[]>;
  /** Whether batches go to another member. */
  readonly isForwarded: () => boolean;
  readonly timers: Timers;
}

interface Renewal {
  readonly id: bigint;
  readonly isWanted: () => boolean;
  readonly resolve: (result: number) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly renewals: readonly Renewal[];
}

export class RenewalBatcher {
  readonly #options: RenewalBatcherOptions;
  readonly #waiting: Renewal[] = [];
  /** The batches that were sent and have no result yet, oldest first. */
  readonly #unsettled = new Set<Batch>();
  #hedgeTimer: TimerHandle | null = null;
  #isStopped = false;

  constructor(options: RenewalBatcherOptions) {
    this.#options = options;
  }

  /** Adds a renewal to the next batch. It never joins a batch that has already been sent. */
  add(id: bigint, isWanted: () => boolean): Promise<number> {
    return new Promise((resolve, reject) => {
      // The microtask runs after all requests in the current socket chunk have been parsed.
      if (this.#waiting.length === 0) void Promise.resolve().then(() => this.#flush());
      this.#waiting.push({ id, isWanted, resolve, reject });
    });
  }

  /** Stops sending additional batches. */
  stop(): void {
    this.#isStopped = true;
    this.#hedgeTimer?.cancel();
  }

  #flush(): void {
    const { isForwarded, timers } = this.#options;
    const limit = isForwarded() ? MAX_FORWARDED_BATCHES : Infinity;
    while (this.#waiting.length > 0 && this.#unsettled.size < limit) {
      void this.#send([this.#nextBatch(MAX_RENEWAL_BATCH)]);
    }
    const [oldest] = this.#unsettled;
    if (oldest === undefined) {
      this.#hedgeTimer?.cancel();
      this.#hedgeTimer = null;
    } else if (isForwarded() && !this.#isStopped) {
      this.#hedgeTimer ??= timers.after(HEDGE_INTERVAL_MS, () => {
        this.#hedgeTimer = null;
        if (this.#unsettled.has(oldest)) this.#hedge();
        this.#flush();
      });
    }
  }

  /** Sends as many of the oldest renewals as fit in one request. */
  #hedge(): void {
    let capacity = MAX_RENEWAL_BATCH;
    const batches = [...this.#unsettled].filter(
      ({ renewals }) => (capacity -= renewals.length) >= 0,
    );
    if (capacity > 0 && this.#waiting.length > 0) batches.push(this.#nextBatch(capacity));
    void this.#send(batches);
  }

  #nextBatch(maxCount: number): Batch {
    const batch = { renewals: this.#waiting.splice(0, maxCount) };
    this.#unsettled.add(batch);
    return batch;
  }

  async #send(batches: readonly Batch[]): Promise<void> {
    const renewals = batches.flatMap((batch) => batch.renewals);
    const isWanted = (): boolean =>
      batches.some(
        (batch) => this.#unsettled.has(batch) && batch.renewals.some((one) => one.isWanted()),
      );
    try {
      const results = await this.#options.send(
        renewals.map(({ id }) => id),
        isWanted,
      );
      for (const [index, { resolve }] of renewals.entries()) resolve(results[index]!);
    } catch (error) {
      for (const { reject } of renewals) reject(error);
    }
    for (const batch of batches) this.#unsettled.delete(batch);
    this.#flush();
  }
}
