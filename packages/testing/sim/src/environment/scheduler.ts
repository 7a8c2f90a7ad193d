/**
 * The single event queue of a simulation. Time advances only when the next event is in the future.
 * Simultaneous events run in scheduling order, so a run depends only on its seed.
 *
 * The code under test uses promises at its boundaries. Their continuations run between events:
 * after each event the scheduler yields to the microtask queue a fixed number of times. Longer
 * promise chains continue after the next event, in the same order in every run.
 */

import { assert, type TimerHandle } from "@kvorum/base";

/** How many times to yield to the microtask queue after each event. */
const MICROTASK_TURNS = 6;
/** How many times to yield to the microtask queue at the end of a run. */
const FINAL_TURNS = 100;

class ScheduledEvent implements TimerHandle {
  readonly timeMs: number;
  readonly sequence: number;
  action: (() => void) | null;

  constructor(timeMs: number, sequence: number, action: () => void) {
    this.timeMs = timeMs;
    this.sequence = sequence;
    this.action = action;
  }

  cancel(): void {
    this.action = null;
  }
}

export class Scheduler {
  /** The number of events run so far. */
  eventsCount = 0;
  #nowMs = 0;
  #sequence = 0;
  /** A binary heap ordered by time, then by sequence number. */
  readonly #heap: ScheduledEvent[] = [];

  /** True time: milliseconds since the simulation started. Member clocks may differ from it. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of pending events. Canceled events are included until their scheduled time. */
  get pendingCount(): number {
    return this.#heap.length;
  }

  /** Schedules `action` at `timeMs`, or at the current time if `timeMs` is in the past. */
  at(timeMs: number, action: () => void): TimerHandle {
    if (!Number.isFinite(timeMs)) assert(false, `an event at ${timeMs}`);
    const event = new ScheduledEvent(Math.max(timeMs, this.#nowMs), this.#sequence++, action);
    this.#push(event);
    return event;
  }

  after(delayMs: number, action: () => void): TimerHandle {
    return this.at(this.#nowMs + delayMs, action);
  }

  /**
   * Runs events until `untilMs`, until the queue is empty, or until `shouldStop` returns true after an
   * event.
   * @param afterEach - called after each event and its microtasks.
   */
  async run(
    untilMs: number,
    options: { shouldStop?: () => boolean; afterEach?: () => void } = {},
  ): Promise<void> {
    const { shouldStop, afterEach } = options;
    for (;;) {
      const event = this.#heap[0];
      if (event === undefined || event.timeMs > untilMs) {
        // Promise chains started by the last event may still schedule new events.
        for (let turn = 0; turn < FINAL_TURNS; turn++) await undefined;
        const next = this.#heap[0];
        if (next === undefined || next.timeMs > untilMs) break;
        continue;
      }
      this.#pop();
      const { action } = event;
      if (action === null) continue;
      event.action = null;
      this.#nowMs = event.timeMs;
      this.eventsCount++;
      action();
      for (let turn = 0; turn < MICROTASK_TURNS; turn++) await undefined;
      afterEach?.();
      if (shouldStop?.() === true) return;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  #push(event: ScheduledEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(event, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    const { length } = heap;
    if (length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= length) break;
      if (child + 1 < length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!isBefore(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.timeMs !== b.timeMs ? a.timeMs < b.timeMs : a.sequence < b.sequence;
}
