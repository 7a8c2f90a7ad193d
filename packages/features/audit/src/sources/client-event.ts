/** Code shared by the audit events of all client requests. */

import { GrpcStatus } from "@kvorum/proto";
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

/**
 * Maps an HTTP status to a gRPC status. In the v2 API, 403 reports errors such as "Not a file", so
 * it is not treated as a denial.
 */
export function statusOfHttp(httpStatus: number): number {
  if (httpStatus < 400) return GrpcStatus.OK;
  if (httpStatus >= 500) return GrpcStatus.Unavailable;
  if (httpStatus === 400) return GrpcStatus.InvalidArgument;
  if (httpStatus === 401) return GrpcStatus.PermissionDenied;
  return httpStatus === 404 ? GrpcStatus.NotFound : GrpcStatus.FailedPrecondition;
}
