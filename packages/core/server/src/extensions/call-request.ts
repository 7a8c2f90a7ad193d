/** A gRPC call as interceptors see it. */

import type { CallContext, Peer } from "@kvorum/http2";
import type { ErrorCode } from "@kvorum/proto";
import type { Callers } from "../auth/callers.ts";
import type { Principal } from "../auth/identity.ts";
import { LocalCall } from "../calls/local-call.ts";
import type { InterceptedRequest } from "./interceptor.ts";
import type { Interception } from "./interceptor-chain.ts";

export class CallRequest implements InterceptedRequest {
  readonly api: string;
  readonly method: string;
  readonly target = "";
  readonly peer: Peer;
  readonly #interception: Interception;
  readonly #callers: Callers;
  readonly #call: CallContext;
  #credentials: Pick<CallContext, "metadata" | "peer">;

  constructor(api: string, call: CallContext, callers: Callers, interception: Interception) {
    this.api = api;
    this.method = call.path;
    this.peer = call.peer;
    this.#interception = interception;
    this.#callers = callers;
    this.#call = call;
    this.#credentials = call;
  }

  get isOpen(): boolean {
    const call = this.#call;
    const isAbandoned =
      this.#interception.isDeferred && call instanceof LocalCall && call.isSenderGone;
    return call.isOpen && !isAbandoned;
  }

  get deadlineMs(): number | null {
    return this.#call.deadlineMs;
  }

  reject(status: number, message: string, detail?: string, code?: ErrorCode): void {
    this.#interception.reject(status, message, detail, code);
  }

  defer(): () => void {
    this.#call.markDeferred?.();
    return this.#interception.defer();
  }

  header(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  principal(): Principal | null {
    const credentials = this.#credentials;
    if (!this.#callers.isTokenPending(credentials)) return this.#callers.principalOf(credentials);
    // Read the token now, because a canceled call loses its metadata although its write may still
    // be applied.
    const token = credentials.metadata("token") ?? credentials.metadata("authorization");
    const metadata = (name: string) => (name === "token" ? token : undefined);
    this.#credentials = { peer: this.peer, metadata };
    return null;
  }
}
