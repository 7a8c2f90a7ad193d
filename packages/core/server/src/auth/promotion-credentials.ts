/**
 * Forwards the identity of a caller that promotes a learner. The member that received the request
 * has authorized the caller, but the leader checks again because its peer port may be open to
 * anyone. A caller may have no token, for example if it authenticated with a certificate. In that
 * case, a new token is issued through the log, so that every member knows it.
 * docs/spec/peer-protocol.md 8.4.
 */

import type { CallContext } from "@kvorum/http2";
import { etcdserverpb, type RequestError } from "@kvorum/proto";
import { AuthField, type Store } from "@kvorum/store";
import { type Callers, tokenOf } from "./callers.ts";

interface ProposingMember {
  readonly callers: Callers;
  propose(
    field: number,
    request: Uint8Array,
    settled: (error: RequestError | null, response: { readonly body: Uint8Array } | null) => void,
  ): void;
}

interface Responder {
  readonly callers: Callers;
  readonly store: Pick<Store, "auth">;
  afterReadIndex(callback: (error: RequestError | null) => void): void;
}

/**
 * Returns a function that lazily creates the token that identifies the caller to the leader. The
 * token is "" if auth is disabled.
 * @param newPrefix - generates an unguessable token prefix.
 */
export function promotionCredentials(
  member: ProposingMember,
  call: CallContext,
  newPrefix: () => string,
): () => Promise<string> {
  const caller = member.callers.of(call);
  const token = tokenOf(call);
  if (caller === null || token !== undefined) return () => Promise.resolve(token ?? "");
  let made: Promise<string> | null = null;
  const make = (): Promise<string> =>
    new Promise((resolve, reject) => {
      const request = { name: caller.username, simpleToken: newPrefix() };
      const entry = etcdserverpb.encodeInternalAuthenticateRequest(request);
      member.propose(AuthField.AUTHENTICATE, entry, (error, response) => {
        if (response === null) reject(error);
        else resolve(etcdserverpb.decodeAuthenticateResponse(response.body).token);
      });
    });
  return () => (made ??= make());
}

/**
 * @throws RequestError if auth is enabled and the token does not belong to a user with the root
 *   role.
 */
export async function checkPromotion(member: Responder, token: string): Promise<void> {
  // The token may have been issued just before this request.
  await new Promise<void>((resolve, reject) => {
    member.afterReadIndex((error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
  const caller = member.callers.ofPassedToken(token);
  if (caller !== null) member.store.auth.checkAdmin(caller);
}
