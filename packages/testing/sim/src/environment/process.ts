/**
 * A simulated process: the clocks, timers and thread of one member incarnation. All input arrives
 * through `deliver`. Nothing runs while the process is paused, busy or dead. Queued input runs in
 * order once the process can run again.
 *
 * The thread is busy during a blocking disk sync or CPU work (`spend`). The thread's clock advances
 * within the event, and the next event waits until the work is done.
 *
 * A crash can occur in the middle of an event, during a call to a simulated dependency. That call
 * throws SimulatedCrash. Further calls made while the error propagates have no effect outside the
 * process. `dieAfter` kills the process after a given number of uses of its thread, clock, timers
 * and disk.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { Scheduler } from "./scheduler.ts";

/** Duration of one event-loop iteration. It is nonzero so that time advances while code polls. */
const SOON_MS = 0.02;

/** Thrown by the simulated dependencies of a dead process. */
export class SimulatedCrash extends Error {
  override readonly name = "SimulatedCrash";

  constructor() {
    super("the process is dead");
  }
}

export interface ProcessOptions {
  readonly scheduler: Scheduler;
  /** The speed of the monotonic clock relative to true time. */
  readonly clockRate: number;
  readonly monotonicStartMs: number;
  /** Returns the member's wall clock at a given true time. The result may jump. */
  readonly wallMs: (nowMs: number) => number;
  /** Returns the extra delay with which the next timer fires. */
  readonly timerDelayMs: () => number;
  /** Called on an uncaught exception, which would terminate a production process. */
  readonly uncaught: (error: unknown) => void;
}

export class Process implements Clock, Timers {
  readonly #options: ProcessOptions;
  readonly #startedMs: number;
  /** CPU time of each event in milliseconds. */
  eventCostMs = 0;
  #isAlive = true;
  #isPaused = false;
  #busyUntilMs = 0;
  #held: (() => void)[] = [];
  #pump: TimerHandle | null = null;
  #stepsLeft = Number.POSITIVE_INFINITY;
  #died: () => void = () => {};
  readonly #armed = new Set<() => void>();
  readonly #sources = new WeakMap<() => void, () => void>();

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#startedMs = options.scheduler.nowMs;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  /** Returns the source text of the member's pending timer callbacks, for reporting leaks. */
  armedTimers(): string[] {
    return [...this.#armed].map((run) => String(this.#sources.get(run)).slice(0, 200));
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * The current true time as seen by this thread. It is ahead of the scheduler's time while the
   * thread is busy.
   */
  get nowMs(): number {
    return Math.max(this.#options.scheduler.nowMs, this.#busyUntilMs);
  }

  /**
   * Kills the process after `steps` steps, possibly in the middle of an event. `died` must call
   * `kill`.
   */
  dieAfter(steps: number, died: () => void): void {
    this.#stepsLeft = steps;
    this.#died = died;
  }

  liveOn(): void {
    this.#stepsLeft = Number.POSITIVE_INFINITY;
  }

  #step(): void {
    if (--this.#stepsLeft > 0 || !this.#isAlive) return;
    this.#died();
    throw new SimulatedCrash();
  }

  monotonicMs(): number {
    this.#step();
    const { clockRate, monotonicStartMs } = this.#options;
    return monotonicStartMs + (this.nowMs - this.#startedMs) * clockRate;
  }

  /** Returns the monotonic clock value at an earlier true time. */
  monotonicAt(trueMs: number): number {
    const { clockRate, monotonicStartMs } = this.#options;
    return monotonicStartMs + (trueMs - this.#startedMs) * clockRate;
  }

  wallMs(): number {
    return this.#options.wallMs(this.nowMs);
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    this.#step();
    const { clockRate, timerDelayMs } = this.#options;
    return this.#arm(Math.max(0, delayMs) / clockRate + timerDelayMs(), callback);
  }

  soon(callback: () => void): TimerHandle {
    return this.#arm(SOON_MS, callback);
  }

  /**
   * Schedules `callback` after exactly `delayMs` of true time. Used to complete simulated I/O, such
   * as disk writes.
   */
  complete(delayMs: number, callback: () => void): TimerHandle {
    return this.#arm(delayMs, callback, false);
  }

  #arm(delayMs: number, callback: () => void, isOwn = true): TimerHandle {
    let isOpen = true;
    const run = (): void => {
      if (!isOpen) return;
      isOpen = false;
      this.#armed.delete(run);
      callback();
    };
    if (isOwn) this.#armed.add(run);
    this.#sources.set(run, callback);
    const event = this.#options.scheduler.at(this.nowMs + delayMs, () => this.deliver(run));
    return {
      cancel: () => {
        if (!isOpen) return;
        isOpen = false;
        this.#armed.delete(run);
        event.cancel();
      },
    };
  }

  /**
   * Runs `action` on the member's thread as soon as the thread is free. The action is dropped if
   * the process is dead.
   */
  deliver(action: () => void): void {
    if (!this.#isAlive) return;
    const { scheduler } = this.#options;
    if (this.#isPaused || this.#held.length > 0 || this.#busyUntilMs > scheduler.nowMs) {
      this.#held.push(action);
      this.#armPump();
    } else this.#run(action);
  }

  /** Keeps the thread busy for `costMs`. */
  spend(costMs: number): void {
    this.#busyUntilMs = this.nowMs + costMs;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#armPump();
  }

  kill(): void {
    this.#isAlive = false;
    this.#held = [];
    this.#pump?.cancel();
  }

  /**
   * Throws SimulatedCrash if the process is dead. Called by simulated dependencies before they act.
   */
  assertAlive(): void {
    if (!this.#isAlive) throw new SimulatedCrash();
    this.#step();
  }

  #armPump(): void {
    if (this.#isPaused || this.#held.length === 0 || this.#pump !== null) return;
    this.#pump = this.#options.scheduler.at(this.#busyUntilMs, () => {
      this.#pump = null;
      if (!this.#isAlive || this.#isPaused) return;
      if (this.#busyUntilMs <= this.#options.scheduler.nowMs) {
        const action = this.#held.shift();
        if (action !== undefined) this.#run(action);
      }
      this.#armPump();
    });
  }

  #run(action: () => void): void {
    const { uncaught } = this.#options;
    if (this.eventCostMs > 0) this.spend(this.eventCostMs);
    try {
      this.#step();
      action();
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) uncaught(error);
    }
  }
}
