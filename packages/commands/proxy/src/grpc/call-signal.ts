import type { CallContext } from "@kvorum/http2";

/**
 * A minimal AbortSignal that is aborted when the client cancels its call. A real AbortSignal and
 * its event dispatch would account for a quarter of the time spent on a small call.
 */
export class CallSignal {
  aborted = false;
  #listeners: (() => void)[] = [];

  /**
   * Creates a signal for `call`. The signal registers an `onCancel` handler, and a call can have
   * only one such handler.
   */
  static of(call: CallContext): AbortSignal {
    return new CallSignal(call) as unknown as AbortSignal;
  }

  private constructor(call: CallContext) {
    call.onCancel(() => {
      this.aborted = true;
      for (const listener of this.#listeners.splice(0)) listener();
    });
  }

  /** Each listener is called at most once, because the abort event fires only once. */
  addEventListener(_type: "abort", listener: () => void): void {
    this.#listeners.push(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    const at = this.#listeners.indexOf(listener);
    if (at >= 0) this.#listeners.splice(at, 1);
  }
}
