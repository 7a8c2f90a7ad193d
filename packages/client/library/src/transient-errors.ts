/** Classifies errors as transient (worth retrying) or permanent. */

import { GrpcStatus } from "@kvorum/proto";
import { ClientError } from "@kvorum/transport";

/** True if the servers are unreachable, leaderless or overloaded, or if a lease was revoked. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof ClientError) || error.code === "ClientClosed") return false;
  return (
    error.status === GrpcStatus.Unavailable ||
    error.status === GrpcStatus.DeadlineExceeded ||
    error.code === "TooManyRequests" ||
    error.code === "LeaseNotFound"
  );
}

const PERMANENT_STATUSES: ReadonlySet<number> = new Set([
  GrpcStatus.InvalidArgument,
  GrpcStatus.PermissionDenied,
  GrpcStatus.Unauthenticated,
]);

/** True if a retry cannot succeed, for example because of a wrong password. */
export function isPermanent(error: ClientError): boolean {
  return error.code === "ClientClosed" || PERMANENT_STATUSES.has(error.status);
}
