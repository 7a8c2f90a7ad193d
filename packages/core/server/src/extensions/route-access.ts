/** Enforces the `access` rule of an extension's HTTP route while auth is enabled. */

import { RequestError } from "@kvorum/proto";
import { httpCredentials } from "../auth/identity.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";
import type { ReplicaView } from "./replica-view.ts";

/** `anyone` is for public routes, and for handlers that authenticate each request themselves. */
export type RouteAccess = "anyone" | "user" | "root";

/** Resolves with false after it has responded with an error. */
export async function admitCaller(
  exchange: HttpExchange,
  access: "user" | "root",
  replica: ReplicaView,
  trustsCertificates: boolean,
): Promise<boolean> {
  if (!replica.isAuthEnabled) return true;
  const sender = await replica.authenticate(
    httpCredentials(exchange, trustsCertificates),
    exchange,
  );
  const caller = sender instanceof RequestError ? sender : await replica.accessOf(sender);
  if (caller instanceof RequestError) {
    const isDenied = DENIALS.has(caller.code);
    if (isDenied) exchange.setHeader("WWW-Authenticate", "Bearer");
    plainError(exchange, isDenied ? 401 : 503, caller.message);
    return false;
  }
  if (access === "user" || caller === null || caller.isRoot) return true;
  plainError(exchange, 403, "the root role is required");
  return false;
}

const DENIALS: ReadonlySet<RequestError["code"]> = new Set([
  "UserEmpty",
  "AuthFailed",
  "InvalidAuthToken",
  "AuthOldRevision",
]);
