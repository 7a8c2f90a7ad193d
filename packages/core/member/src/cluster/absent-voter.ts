/**
 * Recovers a single-member cluster after a second voter was added but never started. Without that
 * voter, nothing can be committed, not even the entry that removes it. A member may proceed alone
 * only if it has started and the other voter has not, so the two voters can never remove each
 * other.
 */

import type { RawNode } from "@kvorum/raft";
import { type Members, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import type { Leadership } from "../leadership/leadership.ts";
import type { EffectLoop } from "../log/effect-loop.ts";
import type { PeerLinks } from "../peers/peer-links.ts";

export interface AbsentVoterOptions {
  readonly localId: bigint;
  readonly members: Pick<Members, "list">;
  readonly node: Pick<RawNode, "excludeVoter" | "campaign">;
  readonly loop: Pick<EffectLoop, "run">;
  readonly links: Pick<PeerLinks, "isActive">;
  readonly leadership: Pick<
    Leadership,
    "isOnlyVoter" | "hasLeader" | "isLeader" | "configurationChanged"
  >;
  readonly logger: Pick<Logger, "warn">;
}

export class AbsentVoter {
  readonly #options: AbsentVoterOptions;

  constructor(options: AbsentVoterOptions) {
    this.#options = options;
  }

  /** Whether `id` is the other voter in a two-voter cluster and has never started. */
  is(id: bigint): boolean {
    const { leadership, links, localId, members } = this.#options;
    // The removal of the other voter is already in progress.
    if (leadership.isOnlyVoter) return false;
    const voters = members.list.filter(({ isLearner }) => !isLearner);
    const other = voters.find((member) => member.id === id);
    const own = voters.find((member) => member.id === localId);
    if (voters.length !== 2 || other === undefined || own === undefined || other === own) {
      return false;
    }
    const isFollower = leadership.hasLeader && !leadership.isLeader;
    return own.name !== "" && other.name === "" && !isFollower && !links.isActive(id);
  }

  /** Makes this member campaign and lead without the vote of `id`. */
  excludeVoter(id: bigint): void {
    const { leadership, logger, loop, node } = this.#options;
    logger.warn("removing a voter that never started, without waiting for its vote", {
      "removed-remote-peer-id": memberIdText(id),
    });
    loop.run(() => {
      node.excludeVoter(id);
      node.campaign();
    });
    leadership.configurationChanged();
  }
}
