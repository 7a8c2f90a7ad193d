/**
 * Manages all large reads of a member. The reads share one memory budget. A periodic sweep keeps
 * slow clients from pinning the store or blocking other reads (docs/decisions/0008-large-reads.md).
 */

import type { Clock, QueueStatus, TimerHandle, Timers } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { ReadRequest } from "@kvorum/store";
import { LargeRead, type LargeReadCaller, type LargeReadParts } from "./large-read.ts";
import {
  CONCURRENT_READS,
  EVICT_IDLE_MS,
  EVICT_SENDING_MS,
  PIN_GROWTH_BYTES,
  PIN_LIMIT_MS,
  PIN_QUOTA_SHARE,
  READS_BUDGET_BYTES,
  SWEEP_INTERVAL_MS,
  TRIM_AFTER_MS,
  WAITING_READS,
} from "./limits.ts";
import { ReadBudget } from "./read-budget.ts";

export interface LargeReadsOptions extends Omit<LargeReadParts, "budget" | "isReplacingStore"> {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Timers;
  readonly budget?: ReadBudget;
}

export class LargeReads {
  readonly #parts: LargeReadParts;
  readonly #timers: Timers;
  readonly #reads = new Set<LargeRead>();
  #sweepTimer: TimerHandle | null = null;
  #isReplacingStore = false;

  constructor(options: LargeReadsOptions) {
    const budget =
      options.budget ??
      new ReadBudget({
        clock: options.clock,
        limitBytes: options.readers?.budgetBytes ?? READS_BUDGET_BYTES,
        maxWaiting: WAITING_READS,
        maxReading: CONCURRENT_READS,
      });
    this.#parts = { ...options, budget, isReplacingStore: () => this.#isReplacingStore };
    this.#timers = options.timers;
  }

  get queue(): QueueStatus {
    return this.#parts.budget.queue;
  }

  /**
   * Serves a Range or a read-only Txn. The request must have passed `checkRange` or `checkTxn`, and
   * its bytes must not change. Also serves the deferred response of the entry that was just applied.
   */
  serve(request: ReadRequest, caller: LargeReadCaller): void {
    if (!caller.call.isOpen) return;
    const read = new LargeRead(this.#parts, request, caller, () => {
      this.#reads.delete(read);
      if (this.#reads.size > 0) return;
      this.#sweepTimer?.cancel();
      this.#sweepTimer = null;
    });
    this.#reads.add(read);
    this.#scheduleSweep();
    read.wake();
  }

  /** Must be called before a snapshot replaces the store, and followed by `storeReplaced`. */
  replacingStore(): void {
    this.#isReplacingStore = true;
    for (const read of this.#reads) read.replacingStore();
  }

  storeReplaced(): void {
    this.#isReplacingStore = false;
    for (const read of this.#reads) read.wake();
  }

  failAll(error: RequestError): void {
    // Fail the newest reads first, so that the memory released by a failed read does not start a
    // waiting read.
    for (const read of [...this.#reads].reverse()) read.fail(error);
  }

  /** Fails all reads, and resolves when the backend may be closed. */
  async close(): Promise<void> {
    this.failAll(new RequestError("Stopped"));
    await this.#parts.readers?.close();
  }

  #scheduleSweep(): void {
    this.#sweepTimer ??= this.#timers.after(SWEEP_INTERVAL_MS, () => {
      this.#sweepTimer = null;
      this.#sweep();
      if (this.#reads.size > 0) this.#scheduleSweep();
    });
  }

  /** Time is counted in sweeps, so that a process suspension does not make clients look slow. */
  #sweep(): void {
    const { budget } = this.#parts;
    budget.admit();
    let lacksMemory = budget.isShort;
    for (const read of this.#reads) {
      this.#unpin(read);
      lacksMemory ||= read.lacksMemory;
    }
    const sending = [...this.#reads].filter(({ isSending }) => isSending);
    for (const read of sending) {
      const { elapsed } = read;
      elapsed.sendingMs += SWEEP_INTERVAL_MS;
      if (read.isWaitingForClient) elapsed.idleMs += SWEEP_INTERVAL_MS;
      if ((lacksMemory ? elapsed.sendingMs : elapsed.idleMs) >= TRIM_AFTER_MS) read.trim();
    }
    if (!budget.isShort) return;
    const slow = sending.filter(
      ({ elapsed }) => elapsed.idleMs >= EVICT_IDLE_MS || elapsed.sendingMs >= EVICT_SENDING_MS,
    );
    for (const read of slow.sort((a, b) => b.elapsed.idleMs - a.elapsed.idleMs)) {
      if (!budget.isShort) return;
      this.#evict(read, "other reads need its memory");
    }
  }

  #unpin(read: LargeRead): void {
    const { backend, store } = this.#parts;
    const { elapsed } = read;
    if (!read.pinsStore) {
      elapsed.pinnedMs = 0;
      read.lacksMemory = false;
      return;
    }
    if (elapsed.pinnedMs === 0) read.pinnedAtBytes = backend.sizeBytes;
    elapsed.pinnedMs += SWEEP_INTERVAL_MS;
    const maxGrowth = Math.min(PIN_GROWTH_BYTES, store.quotaBytes * PIN_QUOTA_SHARE);
    const isOverLimit =
      elapsed.pinnedMs > PIN_LIMIT_MS || backend.sizeBytes - read.pinnedAtBytes > maxGrowth;
    if (read.lacksMemory && isOverLimit) {
      this.#evict(read, "its revision was compacted, and its records do not fit into memory");
    } else read.retain();
  }

  #evict(read: LargeRead, reason: string): void {
    const remote = read.caller.call.peer.address;
    this.#parts.logger.warn("canceled a large read of a slow client", { remote, reason });
    read.fail(new RequestError("TooManyRequests"));
  }
}
