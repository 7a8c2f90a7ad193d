/**
 * A timer wheel that multiplexes many coarse timers onto one real timer, with O(1) start and stop.
 * Used for call deadlines and connection timeouts. A timer fires at most one slot (10 ms) late, and
 * never early.
 *
 * Only `advance` runs callbacks. The wheel schedules the next `advance` through the Timers
 * interface, and schedules nothing while it is empty.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";

const SLOT_MS = 10;
const SLOTS = 1024;

/** A timer that can be started, rescheduled and stopped any number of times. */
export abstract class WheelTimer {
  /** Expiry time on the monotonic clock. Valid only while the timer is running. */
  dueMs = 0;
  next: WheelTimer | null = null;
  previous: WheelTimer | null = null;
  slot = -1;

  /** Runs once after each start. May start this or other timers. Must not throw. */
  abstract fire(nowMs: number): void;
}

export class TimerWheel {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #slots: (WheelTimer | null)[] = new Array<WheelTimer | null>(SLOTS).fill(null);
  #count = 0;
  /** The absolute slot number (before the modulo) up to which all timers have fired. */
  #position: number;
  #handle: TimerHandle | null = null;
  #handleDueMs = 0;

  constructor(options: { clock: Clock; timers: Timers }) {
    this.#clock = options.clock;
    this.#timers = options.timers;
    this.#position = Math.floor(options.clock.monotonicMs() / SLOT_MS);
  }

  get count(): number {
    return this.#count;
  }

  /** Starts the timer, or reschedules it if it is already running. */
  start(timer: WheelTimer, dueMs: number): void {
    if (timer.slot >= 0) this.#unlink(timer);
    else this.#count++;
    timer.dueMs = dueMs;
    // Use the slot after the one containing `dueMs`, so that the timer never fires early.
    let position = Math.floor(dueMs / SLOT_MS) + 1;
    const furthest = this.#position + SLOTS - 1;
    if (position <= this.#position) position = this.#position + 1;
    if (position > furthest) position = furthest;
    this.#link(timer, position % SLOTS);
    const atMs = position * SLOT_MS;
    if (this.#handle === null || atMs < this.#handleDueMs) this.#arm(atMs);
  }

  stop(timer: WheelTimer): void {
    if (timer.slot < 0) return;
    this.#unlink(timer);
    this.#count--;
  }

  /** Fires all due timers. Called by the underlying timer and by tests. */
  advance(nowMs: number): void {
    const target = Math.floor(nowMs / SLOT_MS);
    if (target - this.#position > SLOTS) this.#position = target - SLOTS;
    while (this.#position < target) {
      this.#position++;
      const slot = this.#position % SLOTS;
      let timer = this.#slots[slot]!;
      // Timers started in this loop go to other slots, so this slot's list only shrinks. A timer
      // that is due far in the future is rescheduled several times before it fires.
      while (timer !== null) {
        this.#unlink(timer);
        this.#count--;
        if (timer.dueMs <= nowMs) timer.fire(nowMs);
        else this.start(timer, timer.dueMs);
        timer = this.#slots[slot]!;
      }
    }
  }

  /** Stops the wheel. Pending timers never fire. */
  close(): void {
    this.#handle?.cancel();
    this.#handle = null;
    this.#handleDueMs = Number.POSITIVE_INFINITY;
    this.#slots.fill(null);
    this.#count = 0;
  }

  #arm(atMs: number): void {
    this.#handle?.cancel();
    this.#handleDueMs = atMs;
    const delayMs = Math.max(1, Math.ceil(atMs - this.#clock.monotonicMs()));
    this.#handle = this.#timers.after(delayMs, () => {
      this.#handle = null;
      this.advance(this.#clock.monotonicMs());
      if (this.#handle === null && this.#count > 0) this.#armNext();
    });
  }

  #armNext(): void {
    for (let ahead = 1; ahead <= SLOTS; ahead++) {
      if (this.#slots[(this.#position + ahead) % SLOTS] !== null) {
        this.#arm((this.#position + ahead) * SLOT_MS);
        return;
      }
    }
  }

  #link(timer: WheelTimer, slot: number): void {
    const head = this.#slots[slot]!;
    timer.slot = slot;
    timer.previous = null;
    timer.next = head;
    if (head !== null) head.previous = timer;
    this.#slots[slot] = timer;
  }

  #unlink(timer: WheelTimer): void {
    if (timer.previous === null) this.#slots[timer.slot] = timer.next;
    else timer.previous.next = timer.next;
    if (timer.next !== null) timer.next.previous = timer.previous;
    timer.next = null;
    timer.previous = null;
    timer.slot = -1;
  }
}
