/**
 * Time slicing for one event loop. All long-running work shares one budget per event-loop
 * iteration. A small request therefore waits for at most about one budget, no matter how many kinds
 * of work are pending. Under overload, finishing accepted requests gets as much time as reading new
 * ones. See docs/decisions/0011-one-scheduler.md.
 */

import type { Clock, Timers } from "./ports.ts";
import { ReadShare } from "./read-share.ts";

/** Time that all tasks together may use in one event-loop iteration, in milliseconds. */
export const BUDGET_MS = 4;

/** The priorities, highest first, each with the largest fraction of the budget that it may use. */
const MAX_SHARES = {
  /** Applying committed entries. */
  apply: 1,
  /** Writing watch events and other stream messages. */
  events: 1,
  /** Setting up connections: TLS handshakes and first requests. */
  connections: 1,
  /** Writing large responses. */
  transfer: 3 / 8,
  /**
   * Compaction, v2 cleaning, and the catch-up of watchers and followers. They have to keep up with
   * the writes, so they do not queue behind scans, of which clients can start any number.
   */
  history: 1 / 4,
  /** Scans, hashes and checkpoints. */
  background: 1 / 4,
} as const;

export type Priority = keyof typeof MAX_SHARES;

/** The priorities that finish accepted requests. Their shares also apply to the reading time. */
const KEEPS_UP: ReadonlySet<string> = new Set<Priority>(["apply", "events", "history"]);

/** The fraction of the budget reserved for each priority that has pending tasks. */
const MIN_SHARE = 1 / 5;

/**
 * The reduced fraction of the budget that background work gets while the event loop is otherwise
 * idle.
 */
const IDLE_SHARE = 1 / 40;

/**
 * A unit of scheduled work. Each call performs one short step and returns true if more work
 * remains. If its steps are too small to be scheduled individually, a task may keep working until
 * the monotonic clock reaches `deadlineMs`. A task that throws is dropped, and the error propagates
 * to the caller of `run` or to the event loop.
 */
export type Task = (deadlineMs: number) => boolean;

export interface EventLoop {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** The state of one priority. */
interface Lane {
  readonly maxMs: number;
  /** The time that the priority may use for each millisecond of reading. */
  readonly readShare: number;
  /** Pending tasks in round-robin order. */
  readonly tasks: Set<Task>;
  spentMs: number;
}

const shared = new WeakMap<Timers, WeakMap<Clock, Scheduler>>();

export class Scheduler {
  /** Increases whenever a new budget starts. */
  passCount = 0;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #budgetMs: number;
  readonly #lanes: Lane[] = [];
  readonly #laneOf = {} as Record<Priority, Lane>;
  /** Time used since the end of the last pass. */
  #spentMs = 0;
  /** The time at which the next pass was requested, or null if no pass is pending. */
  #armedMs: number | null = null;
  #current: Task | null = null;
  #isCurrentCanceled = false;
  /** Estimated time that the running step has added with `charge`. */
  #chargedMs = 0;
  readonly #reads = new ReadShare();

  /** Returns the scheduler shared by all components that use this clock and these timers. */
  static of({ clock, timers }: EventLoop): Scheduler {
    const existing = shared.get(timers)?.get(clock);
    if (existing !== undefined) return existing;
    const scheduler = new Scheduler({ clock, timers });
    shared.set(timers, (shared.get(timers) ?? new WeakMap()).set(clock, scheduler));
    return scheduler;
  }

  /**
   * Creates a scheduler with a separate budget, for tests and the simulator. With a budget of 0,
   * each priority runs one step per iteration, so tasks interleave even if the clock does not
   * advance.
   */
  constructor({ clock, timers }: EventLoop, budgetMs = BUDGET_MS) {
    this.#clock = clock;
    this.#timers = timers;
    this.#budgetMs = budgetMs;
    for (const [priority, share] of Object.entries(MAX_SHARES)) {
      const readShare = KEEPS_UP.has(priority) ? share : 0;
      const lane = { maxMs: share * budgetMs, readShare, tasks: new Set<Task>(), spentMs: 0 };
      this.#laneOf[priority as Priority] = lane;
      this.#lanes.push(lane);
    }
  }

  /** Queues a task; never runs it synchronously. Has no effect if the task is already queued. */
  post(priority: Priority, task: Task): void {
    this.#laneOf[priority].tasks.add(task);
    this.#arm();
  }

