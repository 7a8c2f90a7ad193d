/** Logs the HTTP requests that other extensions report, and those that the server denies early. */

import type { Clock } from "@kvorum/base";
import { API_PREFIX, type HttpAuditor, type HttpSender } from "@kvorum/feature-kit";
import { GrpcStatus } from "@kvorum/proto";
import { certificatePrincipal, type DenialListener, parseTarget } from "@kvorum/server/extension";
import type { Auditor } from "../auditor.ts";
import { AuditEvent, type Verb } from "../event.ts";
import { basicUser, statusOfHttp } from "./client-event.ts";

export function httpAuditor(auditor: Auditor, clock: Clock): HttpAuditor {
  const log = (event: AuditEvent) => (auditor.log(event) ? auditor.responseHold(event) : null);
  return {
    denied: (sender, httpStatus) => log(denialOf(sender, httpStatus)),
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

const API_PREFIXES = [
  ["/v3/", "gateway"],
  ["/v3beta/", "gateway"],
  ["/v2/", "v2"],
  [`${API_PREFIX}/`, "plain-api"],
] as const;

export function denialListener(auditor: Auditor): DenialListener {
  return (exchange, { status, text }) => {
    const path = parseTarget(exchange.target)?.path ?? "";
    const api = API_PREFIXES.find(([prefix]) => path.startsWith(prefix))?.[1] ?? "http";
    const event = denialOf({ api, exchange }, status);
    event.principal = certificatePrincipal(exchange.tlsCommonName);
    // The message of status 421 quotes the client's Host header.
    if (status !== 421) event.error = text;
    auditor.log(event);
    return auditor.responseHold(event);
  };
}

function denialOf(sender: HttpSender, httpStatus: number): AuditEvent {
  const { exchange, principal } = sender;
  const isRead = exchange.method === "GET" || exchange.method === "HEAD";
  const event = eventOf(sender, isRead ? "read" : "write");
  if (principal === undefined) event.claimedUser = basicUser(exchange.header("authorization"));
  setStatus(event, httpStatus, true);
  return event;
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

function setStatus(
  event: AuditEvent,
  httpStatus: number,
  isDenied = httpStatus === 401 || httpStatus === 403,
): void {
  event.httpStatus = httpStatus;
  event.isDenied = isDenied;
  if (!event.isDenied) event.status = statusOfHttp(httpStatus);
  else event.status = httpStatus === 401 ? GrpcStatus.Unauthenticated : GrpcStatus.PermissionDenied;
}
