/** Ties a v2 write to its HTTP request, so that a held write is dropped when its client leaves. */

import type { Requester } from "@kvorum/base";
import type { RequestOrigin } from "@kvorum/member";
import type { HttpExchange } from "../http/exchange.ts";

export class ExchangeOrigin implements RequestOrigin {
  isOpen = true;
  readonly #exchange: HttpExchange;

  constructor(exchange: HttpExchange) {
    this.#exchange = exchange;
    exchange.onGone(() => {
      this.isOpen = false;
    });
  }

  get requester(): Requester {
    return this.#exchange;
  }

  metadata(): undefined {
    return undefined;
  }

  markDeferred(): void {
    this.#exchange.respondsAfterHalfClose = false;
  }
}
