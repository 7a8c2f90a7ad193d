/**
 * Forwards status and defragmentation requests over the peer connection. It serves administrators
 * who sign in with a certificate, because they have no token that another member would accept.
 */

import type { Method } from "@kvorum/client";
import { type Calls, isProblem, Problem, problemOfCall } from "@kvorum/feature-kit";
import type * as pb from "@kvorum/proto/etcdserverpb";
import { PeerRequestError } from "@kvorum/server-core/extension";
import { FORWARDED_CALL_TIMEOUT_MS, REMOTE_STATUS_TIMEOUT_MS } from "../limits.ts";
import { callMember } from "./remote-member.ts";

const METHODS = new Map<string, "Status" | "Defragment">([
  ["/etcdserverpb.Maintenance/Status", "Status"],
  ["/etcdserverpb.Maintenance/Defragment", "Defragment"],
]);

/**
 * The caller must have the root role. The call goes to the member's client URLs instead if the caller
 * has other credentials, the method is another one, or the member does not accept it from a peer.
 * @throws Problem
 */
export async function forwardCall<Response>(
  calls: Calls,
  member: pb.Member,
  method: Method<object, Response>,
): Promise<Response> {
  const { caller, host } = calls;
  const name = METHODS.get(method.path);
  const isCertified = typeof caller.identity === "object" && caller.identity.auth === "certificate";
  if (name === undefined || !isCertified || !host.replica.isAuthEnabled) {
    return await callMember(calls, member, method);
  }
  const send = (what: typeof name, timeoutMs: number) =>
    host.maintainMember(member, what, timeoutMs).catch((error: unknown) => {
      if (error instanceof PeerRequestError) return error;
      throw error;
    });
  let result = await send("Status", REMOTE_STATUS_TIMEOUT_MS);
  if (result instanceof PeerRequestError) {
    const { message } = result;
    return await callMember(calls, member, method).catch((error: unknown) => {
      if (!isProblem(error, "MemberUnreachable")) throw error;
      throw new Problem("MemberUnreachable", `${message}; ${error.message}`);
    });
  }
  if (name !== "Status") result = await send(name, FORWARDED_CALL_TIMEOUT_MS);
  if (result instanceof PeerRequestError) {
    throw new Problem("Unavailable", result.message, { outcome: "may have happened" });
  }
  if ("response" in result) return method.decode(result.response);
  throw problemOfCall(result.status, result.message, method.kind);
}
