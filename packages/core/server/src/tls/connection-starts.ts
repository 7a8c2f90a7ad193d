/**
 * Queues TLS handshakes, or the first requests of plaintext connections, and starts them in arrival
 * order as the scheduler's budget allows. The queue needs no size limit, because the number of
 * connections and unfinished handshakes is already limited. See docs/spec/reliability.md, section
 * 8.
 */

import { nextTick } from "node:process";
import { type EventLoop, Scheduler, WorkQueue } from "@kvorum/base";

export class ConnectionStarts {
  readonly #queue: WorkQueue<(() => void)[]>;
  readonly #batchSize: number;
  /** The newest batch, until it has been started. */
  #pending: (() => void)[] | null = null;

  /**
   * @param minCostMs - the minimum time that starting a connection deducts from the scheduler's
   *   budget. This time also covers the I/O that follows.
   * @param batchSize - the number of waiting connections that are started without yielding.
   */
  constructor(loop: EventLoop, minCostMs: number, batchSize = 1) {
    this.#batchSize = batchSize;
    const { clock } = loop;
    const scheduler = Scheduler.of(loop);
    let costMs = 0;
    let tickStartMs = 0;
    this.#queue = new WorkQueue(scheduler, "connections", (batch) => {
      if (batch === this.#pending) this.#pending = null;
      // Node.js processes the buffered bytes in a later tick, which the scheduler cannot measure.
      // Ticks run in order, so the two callbacks below run just before and just after that work.
      // The measured time is used as the cost estimate for later connections.
      nextTick(() => {
        tickStartMs = clock.monotonicMs();
      });
      for (const start of batch) start();
      nextTick(() => {
        costMs = (clock.monotonicMs() - tickStartMs) / batch.length;
      });
      scheduler.charge(batch.length * Math.max(minCostMs, costMs));
      return false;
    });
  }

  /** Calls `start` synchronously or in a later event-loop iteration. */
  run(start: () => void): void {
    if (this.#pending !== null && this.#pending.length < this.#batchSize) {
      this.#pending.push(start);
      return;
    }
    this.#pending = [start];
    this.#queue.push(this.#pending);
    this.#queue.run();
  }
}
