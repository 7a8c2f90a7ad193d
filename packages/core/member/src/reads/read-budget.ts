/**
 * The memory budget that all large reads share. A read waits if the budget has too little free
 * memory for it. The next read to start belongs to the client with the fewest running reads, so a
 * greedy client delays only itself. `CallerQueue` decides among the reads of such clients.
 */

import { assert, CallerQueue, type Clock, type QueuedWork, type QueueStatus } from "@kvorum/base";
import { OVERLOAD_READ_MS, OVERLOAD_READS } from "./limits.ts";

/** Optional memory is granted only while less than this share of the budget is in use. */
const OPTIONAL_SHARE = 3 / 4;

export interface ReadTicket {
  /** Reserves optional memory. Returns false if other reads may need that memory. */
  tryTake(bytes: number): boolean;
  /** Accounts for memory that is already allocated. */
  take(bytes: number): void;
  /** Releases memory that was reserved with `tryTake` or `take`. */
  give(bytes: number): void;
  /** Records that the read has started to send, so that it no longer counts toward `maxReading`. */
  hasRead(): void;
  /**
   * Releases all memory of the read, or removes the read from the queue. Must be called only once.
   * @param isCanceled - whether the client canceled the read or timed out.
   */
  leave(isCanceled?: boolean): void;
}

interface Evictable extends Pick<QueuedWork, "mayHaveLeft"> {
  /** Fails the read after it has been evicted from a full queue. */
  reject?(): void;
}

interface Waiter extends QueuedWork, Evictable {
  hasStarted: boolean;
  readonly client: object;
  readonly bytes: number;
  readonly start: () => void;
}

export class ReadBudget {
  usedBytes = 0;
  /** Whether the next read in the queue is waiting for memory. */
  isShort = false;
  readonly limitBytes: number;
  readonly #maxWaiting: number;
  readonly #maxReading: number;
  #readingCount = 0;
  readonly #waiting: CallerQueue<Waiter>;
  readonly #running = new Map<object, number>();
  /** The start times of the running reads that count toward OVERLOAD_READS, oldest first. */
  readonly #recent = new Map<Waiter, number>();
  readonly #clock: Pick<Clock, "monotonicMs">;

  /**
   * @param options.maxReading - the maximum number of running reads that have not yet called
   *   `hasRead`.
   */
  constructor(options: {
    clock: Pick<Clock, "monotonicMs">;
    limitBytes: number;
    maxWaiting: number;
    maxReading?: number;
  }) {
    this.#clock = options.clock;
    this.#waiting = new CallerQueue(options.clock);
    this.#maxReading = options.maxReading ?? Number.POSITIVE_INFINITY;
    this.limitBytes = options.limitBytes;
    this.#maxWaiting = options.maxWaiting;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  get queue(): QueueStatus {
    return this.#waiting;
  }

  /**
   * Calls `start` when `bytes` are available, possibly before returning. A read larger than the whole
   * budget runs alone. Returns null if the queue is full.
   * @param client - an object that all reads of one client share.
   */
  enter(
    client: object,
    bytes: number,
    start: () => void,
    caller: Evictable = {},
  ): ReadTicket | null {
    if (this.#waiting.length >= this.#maxWaiting) {
      const evicted = this.#waiting.evict();
      if (evicted === null) return null;
      evicted.reject?.();
    }
    let extraBytes = 0;
    let isReading = true;
    let hasLeft = false;
    const stopReading = (): void => {
      if (isReading) this.#readingCount--;
      isReading = false;
      // The gateway may convert a whole response before a write reveals that its client has left.
      if (hasLeft || waiter.mayHaveLeft?.() !== true) this.#recent.delete(waiter);
    };
    const take = (more: number): void => {
      assert(!this.#waiting.has(waiter), "a read took memory before it was admitted");
      assert(extraBytes + more >= 0, "a read returned more memory than it took");
      extraBytes += more;
      this.usedBytes += more;
    };
    const waiter: Waiter = { client, bytes, start, hasStarted: false, ...caller };
    this.#waiting.push(waiter);
    this.admit();
    return {
      tryTake: (more) => {
        if (this.isShort || this.usedBytes + more > this.limitBytes * OPTIONAL_SHARE) return false;
        take(more);
        return true;
      },
      take,
      give: (less) => {
        take(-less);
        this.admit();
      },
      hasRead: () => {
        assert(!this.#waiting.has(waiter), "a read started to send before it was admitted");
        stopReading();
        this.admit();
      },
      leave: (isCanceled = false) => {
        assert(!hasLeft, "a read left the budget twice");
        hasLeft = true;
        if (!waiter.hasStarted) this.#waiting.abandon(waiter);
        else {
          if (isCanceled) this.#waiting.abandonStarted();
          stopReading();
          const running = this.#running.get(client)! - 1;
          if (running === 0) this.#running.delete(client);
          else this.#running.set(client, running);
          this.usedBytes -= bytes + extraBytes;
        }
        this.admit();
      },
    };
  }

  readonly #runningCount = ({ client }: Waiter): number => this.#running.get(client) ?? 0;

  #isThrottled(): boolean {
    // A backlog of demoted reads would otherwise fill all slots, and slow down every other read.
    if (!this.#waiting.areCallersLeaving && !this.#waiting.hasDemoted) return false;
    const nowMs = this.#clock.monotonicMs();
    for (const [waiter, startMs] of this.#recent) {
      if (nowMs - startMs < OVERLOAD_READ_MS) break;
      this.#recent.delete(waiter);
    }
    return this.#recent.size >= OVERLOAD_READS;
  }

  /** Starts the waiting reads that fit. Must be called periodically, because limits expire. */
  admit(): void {
    this.isShort = false;
    while (this.#readingCount < this.#maxReading) {
      const next = this.#waiting.peek(this.#runningCount);
      if (next === null) return;
      this.isShort = this.usedBytes > 0 && this.usedBytes + next.bytes > this.limitBytes;
      if (this.isShort || this.#isThrottled()) return;
      this.#recent.set(next, this.#clock.monotonicMs());
      this.#waiting.start(next);
      next.hasStarted = true;
      this.#readingCount++;
      this.usedBytes += next.bytes;
      this.#running.set(next.client, this.#runningCount(next) + 1);
      next.start();
    }
  }
}
