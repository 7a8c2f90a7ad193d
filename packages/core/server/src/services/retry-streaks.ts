/**
 * Recognizes a redirected request that keeps returning, because its client has no other endpoint or
 * the whole cluster is down. Attempts carry no ID, so they are matched by their connection, method,
 * contents and deadline.
 */

import { crc32c } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";

/** The size of each of the two generations of streaks. */
const MAX_STREAKS = 20_000;
/** The precision with which deadlines are compared. A new call has a later deadline than a retry. */
const DEADLINE_PRECISION_MS = 100;
/** The time allowed for a client's backoff and a round trip. */
const TOLERANCE_MS = 400;
/** Between two attempts here, each member of a five-member cluster may hold the request once. */
const HOLDS_PER_CYCLE = 5;
const COMPARED_BYTES = 4096;

export class RetryStreaks {
  #recent = new Map<string, { readonly sinceMs: number; readonly untilMs: number }>();
  #older = new Map(this.#recent);

  /**
   * Records an attempt and returns the time since the first attempt.
   * @param holdOf - computes from that time how long this attempt is held.
   */
  attempt(
    call: CallContext,
    request: Uint8Array,
    nowMs: number,
    holdOf: (ageMs: number) => number,
  ): number {
    const deadline =
      call.deadlineMs === null ? "" : Math.round((nowMs + call.deadlineMs) / DEADLINE_PRECISION_MS);
    const key = `${call.peer.address} ${call.path} ${crc32c(request.subarray(0, COMPARED_BYTES))} ${deadline}`;
    const last = this.#recent.get(key) ?? this.#older.get(key);
    const sinceMs = last !== undefined && nowMs <= last.untilMs ? last.sinceMs : nowMs;
    const holdMs = holdOf(nowMs - sinceMs);
    if (this.#recent.size === MAX_STREAKS) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(key, { sinceMs, untilMs: nowMs + HOLDS_PER_CYCLE * holdMs + TOLERANCE_MS });
    return nowMs - sinceMs;
  }

  clear(): void {
    this.#recent.clear();
    this.#older.clear();
  }
}
