/**
 * Decides when the output of each connection is written. Responses are always written before the
 * current event-loop iteration ends. Stream messages are normally written in the same iteration. If
 * too many connections have output, for example after an event with thousands of watchers, some
 * connections are flushed in later iterations. Those flushes include any output that has
 * accumulated since.
 */

import { type Scheduler, WorkQueue } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";

export interface Flushable {
  flush(): void;
}

export class FlushQueue {
  #responses: Flushable[] = [];
  readonly #messages: WorkQueue<Flushable>;

  constructor(scheduler: Scheduler) {
    this.#messages = new WorkQueue(scheduler, "events", (connection) => {
      connection.flush();
      return false;
    });
  }

  /** A connection may be added twice; the second flush then finds nothing to write. */
  add(connection: Flushable, isResponse: boolean): void {
    if (isResponse) {
      if (this.#responses.push(connection) === 1) queueMicrotask(this.#flushResponses);
    } else {
      this.#messages.push(connection);
      if (this.#messages.size === 1) queueMicrotask(this.#messages.run);
    }
  }

  readonly #flushResponses = (): void => {
    const responses = this.#responses;
    this.#responses = [];
    for (const connection of responses) connection.flush();
  };
}
