/** Enforces the `access` rule of an extension's HTTP route while auth is enabled. */

import { RequestError } from "@kvorum/proto";
import { httpCredentials } from "../auth/identity.ts";
import type { Rejection } from "../http/browser-guard.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { ReplicaView } from "./replica-view.ts";

/** `anyone` is for public routes, and for handlers that authenticate each request themselves. */
export type RouteAccess = "anyone" | "user" | "root";

/** Resolves with null if the caller is admitted. */
export async function callerRejection(
  exchange: HttpExchange,
  access: "user" | "root",
  replica: ReplicaView,
  trustsCertificates: boolean,
): Promise<Rejection | null> {
  if (!replica.isAuthEnabled) return null;
  const sender = await replica.authenticate(
    httpCredentials(exchange, trustsCertificates),
    exchange,
  );
  const caller = sender instanceof RequestError ? sender : await replica.accessOf(sender);
  if (caller instanceof RequestError) {
    return { status: DENIALS.has(caller.code) ? 401 : 503, text: caller.message };
  }
  if (access === "user" || caller === null || caller.isRoot) return null;
  return { status: 403, text: "the root role is required" };
}

const DENIALS: ReadonlySet<RequestError["code"]> = new Set([
  "UserEmpty",
  "AuthFailed",
  "InvalidAuthToken",
  "AuthOldRevision",
]);
