import type { Requester } from "@kvorum/base";
import type { PasswordCall } from "./passwords.ts";

interface Exchange extends Requester, Pick<PasswordCall, "connection"> {
  onGone(callback: () => void): void;
}

/** An HTTP request that waits for the check of its Basic credentials. */
export class HttpPasswordCall implements PasswordCall {
  isOpen = true;
  readonly connection: object | undefined;
  readonly requester: Requester;

  constructor(exchange: Exchange) {
    this.requester = exchange;
    this.connection = exchange.connection;
    exchange.onGone(() => {
      this.isOpen = false;
    });
  }
}
