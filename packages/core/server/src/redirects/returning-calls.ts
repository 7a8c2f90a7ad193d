/**
 * Recognizes redirected calls that keep returning, because their client has no other endpoint or the
 * whole cluster is down. Attempts carry no ID, so they are matched by their connection, method,
 * contents and deadline.
 */

import { crc32c } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import type { RequestOrigin } from "@kvorum/member";
import { ConnectionFacts } from "./redirect-policy.ts";

/** The size of each of the two generations of records. */
const MAX_CALLS = 20_000;
/** The precision with which deadlines are compared. A new call has a later deadline than a retry. */
const DEADLINE_PRECISION_MS = 100;

/** When a call was first attempted, and until when its next attempt is expected. */
export type Attempts = { readonly sinceMs: number; readonly untilMs: number };

export class ReturningCalls {
  #recent = new Map<string, Attempts>();
  #older = new Map(this.#recent);
  readonly #connections = new WeakMap<object, ConnectionFacts>();

  of(call: RequestOrigin): ConnectionFacts {
    const connection = this.#connections.get(call.peer ?? call) ?? new ConnectionFacts();
    this.#connections.set(call.peer ?? call, connection);
    return connection;
  }

  /** Returns the time since the first attempt, or 0 if this is the first. */
  ageOf(id: string, nowMs: number): number {
    const last = this.#recent.get(id) ?? this.#older.get(id);
    return last !== undefined && nowMs <= last.untilMs ? nowMs - last.sinceMs : 0;
  }

  record(id: string, attempts: Attempts): void {
    if (this.#recent.size === MAX_CALLS) [this.#older, this.#recent] = [this.#recent, new Map()];
    this.#recent.set(id, attempts);
  }
}

/** Returns a string that all attempts of a call share. */
export function callId(call: CallContext, request: Uint8Array, nowMs: number): string {
  const deadline =
    call.deadlineMs === null ? "" : Math.round((nowMs + call.deadlineMs) / DEADLINE_PRECISION_MS);
  return `${call.peer.address} ${call.path} ${crc32c(request)} ${deadline}`;
}
