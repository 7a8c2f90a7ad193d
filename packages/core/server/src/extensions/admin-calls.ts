/**
 * gRPC methods through which `kvorum` commands call an extension. Unlike the plain API, these
 * methods are always available, and they work with etcdctl's connection flags. The messages are
 * JSON.
 */

import { bytesToUtf8, GrpcStatus, messageOf, utf8ToBytes } from "@kvorum/base";
import type { GrpcRoutes } from "@kvorum/http2";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { GatedRoutes, learnerGate } from "../calls/unary.ts";

/**
 * Handles an admin call. The handler must validate `request`, because it comes from a client. If
 * the handler fails, the error's message is sent to the client. `user` is null while auth is off.
 */
export type AdminCallHandler = (request: unknown, user: string | null) => object | Promise<object>;

export function registerAdminCall(
  routes: GrpcRoutes,
  member: GrpcMember,
  { path, access }: { readonly path: string; readonly access: "root" | "user" },
  handler: AdminCallHandler,
): void {
  const respond = async (json: string, user: string | null) =>
    utf8ToBytes(JSON.stringify(await handler(JSON.parse(json), user)));
  new GatedRoutes(routes, member).unary(
    path,
    bytesToUtf8,
    (json, call) => {
      const caller = member.callers.current(call);
      if (access === "root") member.callers.admin(call);
      respond(json, caller?.username ?? null).then(
        (response) => call.respond(response),
        (error: unknown) => call.fail(GrpcStatus.FailedPrecondition, messageOf(error)),
      );
    },
    learnerGate,
  );
}