  /**
   * Runs a task synchronously while the budget lasts, and queues it if it does not finish. If
   * another task is running or tasks of the same priority are pending, queues the task without
   * running it.
   */
  run(priority: Priority, task: Task): void {
    const lane = this.#laneOf[priority];
    const sliceMs = this.#availableMs(lane);
    const isExhausted = sliceMs <= 0 && lane.spentMs > 0;
    if (this.#current !== null || lane.tasks.size > 0 || isExhausted) this.post(priority, task);
    else this.#runSlice(lane, sliceMs, task);
  }

  /** Removes a task. It is not called again unless it is queued again. */
  cancel(task: Task): void {
    for (const lane of this.#lanes) lane.tasks.delete(task);
    if (task === this.#current) this.#isCurrentCanceled = true;
  }

  /** Charges the running task for work that it caused but that runs only after the task returns. */
  charge(durationMs: number): void {
    this.#chargedMs += durationMs;
  }

  /** If false, a connection should handle one small request at most, and then call `readLater`. */
  get hasReadBudget(): boolean {
    return this.#reads.hasBudget;
  }

  /** If false, a connection with a backlog should leave further input in its socket until its turn. */
  get mayReadAhead(): boolean {
    return this.#reads.mayReadAhead;
  }

  /** Records the time that one short step of reading from a client took. */
  chargeRead(durationMs: number): void {
    // A step that took longer than this included a pause of the process.
    this.#reads.charge(Math.min(durationMs, BUDGET_MS));
    if (this.#reads.spentMs > MIN_SHARE * BUDGET_MS) this.#arm();
  }

  /** Like `chargeRead`, for input that a waiting connection has only added to its backlog. */
  chargeReadAhead(durationMs: number): void {
    this.#reads.countAsReadAhead(durationMs);
    this.chargeRead(durationMs);
  }

  /** Calls `read` once in a later pass. It must report its time with `chargeRead`. */
  readLater(read: () => void): void {
    this.#reads.enqueue(read);
    this.#arm();
  }

  /** Time that a priority may still use in this iteration; negative if it has used too much. */
  #availableMs(lane: Lane): number {
    const minMs = MIN_SHARE * this.#budgetMs;
    let freeMs = this.#budgetMs - this.#spentMs;
    if (this.#armedMs !== null) {
      for (const other of this.#lanes) {
        if (other !== lane && other.tasks.size > 0) freeMs -= Math.max(0, minMs - other.spentMs);
      }
    }
    return Math.min(lane.maxMs - lane.spentMs, Math.max(freeMs, minMs - lane.spentMs));
  }

  /**
   * Runs one time slice, which has at least one step. If `only` is given, runs just that task.
   * Otherwise runs the pending tasks round-robin.
   */
  #runSlice(lane: Lane, sliceMs: number, only: Task | null): void {
    const startMs = this.#clock.monotonicMs();
    let nowMs = startMs;
    let hasMore = true;
    this.#chargedMs = 0;
    try {
      do {
        const task = only ?? lane.tasks.values().next().value!;
        if (only === null) lane.tasks.delete(task);
        this.#current = task;
        this.#isCurrentCanceled = false;
        hasMore = task(startMs + sliceMs - this.#chargedMs) && !this.#isCurrentCanceled;
        if (only === null) {
          if (hasMore) lane.tasks.add(task);
          hasMore = lane.tasks.size > 0;
        }
        nowMs = this.#clock.monotonicMs() + this.#chargedMs;
      } while (hasMore && nowMs < startMs + sliceMs);
    } finally {
      this.#current = null;
      lane.spentMs += nowMs - startMs;
      this.#spentMs += nowMs - startMs;
    }
    if (hasMore && only !== null) lane.tasks.add(only);
    // Only a scheduler pass resets the budget. If little time was spent, count that time against
    // the next budget instead of scheduling a pass. This avoids one timer per request.
    if (hasMore || this.#spentMs > MIN_SHARE * this.#budgetMs) this.#arm();
  }

  #arm(): void {
    if (this.#armedMs !== null) return;
    this.#armedMs = this.#clock.monotonicMs();
    this.#timers.soon(this.#pass);
  }

  /** Spends the rest of this iteration's budget on the pending tasks, then starts a new budget. */
  readonly #pass = (): void => {
    try {
      if (this.#reads.hasReaders)
        this.#reads.runReaders(this.#clock.monotonicMs() - this.#armedMs!);
      const { earnedMs } = this.#reads;
      for (const lane of this.#lanes) {
        if (lane.tasks.size === 0) continue;
        let sliceMs = Math.max(this.#availableMs(lane), lane.readShare * earnedMs - lane.spentMs);
        if (lane === this.#laneOf.background) {
          // Limit the slice to the time that other work took, so that a single request on an
          // otherwise idle event loop is barely delayed.
          const othersMs = this.#clock.monotonicMs() - this.#armedMs!;
          sliceMs = Math.min(sliceMs, Math.max(IDLE_SHARE * this.#budgetMs, othersMs));
        }
        this.#runSlice(lane, sliceMs, null);
      }
    } finally {
      const { tasks, spentMs } = this.#laneOf.apply;
      this.#reads.renew(spentMs, tasks.size > 0);
      this.passCount++;
      this.#armedMs = null;
      this.#spentMs = 0;
      for (const lane of this.#lanes) lane.spentMs = 0;
      if (this.#reads.hasReaders || this.#lanes.some((lane) => lane.tasks.size > 0)) this.#arm();
    }
  };
}
