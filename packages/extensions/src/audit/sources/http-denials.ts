/** Logs the denials that other extensions report. */

import { GrpcStatus } from "@kvorum/proto";
import { parseTarget } from "@kvorum/server/extension";
import type { DenialListener } from "../../plain-api/denial-topic.ts";
import type { Auditor } from "../auditor.ts";
import { AuditEvent } from "../event.ts";
import { basicUser } from "./client-event.ts";

export function denialListener(auditor: Auditor): DenialListener {
  return ({ api, exchange, httpStatus, principal }) => {
    // Omit the query string, because it may contain a value or a token.
    const method = `${exchange.method} ${parseTarget(exchange.target)?.path ?? ""}`;
    const isRead = exchange.method === "GET" || exchange.method === "HEAD";
    const event = new AuditEvent(api, method, isRead ? "read" : "write");
    event.principal = principal ?? null;
    if (principal === undefined) event.claimedUser = basicUser(exchange.header("authorization"));
    event.remote = exchange.remoteAddress;
    event.agent = exchange.header("user-agent") ?? "";
    event.httpStatus = httpStatus;
    event.status = httpStatus === 401 ? GrpcStatus.Unauthenticated : GrpcStatus.PermissionDenied;
    event.isDenied = true;
    auditor.log(event);
  };
}
