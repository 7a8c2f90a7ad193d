/**
 * Closes streams that require a leader (`hasleader: true`) when the cluster has no leader. The
 * monitor checks once per election timeout, and closes all such streams after three consecutive
 * checks find no leader. docs/spec/api.md 12.2.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { StreamCall } from "@kvorum/http2";
import { RequestError } from "@kvorum/proto";
import { failWith } from "../redirects/fail-with.ts";

/** The number of consecutive checks without a leader after which the streams are closed. */
const MAX_LEADERLESS_CHECKS = 3;

export class LeaderMonitor {
  readonly #member: { readonly hasLeader: boolean };
  readonly #timers: Timers;
  readonly #intervalMs: number;
  readonly #guarded = new Map<StreamCall, () => void>();
  #timer: TimerHandle | null = null;
  #checks = 0;

  /** @param options.intervalMs - the election timeout. */
  constructor(
    member: { readonly hasLeader: boolean },
    options: { timers: Timers; intervalMs: number },
  ) {
    this.#member = member;
    this.#timers = options.timers;
    this.#intervalMs = options.intervalMs;
  }

  /**
   * Monitors the stream if it requires a leader. `ended` is called if the monitor closes the
   * stream.
   */
  guard(call: StreamCall, ended: () => void): void {
    if (call.metadata("hasleader") !== "true") return;
    this.#guarded.set(call, ended);
    this.#arm();
  }

  release(call: StreamCall): void {
    this.#guarded.delete(call);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#guarded.clear();
  }

  #arm(): void {
    this.#timer ??= this.#timers.after(this.#intervalMs, () => {
      this.#timer = null;
      for (const call of this.#guarded.keys()) if (!call.isOpen) this.#guarded.delete(call);
      this.#checks = this.#member.hasLeader ? 0 : this.#checks + 1;
      if (this.#checks >= MAX_LEADERLESS_CHECKS) this.#endAll();
      if (this.#guarded.size > 0) this.#arm();
      else this.#checks = 0;
    });
  }

  #endAll(): void {
    const error = new RequestError("NoLeader");
    const ending = [...this.#guarded];
    this.#guarded.clear();
    for (const [call, ended] of ending) {
      failWith(call, error);
      ended();
    }
  }
}
