/** A gRPC call as interceptors see it. */

import type { CallContext, Peer } from "@kvorum/http2";
import type { Callers, Principal } from "../auth/callers.ts";
import type { InterceptedRequest } from "./interceptor.ts";

export class CallRequest implements InterceptedRequest {
  readonly api: string;
  readonly method: string;
  readonly target = "";
  readonly peer: Peer;
  readonly reject: InterceptedRequest["reject"];
  readonly #callers: Callers;
  readonly #call: CallContext;
  #credentials: Pick<CallContext, "metadata" | "peer">;

  constructor(
    api: string,
    call: CallContext,
    callers: Callers,
    reject: InterceptedRequest["reject"],
  ) {
    this.api = api;
    this.method = call.path;
    this.peer = call.peer;
    this.reject = reject;
    this.#callers = callers;
    this.#call = call;
    this.#credentials = call;
  }

  header(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  principal(): Principal | null {
    const credentials = this.#credentials;
    if (!this.#callers.isTokenPending(credentials)) return this.#callers.principalOf(credentials);
    // A canceled call has no metadata, but its write may still be applied.
    const token = credentials.metadata("token") ?? credentials.metadata("authorization");
    const metadata = (name: string) => (name === "token" ? token : undefined);
    this.#credentials = { peer: this.peer, metadata };
    return null;
  }
}
