/** What a request needs from the server side of its connection. */

import type { SlowCall } from "../core/observer.ts";
import type { StreamHost } from "../core/stream-host.ts";
import type { Gzip } from "./compression.ts";
import type { HandlerSlots } from "./handler-slots.ts";
import type { ResponseWriter } from "./response-writer.ts";
import type { Peer } from "./routes.ts";

export interface CallServer {
  readonly http: StreamHost;
  readonly peer: Peer;
  readonly gzip: Gzip | null;
  readonly responses: ResponseWriter;
  readonly handlers: HandlerSlots;
  /** Whether calls are timed. */
  readonly measuresCalls: boolean;
  readonly clockMs: () => number;
  /** Unary calls that take longer than this are reported. Infinity disables reporting. */
  readonly slowCallMs: number;
  suspendClient(durationMs: number): void;
  reportCallEnd(path: string, status: number, durationMs: number): void;
  reportSlowCall(call: Omit<SlowCall, "address">): void;
  reportHandlerError(path: string, error: unknown): void;
}
