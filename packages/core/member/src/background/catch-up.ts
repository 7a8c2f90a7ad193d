/**
 * Drives the watch hub's catch-up for watchers that start at a past revision or whose stream was
 * full. While there is history to read, catch-up runs continuously in time slices. If only watchers
 * with full streams remain, it runs every RETRY_MS. Otherwise it is idle.
 */

import type { WatchHub } from "@kvorum/store";
import { PacedTask, type PacedTaskOptions } from "./paced-task.ts";

/** Delay before retrying a full stream if it has not signaled that it has drained. */
const RETRY_MS = 10;

export class CatchUp {
  readonly #hub: WatchHub;
  readonly #task: PacedTask;

  constructor(options: PacedTaskOptions & { readonly hub: WatchHub }) {
    this.#hub = options.hub;
    this.#task = new PacedTask("history", options);
  }

  wake(): void {
    this.#task.schedule(this.#pass);
  }

  stop(): void {
    this.#task.stop();
  }

  readonly #pass = (): void => {
    const state = this.#hub.catchUp();
    if (state === "behind") this.wake();
    else if (state === "blocked" && !this.#task.isPending)
      this.#task.schedule(this.#pass, RETRY_MS);
  };
}
