/**
 * Promotes a learner to a voter. Only the leader knows whether the learner is in sync, so other
 * members forward the request to the leader's peer URLs. docs/spec/apply.md 11.
 */

import { messageOf } from "@kvorum/base";
import type { PeerRequests } from "@kvorum/peer";
import { type etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import { checkPromoteMember, encodeConfChangeContext } from "@kvorum/store";
import type { Membership } from "../common/interfaces.ts";
import type { MemberMetrics } from "../common/member-metrics.ts";
import { LeaderForwarding, type LeaderForwardingPorts } from "../leadership/leader-forwarding.ts";
import type { MembershipChanges } from "./membership-changes.ts";

/** Fraction of the leader's log that a learner must have before it can be promoted. */
const READY_SHARE = 0.9;
/** How long a follower delays the leader's response, so that the promotion is durable locally too. */
const MAX_SYNC_WAIT_MS = 1000;

export interface PromotionsOptions {
  readonly localId: bigint;
  readonly membership: Membership & Pick<MembershipChanges, "syncAcknowledged">;
  readonly node: RawNode;
  readonly requests: Pick<PeerRequests, "promote">;
  readonly way: LeaderForwardingPorts;
  readonly metrics: Pick<MemberMetrics, "learnerPromoteSuccesses" | "learnerPromoteFailures">;
}

export class Promotions {
  readonly #options: PromotionsOptions;
  readonly #forwarding: LeaderForwarding;

  constructor(options: PromotionsOptions) {
    this.#options = options;
    this.#forwarding = new LeaderForwarding(options.way);
  }

  /** Rejects with a RequestError. */
  async promote(
    id: bigint,
    credentials: () => Promise<string>,
  ): Promise<readonly etcdserverpb.Member[]> {
    const { requests } = this.#options;
    const { members, isForwarded } = await this.#forwarding.forward({
      here: async () => ({ members: await this.#judge(id), isForwarded: false }),
      there: async (urls, limits) => ({
        members: await requests.promote(urls, id, { ...limits, token: await credentials() }),
        isForwarded: true,
      }),
      isWanted: () => true,
    });
    if (isForwarded) await this.#waitForSync();
    return members;
  }

  stop(): void {
    this.#forwarding.stop();
  }

  /** The promotion has taken effect, so a follower that lags must not report a failure. */
  #waitForSync(): Promise<void> {
    const { membership, way } = this.#options;
    return new Promise((resolve, reject) => {
      const limit = way.timers.after(MAX_SYNC_WAIT_MS, resolve);
      membership.syncAcknowledged((error) => {
        if (error !== null && error.code !== "Stopped") return;
        limit.cancel();
        if (error === null) resolve();
        else reject(error);
      });
    });
  }

  async #judge(id: bigint): Promise<readonly etcdserverpb.Member[]> {
    const { metrics } = this.#options;
    try {
      // Validate against a membership that includes every entry known to be committed.
      await this.#forwarding.catchUp();
      const members = await this.#promoteHere(id);
      metrics.learnerPromoteSuccesses.increment();
      return members;
    } catch (error) {
      const reason = messageOf(error);
      metrics.learnerPromoteFailures.child(reason).increment();
      throw error;
    }
  }

  /**
   * Proposes the promotion with a timeout, because the proposal is silently dropped if this member
   * loses leadership.
   */
  #promoteHere(id: bigint): Promise<readonly etcdserverpb.Member[]> {
    const { localId, membership, node, way } = this.#options;
    return new Promise((resolve, reject) => {
      const { progress } = node.status();
      const learner = progress.find((one) => one.id === id);
      if (learner === undefined) throw new RequestError("MemberNotFound");
      const own = progress.find((one) => one.id === localId);
      if (own !== undefined && learner.match < own.match * READY_SHARE) {
        throw new RequestError("LearnerNotReady");
      }
      if (membership.isStrict) {
        const rejection = checkPromoteMember(membership.view(), id);
        if (rejection !== null) throw rejection;
      }
      const promoted = { id, name: "", peerUrls: [], clientUrls: [], isLearner: false };
      const change = {
        type: raftpb.ConfChangeType.ConfChangeAddNode,
        nodeId: id,
        context: encodeConfChangeContext({ member: promoted, isPromote: true }),
      };
      const limit = way.timers.after(way.requestTimeoutMs, () => {
        abort();
        reject(new RequestError("Timeout"));
      });
      const abort = membership.propose(change, (error) => {
        limit.cancel();
        if (error === null) resolve(membership.list());
        else reject(error);
      });
    });
  }
}
