/**
 * Memory for messages that clients are still sending or reading. While the budget is full, new
 * messages wait, and clients that make no progress are evicted. A message is admitted if any memory
 * is free, so one of any size fits.
 */

import type { Timers } from "@kvorum/base";
import type { IncompleteRequest } from "./incomplete-requests.ts";
import {
  BUDGET_CHECK_MS,
  BUDGET_STALL_MS,
  EVENT_FACTOR,
  NEW_CLIENT_FACTOR,
  SMALL_MESSAGE_BYTES,
} from "./limits.ts";

export interface BufferHolder extends IncompleteRequest {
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
  readonly #waiting = new Map<BufferHolder, () => void>();
  #heldBytes = 0;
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

  /** Whether a message of about `bytes` may start without `wait`. */
  admits(holder: BufferHolder, bytes: number): boolean {
    if (bytes < SMALL_MESSAGE_BYTES) return true;
    return (this.#waiting.size === 0 && !this.#isFull) || this.#admitsAsNew(holder);
  }

  /** Like `admits`, for watch events. The watch hub offers them repeatedly, so they do not queue. */
  hasCapacity(holder: BufferHolder, bytes: number): boolean {
    return this.#heldBytes < EVENT_FACTOR * this.#maxBytes || this.admits(holder, bytes);
  }

  /** Calls `start` later, once memory is free. It must add the message to `budgetedBytes`. */
  wait(holder: BufferHolder, start: () => void): void {
    this.#waiting.set(holder, start);
    this.#armAdmission();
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

  #admitsAsNew(holder: BufferHolder): boolean {
    const hasSpace = this.#heldBytes < NEW_CLIENT_FACTOR * this.#maxBytes;
    return hasSpace && !this.#bytesByAddress.has(holder.remoteAddress);
  }

  #set(holder: BufferHolder, bytes: number): void {
    const known = this.#shares.get(holder);
    const added = bytes - (known?.bytes ?? 0);
    if (added === 0) return;
    const share = known ?? { bytes, progress: null, stalledMs: 0 };
    share.bytes = bytes;
    this.#heldBytes += added;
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
      this.#start(this.#takesNewest ? holders.pop()! : holders.shift()!);
      this.#takesNewest = !this.#takesNewest;
    }
    for (const holder of holders) if (this.#admitsAsNew(holder)) this.#start(holder);
  }

  #start(holder: BufferHolder): void {
    const start = this.#waiting.get(holder);
    this.#waiting.delete(holder);
    start?.();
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
