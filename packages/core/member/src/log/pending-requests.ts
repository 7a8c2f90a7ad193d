/**
 * Maps this member's proposals to their waiters. Each waiter is settled exactly once: by its
 * entry's outcome, a timeout, or shutdown.
 *
 * IDs are keyed by their low 48 bits, which are unique on this member (see RequestIds). Outcomes
 * with another member's prefix are ignored.
 */

import { assert, SequenceMap } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { RedirectFilter, Waiter } from "../common/interfaces.ts";

interface Pending {
  readonly idLow: number;
  readonly waiter: Waiter;
  readonly proposedMs: number;
}

const LOW_BITS = 0xffff_ffff_ffffn;

export class PendingRequests {
  readonly #prefix: number;
  readonly #pending = new SequenceMap<Pending>();
  /** Proposals that were passed to a leader that has been lost. */
  #orphanedIds: readonly number[] = [];

  constructor(prefix: number) {
    this.#prefix = prefix;
  }

  get count(): number {
    return this.#pending.size;
  }

  add(idLow: number, waiter: Waiter, nowMs: number): void {
    const { size } = this.#pending;
    this.#pending.set(idLow, { idLow, waiter, proposedMs: nowMs });
    assert(this.#pending.size > size, "a request ID is already pending");
  }

  /** Removes and returns the waiter of an applied entry. */
  take(requestId: bigint): Waiter | null {
    if (this.#pending.size === 0) return null;
    if (Number(requestId >> 48n) !== this.#prefix) return null;
    return this.withdraw(Number(requestId & LOW_BITS));
  }

  /** Whether a caller is still waiting for the outcome. */
  isWanted(idLow: number): boolean {
    const pending = this.#pending.get(idLow);
    return pending !== undefined && pending.waiter.isWanted !== false;
  }

  /** Whether a proposal belongs to a client's call, unlike the member's own cleanup and duties. */
  isFromClient(idLow: number): boolean {
    return this.#pending.get(idLow)?.waiter.origin !== undefined;
  }

  /** Reports to the caller that its proposal is being held. */
  markDeferred(idLow: number): void {
    this.#pending.get(idLow)?.waiter.origin?.markDeferred?.();
  }

  /** Removes a proposal that raft rejected and returns its waiter. */
  withdraw(idLow: number): Waiter | null {
    return this.#pending.take(idLow)?.waiter ?? null;
  }

  /** Removes the selected proposals among `ids` and returns their waiters. */
  withdrawSelected(ids: readonly number[], isSelected: RedirectFilter): Waiter[] {
    return ids.flatMap((id) => {
      const origin = this.#pending.get(id)?.waiter.origin;
      return origin !== undefined && isSelected(origin) ? [this.withdraw(id)!] : [];
    });
  }

  /**
   * Fails the requests proposed before `beforeMs`, each with the error from `errorOf`. These
   * requests may still take effect.
   */
  expire(beforeMs: number, errorOf: (proposedMs: number, idLow: number) => RequestError): number {
    let expired = 0;
    // IDs ascend in proposal order, so stop at the first request that has not timed out.
    for (let pending = this.#pending.first; pending !== undefined; pending = this.#pending.first) {
      if (pending.proposedMs >= beforeMs) break;
      this.#pending.take(pending.idLow);
      pending.waiter.failed(errorOf(pending.proposedMs, pending.idLow));
      expired++;
    }
    return expired;
  }

  /**
   * Marks all pending proposals except `queuedIds` as orphaned, because the leader was lost while
   * they were in flight.
   */
  markOrphaned(queuedIds: readonly number[]): void {
    const queued = new Set(queuedIds);
    this.#orphanedIds = this.#pending
      .values()
      .map(({ idLow }) => idLow)
      .filter((id) => !queued.has(id));
  }

  /**
   * Fails the orphaned proposals that are still pending and returns their number. Call when the
   * next leader's first entry is applied, because every surviving entry precedes that entry. The
   * outcome is still reported as unknown, because the old leader may only have been unreachable and
   * may forward the proposals later.
   */
  failOrphaned(): number {
    const waiters = this.#orphanedIds.flatMap((id) => this.withdraw(id) ?? []);
    this.#orphanedIds = [];
    for (const waiter of waiters) waiter.failed(new RequestError("TimeoutDueToLeaderFail"));
    return waiters.length;
  }

  failAll(error: RequestError): void {
    this.expire(Number.POSITIVE_INFINITY, () => error);
  }
}
