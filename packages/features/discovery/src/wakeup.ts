import type { Timers } from "@kvorum/base";
import { onAbortUntil, referencedTimers } from "@kvorum/base/system";
import { pause } from "@kvorum/transport";

/** Wakes a loop. Notifications that arrive while the loop is busy are merged, and never lost. */
export class Wakeup {
  readonly #timers: Timers;
  #isPending = false;
  #resolve = (): void => {};

  constructor(timers: Timers = referencedTimers) {
    this.#timers = timers;
  }

  notify(): void {
    this.#isPending = true;
    this.#resolve();
  }

  /** Resolves after a notification, after `timeoutMs`, or when `signal` is aborted. */
  async wait(signal: AbortSignal, timeoutMs = Number.POSITIVE_INFINITY): Promise<void> {
    if (!this.#isPending && !signal.aborted) {
      const woken = new AbortController();
      // The default reason is a DOMException, which captures a stack trace.
      this.#resolve = () => woken.abort(null);
      onAbortUntil(signal, woken.signal, this.#resolve);
      await pause(timeoutMs, woken.signal, this.#timers);
      woken.abort(null);
    }
    this.#isPending = false;
  }
}
