/** Ties many short-lived abort controllers to one long-lived signal, without retaining all of them. */

import { getEventListeners } from "node:events";

const MIN_SWEEP_SIZE = 100;

class Followers {
  /** The value is null if the controller may be garbage-collected. */
  readonly #controllers = new Map<WeakRef<AbortController>, AbortController | null>();
  #sweepSize = MIN_SWEEP_SIZE;

  constructor(source: AbortSignal) {
    source.addEventListener("abort", () => {
      for (const reference of this.#controllers.keys()) reference.deref()?.abort(source.reason);
      this.#controllers.clear();
    });
  }

  add(controller: AbortController): void {
    if (this.#controllers.size >= this.#sweepSize) this.#sweep();
    const reference = new WeakRef(controller);
    const retain = () => this.#controllers.set(reference, controller);
    retain();
    const { signal } = controller;
    Object.defineProperty(signal, "addEventListener", {
      value: (...args: Parameters<EventTarget["addEventListener"]>): void => {
        if (!signal.aborted) retain();
        EventTarget.prototype.addEventListener.apply(signal, args);
      },
    });
  }

  #sweep(): void {
    for (const reference of this.#controllers.keys()) {
      const signal = reference.deref()?.signal;
      if (signal === undefined) this.#controllers.delete(reference);
      else if (getEventListeners(signal, "abort").length === 0) {
        this.#controllers.set(reference, null);
      }
    }
    this.#sweepSize = MIN_SWEEP_SIZE + 2 * this.#controllers.size;
  }
}

const followersBySource = new WeakMap<AbortSignal, Followers>();

/**
 * Aborts `controller` when `source` is aborted, if its signal is still reachable or has listeners.
 * AbortSignal.any() would do the same, but leaks memory on Node.js 20 and 22.
 * @param source - must not be aborted yet.
 */
export function followSignal(source: AbortSignal, controller: AbortController): void {
  const followers = followersBySource.get(source) ?? new Followers(source);
  followersBySource.set(source, followers);
  followers.add(controller);
}
