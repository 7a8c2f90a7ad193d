/** A client that reports every unary call to the `onCall` hook, including those of leases and recipes. */

import type { Init } from "@kvorum/proto";
import { Client, type ClientOptions, type Method } from "@kvorum/transport";
import type { CallOptions, OnCall } from "./options.ts";

export class InstrumentedClient extends Client {
  readonly #onCall: OnCall;

  constructor(options: ClientOptions, onCall: OnCall) {
    super(options);
    this.#onCall = onCall;
  }

  override async unary<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const ended = this.#onCall({ method: method.path });
    let error: unknown = null;
    try {
      return await super.unary(method, request, options);
    } catch (failure) {
      error = failure;
      throw failure;
    } finally {
      // A hook such as `() => count++` returns a value by accident.
      if (typeof ended === "function") ended({ error });
    }
  }
}
