/** What the gateway provides to one call, and to its request reader and response writer. */

import type { Clock, Timers } from "@kvorum/base";
import type { Route, SlowCall } from "@kvorum/http2";
import type { MethodDescriptor } from "@kvorum/proto";
import type { BufferedMessages } from "../http/buffers/buffered-messages.ts";
import type { HttpBuffers } from "../http/buffers/http-buffers.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { JoinBudget } from "./chunk-joiner.ts";
import type { GatewayLimits } from "./limits.ts";

export interface CallOptions {
  readonly exchange: HttpExchange;
  readonly route: Route;
  readonly method: MethodDescriptor;
  readonly metadata: ReadonlyMap<string, string>;
  readonly certificateUser: string | null;
  readonly deadlineMs: number | null;
  readonly limits: GatewayLimits;
  readonly incomplete: BufferedMessages;
  readonly buffers: HttpBuffers;
  readonly joinBudget: JoinBudget;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly observer: CallObserver;
}

/** Receives the gateway's statistics and rare events. Observers must not throw. */
export interface CallObserver {
  /** Reports the protobuf size of a received or sent message. */
  messageReceived(sizeBytes: number): void;
  messageSent(sizeBytes: number): void;
  callEnded(path: string, status: number, durationMs: number): void;
  /** Reports a finished unary call with the details needed for slow-call reporting. */
  unaryCallEnded(call: SlowCall): void;
  handlerFailed(path: string, error: unknown): void;
}
