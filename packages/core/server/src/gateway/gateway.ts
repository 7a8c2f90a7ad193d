/**
 * The JSON gateway under /v3/. Looks up the method for a path and runs its handler in-process,
 * without going through a socket. docs/spec/http.md 4 to 11.
 */

import type { Clock, Timers } from "@kvorum/base";
import { type GrpcRoutes, parseGrpcTimeout } from "@kvorum/http2";
import { GrpcStatus } from "@kvorum/proto";
import { gatewayCertificateUser } from "../auth/identity.ts";
import type { BufferedMessages } from "../http/buffers/buffered-messages.ts";
import { HttpBuffers } from "../http/buffers/http-buffers.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { callMetadata, MetadataError } from "./call-metadata.ts";
import type { CallObserver } from "./call-options.ts";
import type { JoinBudget } from "./chunk-joiner.ts";
import { GatewayCall } from "./gateway-call.ts";
import { gatewayMethods } from "./gateway-routes.ts";
import { type GatewayLimits, gatewayLimits } from "./limits.ts";
import { errorBody, httpStatusOf } from "./status-response.ts";

export interface GatewayOptions {
  readonly routes: Pick<GrpcRoutes, "find" | "unknownPathFailure">;
  readonly limits: Partial<GatewayLimits>;
  /** By default, there is no memory limit. */
  readonly buffers?: HttpBuffers;
  /** Whether a client certificate can authenticate a user. Off by default. */
  readonly trustsCertificates?: boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Receives call completions and failures, for latency metrics and logs. */
  readonly observer?: Partial<Pick<CallObserver, "callEnded" | "unaryCallEnded" | "handlerFailed">>;
}

export class Gateway {
  /** Total protobuf message bytes across all calls. Read-only outside this class. */
  messageBytesReceived = 0;
  messageBytesSent = 0;
  readonly limits: GatewayLimits;
  readonly incomplete: BufferedMessages;
  readonly #buffers: HttpBuffers;
  readonly #joinBudget: JoinBudget;
  readonly #options: GatewayOptions;
  readonly #observer: CallObserver;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.limits = gatewayLimits(options.limits);
    this.#buffers = options.buffers ?? new HttpBuffers({ timers: options.timers });
    this.incomplete = this.#buffers.createCeiling("request", this.limits.maxIncompleteBytes);
    this.#joinBudget = {
      freeBytes: Math.min(this.limits.maxJoinedBytes, this.#buffers.maxJoinedBytes),
    };
    const given = options.observer ?? {};
    this.#observer = {
      messageReceived: (sizeBytes) => {
        this.messageBytesReceived += sizeBytes;
      },
      messageSent: (sizeBytes) => {
        this.messageBytesSent += sizeBytes;
      },
      callEnded: (path, status, durationMs) => given.callEnded?.(path, status, durationMs),
      unaryCallEnded: (call) => given.unaryCallEnded?.(call),
      handlerFailed: (path, error) => given.handlerFailed?.(path, error),
    };
  }

  /** Handles a request whose path starts with /v3/. */
  handle(exchange: HttpExchange, path: string): void {
    const method = gatewayMethods.get(path);
    if (method === undefined) {
      reject(exchange, GrpcStatus.NotFound, "Not Found");
      return;
    }
    if (exchange.method !== "POST" || overridesMethod(exchange)) {
      reject(exchange, GrpcStatus.Unimplemented, "Method Not Allowed");
      return;
    }
    const { routes, clock, timers, trustsCertificates = false } = this.#options;
    const route = routes.find(method.path);
    if (route === undefined) {
      const failure = routes.unknownPathFailure(method.path);
      reject(exchange, failure.status, failure.message);
      return;
    }
    let metadata: ReadonlyMap<string, string>;
    try {
      metadata = callMetadata(exchange);
    } catch (error) {
      if (!(error instanceof MetadataError)) throw error;
      reject(exchange, GrpcStatus.InvalidArgument, error.message);
      return;
    }
    const timeoutText = exchange.header("grpc-timeout");
    const timeout = timeoutText === undefined ? null : parseGrpcTimeout(timeoutText);
    if (typeof timeout === "string") {
      reject(exchange, GrpcStatus.InvalidArgument, `invalid grpc-timeout: ${timeoutText}`);
      return;
    }
    const call = new GatewayCall({
      exchange,
      route,
      method,
      metadata,
      certificateUser: gatewayCertificateUser(exchange, trustsCertificates),
      deadlineMs: timeout === null ? null : Math.min(timeout, MAX_TIMER_MS),
      limits: this.limits,
      incomplete: this.incomplete,
      buffers: this.#buffers,
      joinBudget: this.#joinBudget,
      clock,
      timers,
      observer: this.#observer,
    });
    call.start();
  }
}

/** The maximum timer delay. Longer deadlines are clamped to it and never expire in practice. */
const MAX_TIMER_MS = 0x7fff_ffff;

/**
 * Detects a form request that overrides the HTTP method. etcd honors the override, and then finds
 * no route for the new method.
 */
function overridesMethod(exchange: HttpExchange): boolean {
  return (
    (exchange.header("x-http-method-override") ?? "") !== "" &&
    exchange.header("content-type") === "application/x-www-form-urlencoded"
  );
}

function reject(exchange: HttpExchange, status: number, message: string): void {
  exchange.setHeader("Content-Type", "application/json");
  exchange.respond(httpStatusOf(status), errorBody(status, message));
}
