/**
 * Queues TLS handshakes, or the first requests of plaintext connections, and starts them as the
 * scheduler's budget allows. The queue needs no size limit, because the number of connections is
 * already limited. See docs/spec/reliability.md, section 8.
 */

import { nextTick } from "node:process";
import { CallerQueue, type EventLoop, type QueuedWork, Scheduler } from "@kvorum/base";

/**
 * Limits of a batch while a queue that can be reordered is overloaded. Connections that start
 * together share the work that follows, such as a forwarded lease renewal and a pass over the watch
 * history. On a member with little CPU time, that halves the cost of a connection.
 */
const OVERLOAD_BATCH_SIZE = 16;
const OVERLOAD_BATCH_MS = 50;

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
  /** While this returns true, no connection starts. Call `resume` afterwards. */
  isBlocked = (): boolean => false;
  readonly #loop: EventLoop;
  readonly #scheduler: Scheduler;
  readonly #options: ConnectionStartsOptions;
  /** The measured cost of one connection in the last batch. */
  #costMs = 0;
  #lastCount = 1;

  constructor(loop: EventLoop, options: ConnectionStartsOptions) {
    this.queue = new CallerQueue(loop.clock, options);
    this.#loop = loop;
    this.#scheduler = Scheduler.of(loop);
    this.#options = options;
  }

  /** Starts the connection synchronously or in a later event-loop iteration, unless it is dropped. */
  run(connection: ConnectionStart): void {
    this.queue.push(connection);
    this.resume();
  }

  resume(): void {
    if (this.queue.length === 0 || this.isBlocked()) return;
    this.#scheduler.run("connections", this.#startBatch);
  }

  #nextBatchSize(): number {
    const { batchSize = 1, keepsOrder } = this.#options;
    // Batches lengthen each event-loop iteration, which callers that are timing out cannot afford.
    if (keepsOrder || !this.queue.isOverloaded || this.queue.areCallersLeaving) return batchSize;
    // Batches grow gradually, because the cost of a few connections is an unreliable estimate.
    const affordable = Math.floor(OVERLOAD_BATCH_MS / this.#costMs);
    return Math.max(batchSize, Math.min(OVERLOAD_BATCH_SIZE, 2 * this.#lastCount, affordable));
  }

  readonly #startBatch = (): boolean => {
    const { clock } = this.#loop;
    const { minCostMs } = this.#options;
    const batchSize = this.#nextBatchSize();
    let count = 0;
    let tickStartMs = 0;
    // Node.js processes the buffered bytes in a later tick, which the scheduler cannot measure.
    // Ticks run in order, so the two callbacks below run just before and just after that work.
    // The measured time is used as the cost estimate for later connections.
    nextTick(() => {
      tickStartMs = clock.monotonicMs();
    });
    for (; count < batchSize && !this.isBlocked(); count++) {
      const connection = this.queue.take();
      if (connection === null) break;
      connection.start();
    }
    nextTick(() => {
      if (count > 0) this.#costMs = (clock.monotonicMs() - tickStartMs) / count;
    });
    this.#lastCount = count;
    this.#scheduler.charge(count * Math.max(minCostMs, this.#costMs));
    return this.queue.length > 0 && !this.isBlocked();
  };
}
