/**
 * Tracks long-running file work other than the log, such as sending and receiving databases. On
 * shutdown a job is aborted at its next yield point, and the member waits for it to close its
 * files.
 */

import { RequestError } from "@kvorum/proto";

export class FileJobs {
  readonly #stopping = new AbortController();
  readonly #running = new Set<Promise<unknown>>();

  /**
   * Runs `work` and returns its result. If `stop` has been called, rejects with RequestError
   * Stopped and does not run `work`.
   */
  async run<Result>(work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { signal } = this.#stopping;
    signal.throwIfAborted();
    const running = work(signal);
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  /** Aborts all jobs with RequestError Stopped. */
  stop(): void {
    this.#stopping.abort(new RequestError("Stopped"));
  }

  /** Call after `stop`. Resolves when all jobs have settled. */
  async ended(): Promise<void> {
    await Promise.allSettled(this.#running);
  }
}
