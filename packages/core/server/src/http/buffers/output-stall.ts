/**
 * Disconnects clients that stop reading a pending response. Slow but steady readers are unaffected.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { HttpExchange } from "../exchange.ts";

export interface OutputStallOptions {
  readonly exchange: Pick<HttpExchange, "takenBytes" | "bufferedBytes" | "destroy">;
  readonly timers: Timers;
  readonly limitMs: number;
}

export class OutputStall {
  readonly #options: OutputStallOptions;
  #timer: TimerHandle | null = null;

  constructor(options: OutputStallOptions) {
    this.#options = options;
  }

  /**
   * Starts the stall timer. The client must read some of the pending output before the timer
   * expires.
   */
  watch(): void {
    if (this.#timer !== null) return;
    const { exchange, timers, limitMs } = this.#options;
    const { takenBytes } = exchange;
    this.#timer = timers.after(limitMs, () => {
      this.#timer = null;
      // The response has been fully sent, and the connection may already be serving another
      // request.
      if (exchange.bufferedBytes === 0) return;
      if (exchange.takenBytes > takenBytes) this.watch();
      else exchange.destroy();
    });
  }

  /** Stops the stall timer after the output has drained or the client has disconnected. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
