import type { Clock, Random, TimerHandle, Timers } from "@kvorum/base";
import type { ProbeSchedule } from "../model/check.ts";
import type { CheckResult, CheckStatus } from "../model/records.ts";
import { CONFIRMATION_DELAY_MS } from "./limits.ts";
import { observe } from "./thresholds.ts";

export interface TimePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/** The callbacks that a probe loop uses. They must not reject. */
export interface ProbeOwner {
  /** The current status, including a change that is not stored yet. */
  status(): CheckStatus;
  /** Runs `job` when there is capacity. */
  enqueue(job: () => Promise<void>): TimerHandle;
  probe(): Promise<CheckResult>;
  /**
   * Called before a probe that could make the check critical. If this method resolves with false, a
   * failure of that probe is ignored.
   */
  isConnected(): Promise<boolean>;
  /**
   * Called before the check becomes critical. If this method resolves with false, the failure is
   * discarded.
   */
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
  #nextResult: Promise<boolean> | null = null;
  #resolveNextResult = (_isFailing: boolean): void => {};
  #isIdle = true;
  #isStopped = false;

  constructor(schedule: ProbeSchedule, owner: ProbeOwner, ports: TimePorts) {
    this.#schedule = schedule;
    this.#owner = owner;
    this.#ports = ports;
    this.#probeAfter(0);
  }

  /** True if the last probe failed, whether or not that has changed the state. */
  get isFailing(): boolean {
    return this.#lastResult?.state === "critical";
  }

  /**
   * Probes ahead of schedule and resolves with true if the probe failed. If the check is already
   * failing, resolves with true without probing.
   */
  failsNow(): Promise<boolean> {
    if (this.isFailing) return Promise.resolve(true);
    if (this.#isIdle) {
      this.#next?.cancel();
      this.#probeAfter(0);
    }
    this.#nextResult ??= new Promise((resolve) => {
      this.#resolveNextResult = resolve;
    });
    return this.#nextResult;
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.cancel();
    this.#resolveNextResult(false);
  }

  #probeAfter(delayMs: number): void {
    if (this.#isStopped) return;
    this.#isIdle = true;
    this.#next = this.#ports.timers.after(Math.max(0, delayMs), () => void this.#prepare());
  }

  /**
   * On a partitioned member every probe fails, and the resulting write could commit after the
   * partition heals. The probe that makes a check critical is therefore accepted only if the member
   * reached a quorum after the previous failure.
   */
  async #prepare(): Promise<void> {
    this.#isIdle = false;
    const isSuspect = this.isFailing && this.#owner.status().state !== "critical";
    const isConnected = isSuspect && (await this.#owner.isConnected());
    if (this.#isStopped) return;
    this.#next = this.#owner.enqueue(async () => {
      const startMs = this.#ports.clock.monotonicMs();
      const result = await this.#owner.probe();
      // Do not await this call. The owner may need more probes to accept a failure, and those
      // probes need this queue slot.
      if (!this.#isStopped) void this.#evaluate(result, startMs, isConnected);
    });
  }

  async #evaluate(result: CheckResult, startMs: number, isConnected: boolean): Promise<void> {
    const { clock, random } = this.#ports;
    const isFirst = this.#lastResult === null;
    const wasFailing = this.isFailing;
    this.#lastResult = result;
    this.#resolveNextResult(this.isFailing);
    this.#nextResult = null;
    const status = this.#owner.status();
    const before = { status, streak: this.#streak };
    let after = observe(before, result, this.#schedule, Math.floor(clock.wallMs()));
    const becomesCritical = after.status.state === "critical" && status.state !== "critical";
    if (becomesCritical && !(isConnected && (await this.#owner.acceptsFailure()))) after = before;
    if (this.#isStopped) return;
    this.#streak = after.streak;
    const {
      intervalMs,
      failuresBeforeCritical,
      retryIntervalMs = CONFIRMATION_DELAY_MS,
    } = this.#schedule;
    // When a checker takes over, it starts many checks at the same time, so the second probe is
    // scheduled at a random offset. Later probes run 5 to 10% early, so that a failure can still be
    // written within the documented time limit.
    const permille = isFirst ? 200 + random.below(750) : 900 + random.below(50);
    const regularMs = startMs + (intervalMs * permille) / 1000 - clock.monotonicMs();
    const isSuspect = this.isFailing && after.status.state !== "critical";
    const confirmationMs = failuresBeforeCritical === 1 && !wasFailing ? 0 : retryIntervalMs;
    this.#probeAfter(isSuspect ? confirmationMs : regularMs);
    this.#owner.onResult(after.status);
  }
}
