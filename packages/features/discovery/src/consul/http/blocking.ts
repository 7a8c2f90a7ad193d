/** Consul's blocking queries: `?index=N` delays the response until the result's index exceeds N. */

import type { TimerHandle, Timers } from "@kvorum/base";
import { httpError } from "../errors.ts";
import {
  DEFAULT_WAIT_MS,
  MAX_BLOCKING_QUERIES,
  MAX_WAIT_MS,
  UNCERTAIN_WAIT_MS,
  WAIT_JITTER,
} from "../limits.ts";
import type { IndexFloor } from "../model/index-floor.ts";
import type { ConsulRequest } from "./route.ts";

export interface Indexed {
  /** A revision at which the result held. */
  readonly index: number;
  /** The client may already have this result, so the response waits for `UNCERTAIN_WAIT_MS`. */
  readonly isUncertain?: boolean;
}

export interface Watched<State extends Indexed> {
  read(): Promise<State>;
  /** Resolves when `state` may be outdated, or when `signal` is aborted. */
  changed(state: State, signal: AbortSignal): Promise<void>;
}

export class BlockingQueries {
  /** The number of queries that are waiting. */
  count = 0;
  readonly #timers: Timers;
  readonly #floor: IndexFloor;

  constructor(timers: Timers, floor: IndexFloor) {
    this.#floor = floor;
    this.#timers = timers;
  }

  /**
   * Returns the first state whose index exceeds `?index`. If `?wait` elapses first, returns the
   * current state.
   * @throws Problem NoLeader if the member is cut off, because it would miss the change.
   */
  async run<State extends Indexed>(
    { calls, query }: ConsulRequest,
    watched: Watched<State>,
  ): Promise<State> {
    const knownIndex = query.index("index") ?? 0;
    const waitMs = query.waitMs > 0 ? Math.min(query.waitMs, MAX_WAIT_MS) : DEFAULT_WAIT_MS;
    const isDue = ({ index, isUncertain }: State): boolean => index > knownIndex && !isUncertain;
    if (!query.isStale && !this.#floor.isSettled) await this.#floor.settle();
    let state = await watched.read();
    if (isDue(state)) return state;
    if (this.count >= MAX_BLOCKING_QUERIES) throw httpError(429, "Too many blocking queries");
    const stop = new AbortController();
    const timer = this.#timers.after(waitMs * (1 + WAIT_JITTER * Math.random()), () =>
      stop.abort(),
    );
    calls.signal.addEventListener("abort", () => stop.abort());
    const { replica } = calls.host;
    // The next read then fails, or reports the missing leader if it is stale. A stale query that
    // starts without a leader waits, so that its client does not poll in a tight loop.
    const acceptsNoLeader = query.isStale && !replica.expectsLeader;
    const unregister = acceptsNoLeader ? null : replica.whenLeaderLost(() => stop.abort());
    let earlyTimer: TimerHandle | undefined;
    this.count++;
    try {
      while (!isDue(state) && !stop.signal.aborted) {
        if (state.isUncertain)
          earlyTimer ??= this.#timers.after(UNCERTAIN_WAIT_MS, () => stop.abort());
        calls.throwIfCanceled();
        await watched.changed(state, stop.signal);
        calls.throwIfCanceled();
        state = await watched.read();
      }
      return state;
    } finally {
      this.count--;
      timer.cancel();
      earlyTimer?.cancel();
      unregister?.();
    }
  }
}

/** Resolves when `condition` holds after a notification, or when `signal` is aborted. */
export function untilNotified(
  subscribe: (listener: () => void) => () => void,
  signal: AbortSignal,
  condition: () => boolean,
): Promise<void> {
  return new Promise((resolve) => {
    const check = (): void => {
      if (!signal.aborted && !condition()) return;
      unsubscribe();
      signal.removeEventListener("abort", check);
      resolve();
    };
    const unsubscribe = subscribe(check);
    signal.addEventListener("abort", check);
    check();
  });
}
