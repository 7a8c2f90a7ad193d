import { CallerQueue, type Clock, type QueuedWork } from "@kvorum/base";
import type { HttpExchange } from "@kvorum/server/extension";

/** Limits how many jobs run concurrently. Further jobs wait in the order of `CallerQueue`. */
export class Slots {
  readonly #waiting: CallerQueue<QueuedWork & { start(): void }>;
  #freeCount: number;

  constructor(count: number, clock: Pick<Clock, "monotonicMs">) {
    this.#waiting = new CallerQueue(clock);
    this.#freeCount = count;
  }

  /** Whether the next job would have to wait. */
  get isFull(): boolean {
    return this.#freeCount === 0;
  }

  /** The job runs even if its client has left, because other requests may share its result. */
  async run<Result>(
    client: Pick<HttpExchange, "mayHaveLeft">,
    job: () => Promise<Result>,
  ): Promise<Result> {
    if (this.#freeCount > 0) this.#freeCount--;
    else {
      const mayHaveLeft = () => client.mayHaveLeft;
      await new Promise<void>((start) => this.#waiting.push({ start, mayHaveLeft }));
    }
    try {
      return await job();
    } finally {
      const next = this.#waiting.take();
      if (next === null) this.#freeCount++;
      else next.start();
    }
  }
}
