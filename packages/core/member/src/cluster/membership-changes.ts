/**
 * Lists the members and proposes membership changes. A change has no server-side timeout: without a
 * quorum it waits until the caller cancels. docs/spec/api.md 6.
 *
 * A change is acknowledged only after the commit index that covers it is durable. Otherwise this
 * member could restart with the previous voters, and wait for one that has been shut down since.
 */

import type { Clock } from "@kvorum/base";
import { type etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import {
  type ApplyOutcome,
  checkAddMember,
  checkLastVoter,
  checkPromoteMember,
  checkRemoveMember,
  type Members,
  type ReconfigurationView,
} from "@kvorum/store";
import type { Membership, Reading } from "../common/interfaces.ts";
import { MAX_WAITING_CHANGES } from "../common/limits.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { RequestIds } from "../log/request-ids.ts";
import type { PeerLinks } from "../peers/peer-links.ts";
import type { AbsentVoter } from "./absent-voter.ts";

/** Receives null if the change was applied, otherwise the error. */
export type ChangeSettled = (error: RequestError | null) => void;

/** A member that has been connected for this long is considered healthy. */
const HEALTHY_AFTER_MS = 5000;

export interface MembershipChangesOptions {
  readonly localId: bigint;
  readonly members: Pick<Members, "list" | "isRemoved">;
  readonly ids: RequestIds;
  readonly loop: Pick<
    EffectLoop,
    "proposeConfChange" | "syncCommitIndex" | "hasStopped" | "changesCount"
  >;
  readonly links: Pick<PeerLinks, "isActive" | "isActiveSince" | "isStalled">;
  readonly clock: Clock;
  readonly reads: Pick<Reading, "afterReadIndex">;
  readonly absentVoter: Pick<AbsentVoter, "is" | "excludeVoter">;
  /** --strict-reconfig-check. */
  readonly isStrict: boolean;
}

export class MembershipChanges implements Membership {
  readonly isStrict: boolean;
  readonly #options: MembershipChangesOptions;
  readonly #waiting = new Map<bigint, ChangeSettled>();
  /**
   * Member removals that raft already treats as having happened, by request ID. Each removal is
   * proposed again until it is applied.
   */
  readonly #due = new Map<bigint, () => void>();
  /** The requests in `#waiting` that only wait for the sync of the commit index. */
  readonly #syncing = new Set<bigint>();
  /** Changes that were passed to a leader that has been lost. */
  #orphanedIds: bigint[] = [];

  constructor(options: MembershipChangesOptions) {
    this.#options = options;
    this.isStrict = options.isStrict;
  }

  list(): readonly etcdserverpb.Member[] {
    return this.#options.members.list.map((member) => ({
      ID: member.id,
      name: member.name,
      peerURLs: [...member.peerUrls],
      clientURLs: [...member.clientUrls],
      isLearner: member.isLearner,
    }));
  }

  view(): ReconfigurationView {
    const { clock, links, localId, members } = this.#options;
    const sinceMs = clock.monotonicMs() - HEALTHY_AFTER_MS;
    return {
      members: members.list,
      localId,
      isActive: (id) => links.isActiveSince(id, sinceMs),
      isConnected: (id) => links.isActive(id),
      isStalled: (id) => links.isStalled(id),
    };
  }

  propose(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: ChangeSettled,
  ): () => void {
    const { absentVoter, loop } = this.#options;
    const rejection = loop.hasStopped
      ? new RequestError("Stopped")
      : this.#waiting.size >= MAX_WAITING_CHANGES
        ? new RequestError("TooManyRequests")
        : null;
    if (rejection !== null) {
      settled(rejection);
      return () => {};
    }
    const isRemoval = change.type === raftpb.ConfChangeType.ConfChangeRemoveNode;
    if (isRemoval && absentVoter.is(change.nodeId)) return this.#removeAbsentVoter(change, settled);
    const id = this.#options.ids.next();
    this.#waiting.set(id, settled);
    this.#propose({ ...change, id });
    return () => {
      this.#waiting.delete(id);
    };
  }

  #isUnapplied(id: bigint): boolean {
    return this.#waiting.has(id) && !this.#syncing.has(id);
  }

  #propose(change: raftpb.ConfChange): void {
    const { loop } = this.#options;
    const { changesCount } = loop;
    loop.proposeConfChange(change, () => {
      if (!this.#isUnapplied(change.id)) return false;
      if (loop.changesCount === changesCount || this.#due.has(change.id)) return true;
      const rejection = this.rejectionOf(change);
      if (rejection !== null) this.#settle(change.id, rejection);
      return rejection === null;
    });
  }

  /**
   * Revalidates a change that was queued behind other changes. Changes that are individually safe
   * can cause a loss of quorum when combined.
   */
  rejectionOf({ type, nodeId }: Pick<raftpb.ConfChange, "type" | "nodeId">): RequestError | null {
    const { ConfChangeAddLearnerNode, ConfChangeAddNode, ConfChangeRemoveNode } =
      raftpb.ConfChangeType;
    const view = this.view();
    if (!this.isStrict) {
      return type === ConfChangeRemoveNode ? checkLastVoter(view.members, nodeId) : null;
    }
    switch (type) {
      case ConfChangeAddNode: {
        const isKnown = view.members.some(({ id }) => id === nodeId);
        return isKnown
          ? checkPromoteMember(view, nodeId)
          : checkAddMember(view, { isLearner: false });
      }
      case ConfChangeAddLearnerNode:
        return checkAddMember(view, { isLearner: true });
      case ConfChangeRemoveNode:
        return checkRemoveMember(view, nodeId);
      default:
        return null;
    }
  }

  /**
   * Removes a voter without that voter's participation. The removal is proposed once this member
   * has become leader on its own. Raft treats the voter as removed as soon as this procedure
   * starts, but only the log entry makes that survive a restart. The removal is therefore always
   * proposed, even if the disk is slow or the caller has canceled.
   *
   * A Go leader accepts one change at a time and silently drops the others, so the removal is
   * proposed again whenever a different change is applied.
   */
  #removeAbsentVoter(
    change: Pick<raftpb.ConfChange, "type" | "nodeId" | "context">,
    settled: ChangeSettled,
  ): () => void {
    const { absentVoter, ids, reads } = this.#options;
    absentVoter.excludeVoter(change.nodeId);
    const id = ids.next();
    let isWanted = true;
    this.#waiting.set(id, (error) => {
      if (isWanted) settled(error);
    });
    const proposeWhenLeading = (): void => {
      reads.afterReadIndex((error) => {
        if (!this.#isUnapplied(id)) return;
        if (error === null) this.#propose({ ...change, id });
        else if (error.code === "Stopped") this.#settle(id, error);
        else proposeWhenLeading();
      });
    };
    this.#due.set(id, proposeWhenLeading);
    proposeWhenLeading();
    return () => {
      isWanted = false;
    };
  }

  /** Call when a ConfChange entry has been applied, whichever member proposed it. */
  applied(outcome: ApplyOutcome): void {
    const { localId, members } = this.#options;
    const { requestId, error } = outcome;
    // A removed member is about to stop, possibly before a slow disk has synced.
    if (error !== null || members.isRemoved(localId)) this.#settle(requestId, error);
    else if (this.#waiting.has(requestId)) this.#settleWhenDurable(requestId);
    for (const proposeAgain of this.#due.values()) proposeAgain();
  }

  /**
   * Calls `settled` once the changes that other members have acknowledged also survive a crash of
   * this member, or with the error of the read index.
   */
  syncAcknowledged(settled: ChangeSettled): void {
    const { ids, reads } = this.#options;
    const id = ids.next();
    this.#waiting.set(id, settled);
    this.#syncing.add(id);
    reads.afterReadIndex((error) => {
      if (error === null) this.#settleWhenDurable(id);
      else this.#settle(id, error);
    });
  }

  #settleWhenDurable(id: bigint): void {
    this.#due.delete(id);
    this.#syncing.add(id);
    this.#options.loop.syncCommitIndex(() => this.#settle(id, null));
  }

  #settle(id: bigint, error: RequestError | null): void {
    const settled = this.#waiting.get(id);
    this.#waiting.delete(id);
    this.#due.delete(id);
    this.#syncing.delete(id);
    settled?.(error);
  }

  /** Like `PendingRequests.markOrphaned`. Removals that are proposed again are exempt. */
  markOrphaned(queuedIds: readonly bigint[]): void {
    const isInFlight = (id: bigint): boolean => !queuedIds.includes(id) && !this.#due.has(id);
    this.#orphanedIds = [...this.#waiting.keys()].filter(isInFlight);
  }

  /** Like `PendingRequests.failOrphaned`. */
  failOrphaned(): void {
    for (const id of this.#orphanedIds.splice(0)) {
      if (!this.#syncing.has(id)) this.#settle(id, new RequestError("TimeoutDueToLeaderFail"));
    }
  }

  failAll(error: RequestError): void {
    for (const id of [...this.#waiting.keys()]) this.#settle(id, error);
  }
}
