import type { Priority, Scheduler } from "./scheduler.ts";

/**
 * A queue whose items are processed in order by a single scheduler task. Each source of work has
 * its own queue, so a long backlog in one source does not delay the other sources.
 */
export class WorkQueue<Item> {
  readonly #scheduler: Scheduler;
  readonly #priority: Priority;
  readonly #process: (item: Item) => boolean;
  /** The oldest items, in reverse order. */
  #front: Item[] = [];
  #back: Item[] = [];

  /** @param process - performs one step; returns true to be called again with the same item. */
  constructor(scheduler: Scheduler, priority: Priority, process: (item: Item) => boolean) {
    this.#scheduler = scheduler;
    this.#priority = priority;
    this.#process = process;
  }

  get size(): number {
    return this.#front.length + this.#back.length;
  }

  /** Appends an item. Call `run` or `post` to have it processed. */
  push(item: Item): void {
    this.#back.push(item);
  }

  /** Starts processing, synchronously if the budget allows. */
  readonly run = (): void => this.#scheduler.run(this.#priority, this.#step);

  /** Starts processing asynchronously. */
  post(): void {
    this.#scheduler.post(this.#priority, this.#step);
  }

  readonly #step = (): boolean => {
    if (this.#front.length === 0) {
      const empty = this.#front;
      this.#front = this.#back.reverse();
      this.#back = empty;
    }
    const item = this.#front.pop();
    try {
      if (item !== undefined && this.#process(item)) this.#front.push(item);
    } catch (error) {
      // The scheduler drops a task that throws, but the other items still have to be processed.
      this.post();
      throw error;
    }
    return this.size > 0;
  };
}
