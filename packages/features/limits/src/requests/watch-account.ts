/** Counts the watchers of one call, and prices and paces the history that they read. */

import { KEYS_PER_READ, MAX_WAITING_LOCKS } from "../bounds.ts";
import type { Caller } from "../callers/caller.ts";
import type { Excess } from "../policy/policy.ts";
import { CAMPAIGN, LOCK } from "./call-demand.ts";
import type { Enforcement } from "./enforcement.ts";

export class WatchAccount {
  count = 0;
  /** The rate that the stream's current create request has exceeded. */
  excess: Excess | null = null;
  readonly #state: Enforcement;
  readonly #request: { readonly isOpen: boolean };
  readonly #isLock: boolean;
  /** The oldest revision that has been charged. The watchers of a stream share their scans. */
  #scannedFrom = Infinity;
  #history: "idle" | "waiting" | "admitted" = "idle";
  /** The size of the batch that waited. The next batch may belong to another watcher. */
  #paidBytes = 0;

  constructor(state: Enforcement, request: { readonly isOpen: boolean; readonly method: string }) {
    this.#state = state;
    this.#request = request;
    this.#isLock = request.method === LOCK || request.method === CAMPAIGN;
  }

  /** Called for each create request. Returns the reads that it costs. */
  price(startRevision: number): number {
    this.excess = null;
    const { revision, compactRevision } = this.#state.host.replica;
    if (startRevision < Math.max(1, compactRevision)) return 1;
    const revisions = Math.max(0, Math.min(revision, this.#scannedFrom) - startRevision);
    this.#scannedFrom = Math.min(this.#scannedFrom, startRevision);
    return 1 + Math.floor(revisions / KEYS_PER_READ);
  }

  /** Counts a new watcher, or returns the limit that rejects it. */
  add(caller: Caller): Excess | null {
    const excess = this.excess ?? this.#excessOf(caller);
    if (excess !== null && this.#state.isEnforcing) return excess;
    if (excess !== null) this.#state.record(caller, excess, "allowed");
    this.count++;
    caller.watches++;
    if (this.#isLock) caller.waitingLocks++;
    return null;
  }

  /** Waiting locks have a separate bound, because their callers open no watches themselves. */
  #excessOf(caller: Caller): Excess | null {
    const limit = "max-watches";
    const maxWatches = caller.rule?.[limit] ?? Infinity;
    const { watches, waitingLocks } = caller;
    if (!this.#isLock) return watches - waitingLocks < maxWatches ? null : caller.excess(limit);
    if (waitingLocks < Math.max(maxWatches, MAX_WAITING_LOCKS)) return null;
    return { limit, text: `${caller.label} already waits for ${waitingLocks} locks` };
  }

  remove(caller: Caller, count: number): void {
    this.count -= count;
    caller.watches -= count;
    if (this.#isLock) caller.waitingLocks -= count;
    this.#scannedFrom = Infinity;
  }

  /** Charges a batch of past events, or returns false and queues for the caller's next turn. */
  admitHistory(caller: Caller, sizeBytes: number): boolean {
    const { bytes } = caller.limiters;
    if (this.#history === "admitted" || bytes === null) {
      this.#history = "idle";
      bytes?.charge(sizeBytes - this.#paidBytes);
      return true;
    }
    if (this.#history === "waiting") return false;
    if (bytes.tryAdmit(sizeBytes)) return true;
    if (!this.#state.isEnforcing) {
      this.#state.record(caller, bytes.excess, "allowed");
      return true;
    }
    const isQueued = bytes.enqueue({
      request: this.#request,
      cost: sizeBytes,
      sizeBytes: 0,
      maxWaitMs: Infinity,
      settle: () => {
        this.#history = "admitted";
      },
    });
    if (!isQueued) return false;
    this.#history = "waiting";
    this.#paidBytes = sizeBytes;
    this.#state.record(caller, bytes.excess, "delayed");
    return false;
  }
}
