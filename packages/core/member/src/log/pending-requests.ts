/**
 * Maps this member's proposals to their waiters. Each waiter is settled exactly once: by its
 * entry's outcome, the loss of its leader, a timeout, or shutdown.
 * docs/decisions/0019-bound-writes.md describes which proposals are submitted again.
 *
 * IDs are keyed by their low 48 bits, which are unique on this member (see RequestIds). Outcomes
 * with another member's prefix are ignored.
 */

import { assert, SequenceMap } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Counter } from "@kvorum/telemetry";
import type { RedirectFilter, Waiter } from "../common/interfaces.ts";
import { MAX_RETAINED_BYTES } from "../common/limits.ts";
import { type LossCause, mayResubmit } from "./resubmission-rule.ts";

/** Only a call's writes can be bound to a term. */
export type ProposalKind = "write" | "unbindable";

/**
 * - `queued`: waiting in the inbox. Any other state can follow.
 * - `appended`: in the log of this member, which was the leader.
 * - `bound`: forwarded with its term, so that only that term's leader can append it.
 * - `unbound`: forwarded without a term, so that any later leader can append it too.
 *
 * An `appended` or `bound` write returns to `queued` if it is lost.
 */
type State = "queued" | "appended" | "bound" | "unbound";

interface Pending {
  readonly idLow: number;
  readonly waiter: Waiter;
  readonly proposedMs: number;
  readonly kind: ProposalKind;
  state: State;
  /** The term in which the proposal was last passed to raft. */
  term: number;
  /** The entry of a write, while it is in flight and may be submitted again. */
  data: Uint8Array | null;
  /** The latest term that has followed `term` through leadership transfers alone. */
  transferredTerm: number;
  /** Why it last returned to `queued`, or null if it never has. */
  lossCause: LossCause | null;
}

/** Whether the proposal can enter the log only in its term. */
function isConfined({ state }: Pending): boolean {
  return state === "appended" || state === "bound";
}

function moveTo(pending: Pending, state: State): void {
  const isAllowed = state === "queued" ? isConfined(pending) : pending.state === "queued";
  assert(isAllowed, "a proposal could be appended twice");
  pending.state = state;
}

function causeOfLoss({ state, transferredTerm }: Pending, nextTerm: number): LossCause {
  if (transferredTerm >= nextTerm) return "transfer";
  return state === "appended" ? "deposed" : "lost leader";
}

/** A write that is not in the log, and whose earlier submission can never enter it. */
export interface LostWrite {
  readonly idLow: number;
  readonly data: Uint8Array;
}

const LOW_BITS = 0xffff_ffff_ffffn;

export class PendingRequests {
  readonly #prefix: number;
  readonly #failures: Pick<Counter, "add"> | undefined;
  readonly #pending = new SequenceMap<Pending>();
  #retainedBytes = 0;
  /** The member's own proposals that were passed to a leader that has been lost. */
  #orphanedIds: number[] = [];

  /** @param failures - counts the proposals that are lost with a leader. */
  constructor(prefix: number, failures?: Pick<Counter, "add">) {
    this.#failures = failures;
    this.#prefix = prefix;
  }

  get count(): number {
    return this.#pending.size;
  }

