import type { Clock, Random, TimerHandle, Timers } from "@kvorum/base";
import type { ProbeSchedule } from "../model/check.ts";
import type { CheckResult, CheckStatus } from "../model/records.ts";
import { CONFIRMATION_DELAY_MS, TAKEOVER_SPREAD_MS } from "./limits.ts";
import { observe } from "./thresholds.ts";

export interface TimePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/** None of the promises may reject. */
export interface ProbeOwner {
  /** The current status, including a change that is not stored yet. */
  status(): CheckStatus;
  /** Runs `job` when there is capacity. */
  enqueue(job: () => Promise<void>): TimerHandle;
  probe(): Promise<CheckResult>;
  /** Called before a probe that would make the check critical. False means that its failure is ignored. */
  isConnected(): Promise<boolean>;
  /** Called before the check becomes critical. False discards the failure. */
  acceptsFailure(): Promise<boolean>;
  /** Called after each probe. */
  onResult(status: CheckStatus): void;
}

/** Probes one check on its schedule, one probe at a time. */
export class ProbeLoop {
  readonly #schedule: ProbeSchedule;
  readonly #owner: ProbeOwner;
  readonly #ports: TimePorts;
  #streak = 0;
  #lastResult: CheckResult | null = null;
  /** The timer or the queue entry of the next probe. */
  #next: TimerHandle | null = null;
  #isIdle = true;
  #isStopped = false;

  constructor(schedule: ProbeSchedule, owner: ProbeOwner, ports: TimePorts) {
    this.#schedule = schedule;
    this.#owner = owner;
    this.#ports = ports;
    const spreadMs = Math.min(schedule.intervalMs, TAKEOVER_SPREAD_MS);
    this.#probeAfter(owner.status().sinceMs === 0 ? 0 : ports.random.below(spreadMs));
  }

  /** True if the last probe failed, whether or not that has changed the state. */
  get isFailing(): boolean {
    return this.#lastResult?.state === "critical";
  }

  /** Probes ahead of schedule, unless a failure is already being confirmed. */
  expedite(): void {
    if (!this.#isIdle || this.isFailing) return;
    this.#next?.cancel();
    this.#probeAfter(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.cancel();
  }

  #probeAfter(delayMs: number): void {
    if (this.#isStopped) return;
    this.#isIdle = true;
    this.#next = this.#ports.timers.after(Math.max(0, delayMs), () => void this.#prepare());
  }

  /**
   * A member that is cut off sees every probe fail, and its write could commit after the partition heals.
   * The decisive probe therefore counts only if the member reached a quorum after the previous failure.
   */
  async #prepare(): Promise<void> {
    this.#isIdle = false;
    const isSuspect = this.isFailing && this.#owner.status().state !== "critical";
    const isConnected = isSuspect && (await this.#owner.isConnected());
    if (!this.#isStopped) this.#next = this.#owner.enqueue(() => this.#probe(isConnected));
  }

  async #probe(isConnected: boolean): Promise<void> {
    const { clock, random } = this.#ports;
    const startMs = clock.monotonicMs();
    const wasFailing = this.isFailing;
    const result = await this.#owner.probe();
    if (this.#isStopped) return;
    this.#lastResult = result;
    const status = this.#owner.status();
    const before = { status, streak: this.#streak };
    let after = observe(before, result, this.#schedule, Math.floor(clock.wallMs()));
    const becomesCritical = after.status.state === "critical" && status.state !== "critical";
    if (becomesCritical && !(isConnected && (await this.#owner.acceptsFailure()))) after = before;
    if (this.#isStopped) return;
    this.#streak = after.streak;
    const { intervalMs, failuresBeforeCritical } = this.#schedule;
    // Probing 2 to 10 % early spreads the load, and leaves time for the write within the documented bound.
    const regularMs = intervalMs * (0.9 + random.below(80) / 1000) + startMs - clock.monotonicMs();
    const isSuspect = this.isFailing && after.status.state !== "critical";
    const confirmationMs = failuresBeforeCritical === 1 && !wasFailing ? 0 : CONFIRMATION_DELAY_MS;
    this.#probeAfter(isSuspect ? confirmationMs : regularMs);
    this.#owner.onResult(after.status);
  }
}
