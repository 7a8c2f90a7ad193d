/** A client that tells of each call, whoever makes it: a view of the keys, a lease, a recipe. */

import { Client, type ClientOptions, type Method } from "@kvorum/client";
import type { Init } from "@kvorum/proto";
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
      ended?.({ error });
    }
  }
}
