/** Recognizes renewed tokens even if the cluster does not mark them, as Go etcd does not. */

import { BoundedMap } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import { isRenewedToken, isRepeatedLogin, etcdserverpb as pb } from "@kvorum/proto";

/** A client opens its stream directly after the login, so only recent tokens matter. */
const MAX_TOKENS = 4096;

export class RenewedTokens {
  readonly #tokens = new BoundedMap<string, true>({ maxCount: MAX_TOKENS });

  /** Call before the response is sent. */
  recordLogin(call: CallContext, response: Uint8Array): void {
    if (!call.isOpen || !isRepeatedLogin(call)) return;
    this.#tokens.set(pb.decodeAuthenticateResponse(response).token, true);
  }

  has(token: string): boolean {
    return this.#tokens.has(token) || isRenewedToken(token);
  }
}
