/**
 * Accounts for the memory of messages that clients are still sending or reading, and queues the
 * messages that `decideAdmission` makes wait. While the budget is full, clients that make no progress
 * are evicted.
 */

import type { Timers } from "@kvorum/base";
import { BUDGET_CHECK_MS, BUDGET_STALL_MS, SMALL_MESSAGE_BYTES } from "../limits.ts";
import { type Admission, decideAdmission, type HttpMessage } from "./admission.ts";
import type { BufferedMessage } from "./buffered-messages.ts";

export interface BufferHolder extends BufferedMessage {
  /** The memory that is in use or reserved. */
  readonly budgetedBytes: number;
  /** Changes whenever the client sends or reads. Null while the member is not waiting for the client. */
  readonly progress: number | null;
}

interface Share {
  bytes: number;
  progress: number | null;
  /** Counted in checks, which excludes the time during which the process was blocked or suspended. */
  stalledMs: number;
}

interface Waiter {
  readonly message: HttpMessage;
  readonly start: () => void;
}

export type EvictionReason = "stalled" | "ceiling";

export interface BufferBudgetOptions {
  /** May be Infinity. */
  readonly maxBytes: number;
  /** Messages that cannot wait may exceed `maxBytes`. Above this size, they are evicted immediately. */
  readonly ceilingBytes: number;
  readonly timers: Timers;
  readonly onEvicted: (reason: EvictionReason, address: string) => void;
}

export class BufferBudget {
  readonly #maxBytes: number;
  readonly #timers: Timers;
  readonly #ceilingBytes: number;
  readonly #onEvicted: BufferBudgetOptions["onEvicted"];
  readonly #shares = new Map<BufferHolder, Share>();
  readonly #bytesByAddress = new Map<string, number>();
  readonly #waiting = new Map<BufferHolder, Waiter>();
  /** The holders whose latest message started in the reserve. All their memory counts toward it. */
  readonly #inReserve = new WeakSet<BufferHolder>();
  #heldBytes = 0;
  /** The part of `#heldBytes` that is in the reserve. */
  #reserveBytes = 0;
  #takesNewest = false;
  #isCheckArmed = false;
  #isAdmissionArmed = false;

  constructor({ maxBytes, ceilingBytes, timers, onEvicted }: BufferBudgetOptions) {
    this.#ceilingBytes = ceilingBytes;
    this.#maxBytes = maxBytes;
    this.#timers = timers;
    this.#onEvicted = onEvicted;
  }

  get isLimited(): boolean {
    return this.#maxBytes !== Infinity;
  }

  /**
   * Whether `message` may start now. If it may, the holder's memory counts toward the part of the
   * budget that admitted it. Otherwise, call `wait`, or try again later as the watch hub does.
   */
  admits(holder: BufferHolder, message: HttpMessage): boolean {
    return !this.isLimited || this.#admit(holder, message, this.#waiting.size > 0);
  }

  /** Calls `start` later, once `message` is admitted. It must add the message to `budgetedBytes`. */
  wait(holder: BufferHolder, message: HttpMessage, start: () => void): void {
    this.#waiting.set(holder, { message, start });
    this.#armAdmission();
  }

