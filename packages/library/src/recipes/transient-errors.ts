/** Errors that a long wait outlasts, and those that no wait can mend. */

import { ClientError } from "@kvorum/client";
import { GrpcStatus } from "@kvorum/proto";

/** Servers that are away, have no leader or too much to do, and a lease that somebody has ended. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof ClientError) || error.code === "ClientClosed") return false;
  return (
    error.status === GrpcStatus.Unavailable ||
    error.status === GrpcStatus.DeadlineExceeded ||
    error.code === "TooManyRequests" ||
    error.code === "LeaseNotFound"
  );
}

const REFUSALS: ReadonlySet<number> = new Set([
  GrpcStatus.InvalidArgument,
  GrpcStatus.PermissionDenied,
  GrpcStatus.Unauthenticated,
]);

/** Servers that take no such call from this program, such as one with a wrong password. */
export function isPermanent(error: ClientError): boolean {
  return error.code === "ClientClosed" || REFUSALS.has(error.status);
}
