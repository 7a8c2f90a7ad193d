/**
 * Queues TLS handshakes, or the first requests of plaintext connections, and starts them as the
 * scheduler's budget allows. The queue needs no size limit, because the number of connections is
 * already limited. See docs/spec/reliability.md, section 8.
 */

import { nextTick } from "node:process";
import { CallerQueue, type EventLoop, type QueuedWork, Scheduler } from "@kvorum/base";

export interface ConnectionStart extends QueuedWork {
  start(): void;
}

export interface ConnectionStartsOptions {
  /**
   * The minimum time that starting a connection deducts from the scheduler's budget. This time also
   * covers the I/O that follows.
   */
  readonly minCostMs: number;
  /** The number of waiting connections that are started without yielding. Defaults to 1. */
  readonly batchSize?: number;
  /** Whether connections start in arrival order even while the queue is overloaded. */
  readonly keepsOrder: boolean;
}

export class ConnectionStarts {
  readonly queue: CallerQueue<ConnectionStart>;
  readonly #loop: EventLoop;
  readonly #scheduler: Scheduler;
  readonly #options: ConnectionStartsOptions;
  /** The measured cost of one connection in the last batch. */
  #costMs = 0;

  constructor(loop: EventLoop, options: ConnectionStartsOptions) {
    this.queue = new CallerQueue(loop.clock, options);
    this.#loop = loop;
    this.#scheduler = Scheduler.of(loop);
    this.#options = options;
  }

  /** Starts the connection synchronously or in a later event-loop iteration, unless it is dropped. */
  run(connection: ConnectionStart): void {
    this.queue.push(connection);
    this.#scheduler.run("connections", this.#startBatch);
  }

  readonly #startBatch = (): boolean => {
    const { clock } = this.#loop;
    const { minCostMs, batchSize = 1 } = this.#options;
    let count = 0;
    let tickStartMs = 0;
    // Node.js processes the buffered bytes in a later tick, which the scheduler cannot measure.
    // Ticks run in order, so the two callbacks below run just before and just after that work.
    // The measured time is used as the cost estimate for later connections.
    nextTick(() => {
      tickStartMs = clock.monotonicMs();
    });
    for (; count < batchSize; count++) {
      const connection = this.queue.take();
      if (connection === null) break;
      connection.start();
    }
    nextTick(() => {
      if (count > 0) this.#costMs = (clock.monotonicMs() - tickStartMs) / count;
    });
    this.#scheduler.charge(count * Math.max(minCostMs, this.#costMs));
    return this.queue.length > 0;
  };
}
