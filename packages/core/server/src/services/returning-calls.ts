/**
 * Recognizes redirected calls that keep returning, because their client has no other endpoint or the
 * whole cluster is down. Attempts carry no ID, so they are matched by their connection, method,
 * contents and deadline.
 */

import { crc32c } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import type { RequestOrigin } from "@kvorum/member";

/** The size of each of the two generations of records. */
const MAX_CALLS = 20_000;
/** The precision with which deadlines are compared. A new call has a later deadline than a retry. */
const DEADLINE_PRECISION_MS = 100;
/** The time allowed for a client's backoff and a round trip. */
const TOLERANCE_MS = 400;
/** Between two attempts here, each member of a five-member cluster may delay the call once. */
const DELAYS_PER_CYCLE = 5;

/** See `ClientFacts`. A probe is a pending call that is redirected to test whether it returns. */
const NEW_CONNECTION = {
  probesCount: 0,
  hasReturned: false,
  hasLoggedIn: false,
  callsCount: 0,
  admittedCount: 0,
};
export type Connection = typeof NEW_CONNECTION;

export class ReturningCalls {
  #recent = new Map<string, { readonly sinceMs: number; readonly untilMs: number }>();
  #older = new Map(this.#recent);
  readonly #connections = new WeakMap<object, Connection>();

  of(call: RequestOrigin): Connection {
    const connection = this.#connections.get(call.peer ?? call) ?? { ...NEW_CONNECTION };
    this.#connections.set(call.peer ?? call, connection);
    return connection;
  }

  /** Returns the time since the first attempt, or 0 if this is the first. */
  ageOf(id: string, nowMs: number): number {
    const last = this.#recent.get(id) ?? this.#older.get(id);
    return last !== undefined && nowMs <= last.untilMs ? nowMs - last.sinceMs : 0;
  }

  /** Records an attempt that this member keeps for `keptMs`. */
  record(id: string, nowMs: number, keptMs: number): void {
    const sinceMs = nowMs - this.ageOf(id, nowMs);
    if (this.#recent.size === MAX_CALLS) [this.#older, this.#recent] = [this.#recent, new Map()];
    this.#recent.set(id, { sinceMs, untilMs: nowMs + DELAYS_PER_CYCLE * keptMs + TOLERANCE_MS });
  }
}

/** Returns a string that all attempts of a call share. */
export function callId(call: CallContext, request: Uint8Array, nowMs: number): string {
  const deadline =
    call.deadlineMs === null ? "" : Math.round((nowMs + call.deadlineMs) / DEADLINE_PRECISION_MS);
  return `${call.peer.address} ${call.path} ${crc32c(request)} ${deadline}`;
}
