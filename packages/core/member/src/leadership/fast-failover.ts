/**
 * Starts an election as soon as the leader's process is known to have exited, instead of after an
 * election timeout. docs/decisions/0012-fast-failover.md.
 *
 * The member clears its known leader, so that it grants pre-votes, and starts a pre-vote itself
 * after a short delay. A member that still receives messages from the leader ignores the pre-vote,
 * so the leader is replaced only if a quorum has lost contact with it. Raft's election timer keeps
 * running as the fallback.
 */

import { backoff, type Clock, type TimerHandle, type Timers } from "@kvorum/base";
import type { RawNode } from "@kvorum/raft";
import type { Logger } from "@kvorum/telemetry";
import type { MemberSettings } from "../common/member-options.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { PeerLinks } from "../peers/peer-links.ts";

// The delays are fractions of the heartbeat interval, which operators scale to their network.
/** The initial delay, which gives the other followers time to detect the leader's exit too. */
const FIRST_DELAY = 1 / 20;
/** The extra delay for each voter that campaigns before this member, to avoid a split vote. */
const STAGGER = 1 / 4;
/** The delay before the first retry. It doubles for each further retry. */
const RETRY_DELAY = 1 / 2;

export interface FastFailoverOptions {
  readonly id: bigint;
  readonly node: RawNode;
  readonly loop: Pick<EffectLoop, "run">;
  readonly links: Pick<PeerLinks, "hasQuorumSince" | "isActive">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly settings: Pick<
    MemberSettings,
    "fastFailover" | "preVote" | "heartbeatIntervalMs" | "electionTimeoutMs"
  >;
  readonly logger: Logger;
}

export class FastFailover {
  readonly #options: FastFailoverOptions;
  /** The last term that is known to have no leader, and when this member cleared its known leader. */
  #lost: { term: number; readonly atMs: number } | null = null;
  #timer: TimerHandle | null = null;
  #hasStopped = false;

  constructor(options: FastFailoverOptions) {
    this.#options = options;
  }

  /**
   * Whether a fast failover started less than an election timeout ago. A leader that is elected
   * during that time is elected early.
   */
  get isRecent(): boolean {
    const { clock, settings } = this.#options;
    return (
      this.#lost !== null && clock.monotonicMs() - this.#lost.atMs < settings.electionTimeoutMs
    );
  }

  /** Handles the transport's report that a peer is down. */
  peerDown(peerId: bigint): void {
    // The transport stays open while a stopping member finishes its writes.
    if (this.#hasStopped) return;
    const { node, loop, links, clock, settings, logger } = this.#options;
    // Without pre-vote, a single follower's campaign would raise the term and depose the leader.
    if (!settings.fastFailover || !settings.preVote || node.lead !== peerId) return;
    const atMs = clock.monotonicMs();
    // If the other links are down too, the cause is more likely the network or a shared proxy.
    if (!links.hasQuorumSince(atMs)) return;
    logger.info("leader closed all streams and refuses connections; starting fast failover", {
      "leader-id": peerId.toString(16),
    });
    this.#lost = { term: node.term, atMs };
    loop.run(() => node.forgetLeader());
    this.#campaignAfter(
      settings.heartbeatIntervalMs * (FIRST_DELAY + STAGGER * this.#earlierVotersCount()),
    );
  }

  stop(): void {
    this.#hasStopped = true;
    this.#timer?.cancel();
  }

  /** Higher IDs campaign first, because raft resolves concurrent pre-votes in their favor. */
  #earlierVotersCount(): number {
    const { id, node, links } = this.#options;
    const voters = node.status().configuration.voters;
    return voters.filter((voter) => voter > id && links.isActive(voter)).length;
  }

  #campaignAfter(delayMs: number, retries = 0): void {
    const { node, loop, links, settings, timers } = this.#options;
    this.#timer?.cancel();
    this.#timer = timers.after(delayMs, () => {
      const lost = this.#lost!;
      if (node.isLearner || node.lead !== 0n) return;
      if (!this.isRecent || !links.hasQuorumSince(lost.atMs)) return;
      if (this.#isVoteSplit()) lost.term = node.term;
      // In a later term, an election is in progress, and a campaign would interrupt it.
      if (node.term === lost.term) loop.run(() => node.campaign());
      // Schedule a retry, because the vote may split, and followers that have not yet noticed the
      // leader's exit ignore the pre-vote.
      const retryDelayMs = backoff(retries, settings.heartbeatIntervalMs * RETRY_DELAY);
      this.#campaignAfter(retryDelayMs, retries + 1);
    });
  }

  /**
   * Whether every connected voter has responded without electing this candidate. Raft would wait
   * for the former leader's vote until the election timeout.
   */
  #isVoteSplit(): boolean {
    const { node, links } = this.#options;
    if (node.role !== "candidate") return false;
    const { voters } = node.status().configuration;
    return voters.every((voter) => node.hasVoteResponse(voter) || !links.isActive(voter));
  }
}
