/** Ties many short-lived abort controllers to one long-lived signal, without retaining all of them. */

import { getEventListeners } from "node:events";
import { dependentsOf } from "@kvorum/base/node-internals";

const MIN_SWEEP_SIZE = 100;

/** Keeps controllers reachable from the signals that AbortSignal.any() has derived from theirs. */
const controllersByDependent = new WeakMap<AbortSignal, AbortController[]>();

class Followers {
  readonly #all = new Set<WeakRef<AbortController>>();
  readonly #registry = new FinalizationRegistry<WeakRef<AbortController>>((reference) =>
    this.#all.delete(reference),
  );
  /** The controllers whose signals may have listeners, and must not be garbage-collected. */
  readonly #retained = new Set<AbortController>();
  #sweepSize = MIN_SWEEP_SIZE;

  constructor(source: AbortSignal) {
    source.addEventListener("abort", () => {
      for (const reference of this.#all) reference.deref()?.abort(source.reason);
      this.#all.clear();
      this.#retained.clear();
    });
  }

  add(controller: AbortController): void {
    if (this.#retained.size >= this.#sweepSize) this.#sweep();
    const reference = new WeakRef(controller);
    this.#all.add(reference);
    this.#registry.register(controller, reference);
    this.#retained.add(controller);
    const { signal } = controller;
    Object.defineProperty(signal, "addEventListener", {
      value: (...args: Parameters<EventTarget["addEventListener"]>): void => {
        if (!signal.aborted) this.#retained.add(controller);
        EventTarget.prototype.addEventListener.apply(signal, args);
      },
    });
  }

  #sweep(): void {
    for (const controller of this.#retained) {
      if (getEventListeners(controller.signal, "abort").length > 0) continue;
      this.#retained.delete(controller);
      for (const dependent of dependentsOf(controller.signal)) {
        const others = controllersByDependent.get(dependent) ?? [];
        controllersByDependent.set(dependent, [...others, controller]);
      }
    }
    this.#sweepSize = MIN_SWEEP_SIZE + 2 * this.#retained.size;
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
