/**
 * Forwards maintenance requests over the peer connection. The caller's credentials cannot be used
 * there: a certificate cannot be forwarded, and a token expires on the members that it does not reach.
 */

import { EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import {
  type Calls,
  isProblem,
  Problem,
  principalOf,
  problemOfWireError,
} from "@kvorum/feature-kit";
import type * as pb from "@kvorum/proto/etcdserverpb";
import {
  type ExtensionHost,
  type MaintenanceRequest,
  PEER_MAINTENANCE,
  PeerRequestError,
} from "@kvorum/server/extension";
import type { Method } from "@kvorum/transport";
import { FORWARDED_CALL_TIMEOUT_MS, REMOTE_STATUS_TIMEOUT_MS } from "../limits.ts";
import { callMember } from "./remote-member.ts";

/**
 * The caller must have the root role. The call goes to the member's client URLs instead if the
 * member does not accept it from a peer, as is the case for Go etcd.
 * @throws Problem
 */
export async function forwardCall<Response>(
  calls: Calls,
  member: pb.Member,
  call: Method<object, Response>,
): Promise<Response> {
  const { host } = calls;
  const method = PEER_MAINTENANCE.find((name) => call.path === `/etcdserverpb.Maintenance/${name}`);
  if (method === undefined) return await callMember(calls, member, call);
  const caller = await callerOf(calls);
  // A failed Status call shows that the member is unreachable before anything can have happened.
  let result = await sendToPeer(host, member, { method: "Status", body: EMPTY_BYTES, caller });
  if (method !== "Status" && !(result instanceof PeerRequestError)) {
    calls.throwIfCanceled();
    const request = { method, body: call.encode({}), caller };
    result = await sendToPeer(host, member, request, {
      timeoutMs: FORWARDED_CALL_TIMEOUT_MS,
      signal: calls.signal,
    });
    if (result instanceof PeerRequestError && result.status !== 404) {
      const outcome = call.kind === "read" ? "did not happen" : "may have happened";
      throw new Problem("Unavailable", result.message, { outcome });
    }
  }
  if (result instanceof PeerRequestError) {
    const { message, status } = result;
    return await callMember(calls, member, call).catch((error: unknown) => {
      if (!isProblem(error, "MemberUnreachable") || status === 404) throw error;
      throw new Problem("MemberUnreachable", `${message}; ${error.message}`);
    });
  }
  if ("response" in result) return call.decode(result.response);
  throw problemOfWireError(result.status, result.message, call.kind);
}

/** Revokes a simple token on every member. Returns the members on which it may still be valid. */
export async function revokeToken(host: ExtensionHost, token: string): Promise<pb.Member[]> {
  const { replica } = host;
  const members = replica.members();
  const isRevoked = await Promise.all(
    members.map(async (member) =>
      member.ID === replica.id
        ? (await replica.revokeToken(token)) === null
        : "response" in
          (await sendToPeer(host, member, { method: "RevokeToken", body: utf8ToBytes(token) })),
    ),
  );
  return members.filter((_, index) => !isRevoked[index]);
}

async function callerOf({
  host,
  caller,
}: Calls): Promise<NonNullable<MaintenanceRequest["caller"]>> {
  const principal = host.replica.isAuthEnabled ? await principalOf(host, caller) : undefined;
  const { user = "", auth } = principal ?? {};
  return { user, auth: auth === "certificate" || auth === "token" ? auth : "basic" };
}

/** Resolves with the error if the member is unreachable or lacks the method. */
export function sendToPeer(
  host: ExtensionHost,
  member: pb.Member,
  request: MaintenanceRequest,
  limits: Parameters<ExtensionHost["maintainMember"]>[2] = { timeoutMs: REMOTE_STATUS_TIMEOUT_MS },
) {
  return host.maintainMember(member, request, limits).catch((error: unknown) => {
    if (error instanceof PeerRequestError) return error;
    throw error;
  });
}