  add(idLow: number, waiter: Waiter, nowMs: number, kind: ProposalKind = "unbindable"): void {
    const { size } = this.#pending;
    this.#pending.set(idLow, {
      idLow,
      waiter,
      proposedMs: nowMs,
      kind,
      state: "queued",
      term: 0,
      data: null,
      transferredTerm: 0,
      lossCause: null,
    });
    assert(this.#pending.size > size, "a request ID is already pending");
  }

  /** Removes and returns the waiter of an applied entry. */
  take(requestId: bigint): Waiter | null {
    if (this.#pending.size === 0) return null;
    if (Number(requestId >> 48n) !== this.#prefix) return null;
    return this.withdraw(Number(requestId & LOW_BITS));
  }

  /**
   * Like `take`, for a peer's rejection. That of a requeued write is ignored, because it may refer to
   * the earlier submission, whatever its term.
   */
  takeRejected(requestId: bigint): Waiter | null {
    return this.isRequeued(Number(requestId & LOW_BITS)) ? null : this.take(requestId);
  }

  /** Whether a write has been queued again at least once. */
  isRequeued(idLow: number): boolean {
    return (this.#pending.get(idLow)?.lossCause ?? null) !== null;
  }

  /** Whether a requeued write may be submitted now. */
  mayResubmit(idLow: number, nowMs: number): boolean {
    const { lossCause, waiter, proposedMs } = this.#pending.get(idLow)!;
    assert(lossCause !== null, "the write was not lost");
    const { origin } = waiter;
    return origin !== undefined && mayResubmit(lossCause, origin.requester, nowMs - proposedMs);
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
    const pending = this.#pending.take(idLow);
    if (pending === undefined) return null;
    this.#releaseData(pending);
    return pending.waiter;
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
   * requests may still take effect, unless `isQueued` says that raft has never seen them.
   */
  expire(
    beforeMs: number,
    errorOf: (proposedMs: number, isQueued: boolean) => RequestError,
  ): number {
    let expired = 0;
    // IDs ascend in proposal order, so stop at the first request that has not timed out.
    for (let pending = this.#pending.first; pending !== undefined; pending = this.#pending.first) {
      if (pending.proposedMs >= beforeMs) break;
      this.withdraw(pending.idLow);
      const isUnseen = pending.state === "queued" && pending.lossCause === null;
      pending.waiter.failed(errorOf(pending.proposedMs, isUnseen));
      expired++;
    }
    return expired;
  }

  /**
   * Records that a proposal is being passed to raft. Returns true if it is bound to `term`.
   * @param data - the entry, or null if no write may be bound now.
   */
  submitted(idLow: number, data: Uint8Array | null, term: number, isLeader: boolean): boolean {
    const pending = this.#pending.get(idLow)!;
    const isBound =
      data !== null && pending.kind !== "unbindable" && this.#retainedBytes < MAX_RETAINED_BYTES;
    pending.term = term;
    pending.transferredTerm = term;
    if (isLeader) moveTo(pending, "appended");
    else moveTo(pending, isBound ? "bound" : "unbound");
    if (isBound) {
      pending.data = data;
      this.#retainedBytes += data.length;
    }
    return isBound;
  }

  /**
   * Records that the leader of `term` has asked a successor to campaign.
   * @param isHandingOver - whether this member is a leader whose transfer has not timed out.
   */
  markTransferred(term: number, isHandingOver: boolean): void {
    for (const pending of this.#pending) {
      const hasTimedOut = pending.state === "appended" && pending.term === term && !isHandingOver;
      if (pending.transferredTerm === term && !hasTimedOut) pending.transferredTerm++;
    }
  }

  /** Call when a snapshot replaces the store. It may contain any write that is in flight. */
  forbidResubmission(): void {
    for (const pending of this.#pending) this.#releaseData(pending);
  }

  /**
   * Call when an entry or snapshot of `term` is applied, after which no entry of an earlier term can
   * follow. Returns the writes to queue again, in order, and the IDs of the proposals to fail.
   */
  collectLost(term: number): { writes: LostWrite[]; failedIds: number[] } {
    const writes: LostWrite[] = [];
    const failedIds: number[] = [];
    for (const pending of this.#pending) {
      if (!isConfined(pending) || pending.term >= term) continue;
      const { idLow, data, waiter } = pending;
      if (data === null || waiter.isWanted === false) {
        failedIds.push(idLow);
        continue;
      }
      this.#releaseData(pending);
      pending.lossCause = causeOfLoss(pending, term);
      moveTo(pending, "queued");
      writes.push({ idLow, data });
    }
    return { writes, failedIds };
  }

  /** Fails those of the proposals that are still pending with TimeoutDueToLeaderFail. */
  failLost(ids: readonly number[]): void {
    const waiters = ids.flatMap((id) => this.withdraw(id) ?? []);
    this.#failures?.add(waiters.length);
    for (const waiter of waiters) waiter.failed(new RequestError("TimeoutDueToLeaderFail"));
  }

  /**
   * Marks the member's own proposals that are in flight as orphaned, because the leader was lost.
   * Clients' writes are exempt, because a late one could overwrite the client's next write,
   * and a late lease grant could recreate a lease that the client has since revoked.
   */
  markOrphaned(): void {
    this.#orphanedIds = [];
    for (const { idLow, state } of this.#pending) {
      if (state !== "queued" && !this.isFromClient(idLow)) this.#orphanedIds.push(idLow);
    }
  }

  /**
   * Fails the orphaned proposals that are still pending. Call when the
   * next leader's first entry is applied, because every surviving entry precedes that entry. The
   * outcome is still reported as unknown, because the old leader may only have been unreachable and
   * may forward the proposals later.
   */
  failOrphaned(): void {
    this.failLost(this.#orphanedIds.splice(0));
  }

  failAll(error: RequestError): void {
    this.expire(Number.POSITIVE_INFINITY, () => error);
  }

  #releaseData(pending: Pending): void {
    if (pending.data === null) return;
    this.#retainedBytes -= pending.data.length;
    pending.data = null;
  }
}
