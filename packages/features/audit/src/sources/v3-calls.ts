/** Observes gRPC calls, whether they come over HTTP/2, through the gateway or from an extension. */

import { type Clock, concatBytes, EMPTY_BYTES } from "@kvorum/base";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import type {
  InterceptedRequest,
  RequestObserver,
  RequestOutcome,
  SettledProposal,
} from "@kvorum/server/extension";
import type { Auditor } from "../auditor.ts";
import type { AuditEvent } from "../event.ts";
import { clientEvent, UNAVAILABLE_MESSAGE } from "./client-event.ts";
import { type MethodSpec, methodSpec, setRange } from "./v3-requests.ts";
import { ignoreDecodeError, readResponse, setError, setWatchError } from "./v3-results.ts";

/**
 * Methods whose responses are not inspected, because the responses are streams, contain a token or
 * add no information to the record.
 */
const UNREAD_RESPONSES = new Set([
  "Authenticate",
  "LeaseKeepAlive",
  "Observe",
  "Put",
  "RangeStream",
  "Snapshot",
]);
/**
 * Methods that propose several Raft entries. One applied entry does not mean that such a call
 * succeeded.
 */
const COMPOSED = new Set(["Lock", "Campaign"]);

interface Route {
  readonly name: string;
  readonly spec: MethodSpec;
  readonly readsResponse: boolean;
}

/**
 * Routes by method path. Only the server's own methods reach an interceptor, so this map is
 * bounded.
 */
const routes = new Map<string, Route | null>();

function routeOf(path: string): Route | null {
  let route = routes.get(path);
  if (route === undefined) {
    const name = path.slice(path.lastIndexOf("/") + 1);
    const isProbe = path.startsWith("/grpc.health.");
    route = isProbe
      ? null
      : { name, spec: methodSpec(name), readsResponse: !UNREAD_RESPONSES.has(name) };
    routes.set(path, route);
  }
  return route;
}

export function observeCall(auditor: Auditor, clock: Clock, request: InterceptedRequest) {
  const route = routeOf(request.method);
  if (route === null) return undefined;
  if (route.name === "Watch") return new WatchObserver(auditor, request);
  return new CallObserver(auditor, clock, request, route);
}

/** Logs one record when the call finishes. */
class CallObserver implements RequestObserver {
  readonly #auditor: Auditor;
  readonly #clock: Clock;
  readonly #request: InterceptedRequest;
  readonly #route: Route;
  readonly #event: AuditEvent;
  readonly #startedMs: number;
  #isSelected = false;
  #isRejected = false;
  #isApplied = false;
  #mayHold = false;

  constructor(auditor: Auditor, clock: Clock, request: InterceptedRequest, route: Route) {
    this.#auditor = auditor;
    this.#clock = clock;
    this.#request = request;
    this.#route = route;
    this.#event = clientEvent(request, route.name, route.spec.verb, route.spec.isRoutine);
    this.#startedMs = clock.monotonicMs();
  }

  received(message: Uint8Array): void {
    const event = this.#event;
    try {
      this.#route.spec.describe?.(event, message, this.#auditor);
    } catch (error) {
      ignoreDecodeError(error);
    }
    // Record the size only for writes, because the size of an auth request would reveal the length
    // of a password.
    if (event.verb === "write") event.bytes = message.length;
    this.#isSelected = event.claimedUser !== "" || this.#auditor.policy.selects(event);
    const failsProbe = this.#auditor.isUnavailable && isProbe(event, message);
    this.#isRejected = failsProbe || this.#auditor.rejects(event);
    // After Unavailable, etcdctl would retry its probe a hundred times.
    const status = failsProbe ? GrpcStatus.FailedPrecondition : GrpcStatus.Unavailable;
    if (this.#isRejected) this.#request.reject(status, UNAVAILABLE_MESSAGE);
  }

  proposalSettled({ index, revision, summary, error }: SettledProposal): void {
    if (revision > 0) this.#event.revision = revision;
    if (index > 0) this.#event.index = index;
    this.#isApplied = error === null;
    if (summary !== undefined) this.sent(EMPTY_BYTES, summary);
  }

  sent(head: Uint8Array, body: Uint8Array): void {
    if (!this.#isSelected || !this.#route.readsResponse) return;
    readResponse(this.#event, head);
    readResponse(this.#event, body);
  }

  finished({ status, code, responseBytes = 0 }: RequestOutcome): void {
    const event = this.#event;
    if (this.#isRejected || (status === GrpcStatus.OK && !this.#isSelected)) return;
    event.principal ??= this.#request.principal();
    if (status !== GrpcStatus.OK) {
      setError(event, status, code);
      // The client canceled the call, but the entry was applied.
      if (this.#isApplied && !COMPOSED.has(event.method)) event.outcome = "applied";
    } else if (event.method === "Authenticate") {
      event.principal = { user: event.claimedUser, auth: "basic" };
      event.claimedUser = "";
    }
    if (event.verb === "read" || event.method === "Snapshot") event.bytes = responseBytes;
    event.durationMs = this.#clock.monotonicMs() - this.#startedMs;
    // Other failures acknowledge nothing, and a delay would keep an overloaded member from shedding load.
    this.#mayHold = this.#auditor.log(event) && (status === GrpcStatus.OK || event.isDenied);
  }

  responseHold(): Promise<void> | null {
    return this.#mayHold ? this.#auditor.responseHold(this.#event) : null;
  }
}

/**
 * Whether this is the read of `etcdctl endpoint health`. It fails while writes are rejected, so that
 * every release of etcdctl reports the member as unhealthy.
 */
function isProbe({ api, method, key, rangeEnd }: AuditEvent, message: Uint8Array): boolean {
  if (api !== "grpc" || method !== "Range" || key !== "health" || rangeEnd !== "") return false;
  return !pb.decodeRangeRequest(message).serializable;
}

/** Logs one record for each watcher of a stream, when the server accepts or rejects it. */
class WatchObserver implements RequestObserver {
  readonly #auditor: Auditor;
  readonly #request: InterceptedRequest;
  /**
   * The events of create requests that await a response. The server responds to create requests in
   * order.
   */
  readonly #pending: AuditEvent[] = [];

  constructor(auditor: Auditor, request: InterceptedRequest) {
    this.#auditor = auditor;
    this.#request = request;
  }

  received(message: Uint8Array): void {
    let create: pb.WatchCreateRequest | null = null;
    try {
      create = pb.decodeWatchRequest(message).createRequest;
    } catch (error) {
      ignoreDecodeError(error);
    }
    if (create === null) return;
    const event = clientEvent(this.#request, "Watch", "watch");
    setRange(event, create);
    if (create.startRevision > 0) event.params = { start_revision: create.startRevision };
    if (!this.#auditor.rejects(event)) this.#pending.push(event);
    else this.#request.reject(GrpcStatus.Unavailable, UNAVAILABLE_MESSAGE);
  }

  sent(head: Uint8Array, body: Uint8Array): void {
    if (this.#pending.length === 0) return;
    const response = pb.decodeWatchResponse(concatBytes([head, body]));
    if (!response.created) return;
    const event = this.#pending.shift()!;
    event.principal ??= this.#request.principal();
    event.revision = response.header?.revision ?? 0;
    if (response.canceled) setWatchError(event, response.cancelReason);
    this.#auditor.log(event);
  }

  finished({ status, code }: RequestOutcome): void {
    for (const event of this.#pending.splice(0)) {
      setError(event, status, code);
      this.#auditor.log(event);
    }
  }
}