  /** Like `update`, for a holder that continues the message of `previous`, in or outside the reserve. */
  takeOver(holder: BufferHolder, previous: BufferHolder): void {
    if (this.#inReserve.has(previous)) this.#move(holder, "reserve");
    this.update(holder);
  }

  /** Call when `budgetedBytes` has grown. A decrease is also noticed without this call, but later. */
  update(holder: BufferHolder): void {
    if (!this.isLimited) return;
    this.#measure(holder);
    if (this.#heldBytes <= this.#ceilingBytes) return;
    for (const other of this.#shares.keys()) this.#measure(other);
    // The sort is stable, so the oldest message goes first if none has stalled for longer.
    for (const [other] of [...this.#shares].sort(([, a], [, b]) => b.stalledMs - a.stalledMs)) {
      if (this.#heldBytes <= this.#ceilingBytes) return;
      this.#evict(other, "ceiling");
    }
  }

  #evict(holder: BufferHolder, reason: EvictionReason): void {
    this.#set(holder, 0);
    this.#onEvicted(reason, holder.remoteAddress);
    holder.evict();
  }

  #measure(holder: BufferHolder): void {
    // The cap lets a client receive a message that is larger than the ceiling.
    const bytes = Math.min(holder.budgetedBytes, this.#ceilingBytes / 2);
    this.#set(holder, bytes < SMALL_MESSAGE_BYTES ? 0 : bytes);
    this.#armCheck();
  }

  /** Releases the holder's memory, and cancels its `wait`. */
  remove(holder: BufferHolder): void {
    this.#waiting.delete(holder);
    this.#set(holder, 0);
  }

  get #isFull(): boolean {
    return this.#heldBytes >= this.#maxBytes;
  }

  #admit(holder: BufferHolder, message: HttpMessage, isBehindOthers: boolean): boolean {
    const admission = decideAdmission(message, {
      maxBytes: this.#maxBytes,
      heldBytes: this.#heldBytes,
      reserveBytes: this.#reserveBytes,
      isBehindOthers,
      isNewAddress: !this.#bytesByAddress.has(holder.remoteAddress),
    });
    if (admission === "budget" || admission === "reserve") this.#move(holder, admission);
    return admission !== "wait";
  }

  /** Moves a holder, with the memory of its earlier messages, into or out of the reserve. */
  #move(holder: BufferHolder, to: Extract<Admission, "budget" | "reserve">): void {
    if (this.#inReserve.has(holder) === (to === "reserve")) return;
    const bytes = this.#shares.get(holder)?.bytes ?? 0;
    if (to === "reserve") this.#inReserve.add(holder);
    else this.#inReserve.delete(holder);
    this.#reserveBytes += to === "reserve" ? bytes : -bytes;
    if (bytes > 0) this.#armAdmission();
  }

  #set(holder: BufferHolder, bytes: number): void {
    const known = this.#shares.get(holder);
    const added = bytes - (known?.bytes ?? 0);
    if (added === 0) return;
    const share = known ?? { bytes, progress: null, stalledMs: 0 };
    share.bytes = bytes;
    this.#heldBytes += added;
    if (this.#inReserve.has(holder)) this.#reserveBytes += added;
    if (bytes > 0) this.#shares.set(holder, share);
    else this.#shares.delete(holder);
    const addressBytes = (this.#bytesByAddress.get(holder.remoteAddress) ?? 0) + added;
    if (addressBytes > 0) this.#bytesByAddress.set(holder.remoteAddress, addressBytes);
    else this.#bytesByAddress.delete(holder.remoteAddress);
    if (added < 0) this.#armAdmission();
  }

  #armAdmission(): void {
    if (this.#isAdmissionArmed || this.#waiting.size === 0) return;
    this.#isAdmissionArmed = true;
    this.#timers.soon(() => {
      this.#isAdmissionArmed = false;
      this.#admitWaiting();
    });
  }

  #admitWaiting(): void {
    const holders = [...this.#waiting.keys()];
    // Alternate between the ends of the queue. A new request then need not wait until a backlog of
    // stalled clients has been evicted, and an old one cannot starve.
    while (holders.length > 0 && !this.#isFull) {
      this.#startIfAdmitted(this.#takesNewest ? holders.pop()! : holders.shift()!, false);
      this.#takesNewest = !this.#takesNewest;
    }
    for (const holder of holders) this.#startIfAdmitted(holder, true);
  }

  #startIfAdmitted(holder: BufferHolder, isBehindOthers: boolean): void {
    // Starting an earlier message may have evicted this one.
    const waiter = this.#waiting.get(holder);
    if (waiter === undefined || !this.#admit(holder, waiter.message, isBehindOthers)) return;
    this.#waiting.delete(holder);
    waiter.start();
    this.update(holder);
  }

  #armCheck(): void {
    if (this.#isCheckArmed || this.#shares.size === 0) return;
    this.#isCheckArmed = true;
    this.#timers.after(BUDGET_CHECK_MS, () => {
      this.#isCheckArmed = false;
      this.#check();
    });
  }

  #check(): void {
    for (const [holder, share] of this.#shares) {
      const { progress } = holder;
      const isStalled = progress !== null && progress === share.progress;
      share.stalledMs = isStalled ? share.stalledMs + BUDGET_CHECK_MS : 0;
      share.progress = progress;
      this.#measure(holder);
    }
    for (const [holder, { stalledMs }] of this.#shares) {
      if (!this.#isFull) return;
      if (stalledMs >= BUDGET_STALL_MS) this.#evict(holder, "stalled");
    }
  }
}
