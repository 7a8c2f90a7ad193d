/** Logs the HTTP requests that other extensions report. */

import type { Clock } from "@kvorum/base";
import type { HttpAuditor, HttpSender } from "@kvorum/feature-kit";
import { GrpcStatus } from "@kvorum/proto";
import { parseTarget } from "@kvorum/server/extension";
import type { Auditor } from "../auditor.ts";
import { AuditEvent, type Verb } from "../event.ts";
import { basicUser, statusOfHttp } from "./client-event.ts";

export function httpAuditor(auditor: Auditor, clock: Clock): HttpAuditor {
  const log = (event: AuditEvent) => (auditor.log(event) ? auditor.responseHold(event) : null);
  return {
    denied(sender, httpStatus) {
      const { exchange, principal } = sender;
      const isRead = exchange.method === "GET" || exchange.method === "HEAD";
      const event = eventOf(sender, isRead ? "read" : "write");
      if (principal === undefined) event.claimedUser = basicUser(exchange.header("authorization"));
      setStatus(event, httpStatus);
      return log(event);
    },
    start(sender, { verb, key = null, target = "", params }) {
      const event = eventOf(sender, verb);
      event.principal ??= { user: "", auth: "none" };
      event.key = key;
      event.target = target;
      if (params !== undefined) event.params = params;
      if (auditor.rejects(event)) return null;
      const startedMs = clock.monotonicMs();
      return (httpStatus, outcome) => {
        setStatus(event, httpStatus);
        if (verb !== "read" && outcome === "may have happened") event.outcome = "unknown";
        event.durationMs = clock.monotonicMs() - startedMs;
        return log(event);
      };
    },
  };
}

function eventOf({ api, exchange, principal }: HttpSender, verb: Verb): AuditEvent {
  // Omit the query string, because it may contain a value or a token.
  const method = `${exchange.method} ${parseTarget(exchange.target)?.path ?? ""}`;
  const event = new AuditEvent(api, method, verb);
  event.principal = principal ?? null;
  event.remote = exchange.remoteAddress;
  event.agent = exchange.header("user-agent") ?? "";
  return event;
}

function setStatus(event: AuditEvent, httpStatus: number): void {
  event.httpStatus = httpStatus;
  event.isDenied = httpStatus === 401 || httpStatus === 403;
  if (!event.isDenied) event.status = statusOfHttp(httpStatus);
  else event.status = httpStatus === 401 ? GrpcStatus.Unauthenticated : GrpcStatus.PermissionDenied;
}
