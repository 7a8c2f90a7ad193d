import type { PasswordCall } from "./passwords.ts";

interface Exchange extends Pick<PasswordCall, "connection" | "mayHaveLeft"> {
  onGone(callback: () => void): void;
}

/** An HTTP request that waits for the check of its Basic credentials. */
export class HttpPasswordCall implements PasswordCall {
  isOpen = true;
  readonly connection: object | undefined;
  readonly #exchange: Exchange;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
    this.connection = exchange.connection;
    exchange.onGone(() => {
      this.isOpen = false;
    });
  }

  get mayHaveLeft(): boolean {
    return this.#exchange.mayHaveLeft === true;
  }
}
