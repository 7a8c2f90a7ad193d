/** Limits the log lines about rejected peer requests, which both sides repeat many times a second. */

import type { Clock } from "@kvorum/base";

const INTERVAL_MS = 60_000;
/** Bounds the memory and the lines, because a rejected sender chooses its ID. */
const MAX_LINES = 32;

export class RejectionLog {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #logged = new Set<string>();
  #resetMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** Returns whether to log a rejection, which is true once a minute for each peer and reason. */
  isDue(peerId: bigint | null, reason: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#resetMs) {
      this.#resetMs = nowMs + INTERVAL_MS;
      this.#logged.clear();
    }
    const key = `${peerId} ${reason}`;
    if (this.#logged.has(key) || this.#logged.size >= MAX_LINES) return false;
    this.#logged.add(key);
    return true;
  }
}
