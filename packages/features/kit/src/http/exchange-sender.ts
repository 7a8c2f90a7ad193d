import type { HttpExchange } from "@kvorum/server/extension";
import type { Caller } from "../calls/calls.ts";

/** The client of an HTTP request, as the calls that are made on its behalf see it. */
export class ExchangeSender implements NonNullable<Caller["sender"]> {
  readonly via = "http";
  isGone = false;
  readonly #exchange: HttpExchange;

  constructor(exchange: HttpExchange) {
    this.#exchange = exchange;
    exchange.onGone(() => {
      this.isGone = true;
    });
  }

  get mayHaveLeft(): boolean {
    return this.isGone || this.#exchange.mayHaveLeft;
  }

  markDeferred(): void {
    this.#exchange.respondsAfterHalfClose = false;
  }
}
