/** Code shared by the audit events of all client requests. */

import type { InterceptedRequest } from "@kvorum/server/extension";
import { AuditEvent, type Verb } from "../event.ts";

export const UNAVAILABLE_MESSAGE = "etcdserver: the audit log cannot be written";

export function clientEvent(
  request: InterceptedRequest,
  method: string,
  verb: Verb,
  isRoutine?: boolean,
): AuditEvent {
  const event = new AuditEvent(request.api, method, verb, isRoutine);
  event.principal = request.principal();
  event.remote = request.peer.address;
  const agentHeader = request.api === "gateway" ? "grpcgateway-user-agent" : "user-agent";
  event.agent = request.header(agentHeader) ?? "";
  return event;
}

/**
 * Returns the user name in an HTTP Basic header, or "" if there is none. Also returns "" for
 * credentials without a colon, because the whole string may be a secret.
 */
export function basicUser(authorization: string | undefined): string {
  const encoded = /^basic +(\S+)$/i.exec(authorization ?? "")?.[1] ?? "";
  return /^([^:]*):/.exec(Buffer.from(encoded, "base64").toString())?.[1] ?? "";
}
