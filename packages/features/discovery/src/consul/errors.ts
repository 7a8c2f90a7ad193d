/** Errors as Consul sends them: a status and one line of plain text. */

import { CatalogError } from "@kvorum/catalog";
import { Problem, problemOfWireError } from "@kvorum/feature-kit";
import { ClientError } from "@kvorum/transport";
import { MAX_KV_LIST_BYTES } from "./limits.ts";

export function httpError(status: number, message: string): Problem {
  return new Problem({ code: "Consul", status, title: message, advice: "" }, message);
}

export const unsupported = (feature: string): Problem =>
  httpError(400, `${feature} is not supported by Kvorum's Consul API`);

export const transactionTooLarge = (): Problem =>
  httpError(
    413,
    `The transaction reads more than ${MAX_KV_LIST_BYTES >> 20} MiB; split it, or use GET /v1/kv/<prefix>?recurse, which has no limit`,
  );

/**
 * NoChecker and Full map to status 500, because Spring Cloud Consul 5 ignores a 4xx response to a
 * registration.
 */
const catalogStatuses = {
  Invalid: 400,
  NotFound: 404,
  Conflict: 409,
  NoChecker: 500,
  Denied: 403,
  Full: 500,
} as const;

/** Returns null for an unexpected error. */
export function toProblem(error: unknown): Problem | null {
  if (error instanceof CatalogError) return httpError(catalogStatuses[error.code], error.message);
  if (error instanceof ClientError)
    return problemOfWireError(error.status, error.description, "write");
  return error instanceof Problem ? error : null;
}

/**
 * Returns the HTTP status and message for a problem. Clients match on the first words of the 403
 * and 500 messages.
 */
export function describe(problem: Problem): { status: number; message: string } {
  switch (problem.code) {
    case "UserEmpty":
      return {
        status: 403,
        message: "Permission denied: auth is enabled; send user:password as the token",
      };
    case "AuthFailed":
    case "NoPasswordUser":
      return {
        status: 403,
        message: "ACL not found: the token must be user:password of an etcd user",
      };
    case "PermissionDenied":
      return { status: 403, message: "Permission denied" };
    case "TooManyOps":
      return {
        status: problem.status,
        message: `${problem.message}; raise --max-txn-ops, split the transaction, or replace get-tree with ?recurse`,
      };
    case "NoLeader":
      return { status: 500, message: "No cluster leader" };
    default:
      return { status: problem.status, message: problem.message };
  }
}
