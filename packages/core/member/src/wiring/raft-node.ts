/** Creates a member's raft node, with its limits, tick counts and logging. */

import { type LogArchive, RawNode } from "@kvorum/raft";
import type { MemberContext } from "./context.ts";

export function createRaftNode(context: MemberContext, archive: LogArchive): RawNode {
  const { disk, limits, settings } = context;
  const { random, logger } = context.environment;
  const node = new RawNode({
    id: disk.memberId,
    storage: disk.log,
    archive,
    draw: (bound) => random.below(bound),
    electionTicks: Math.floor(settings.electionTimeoutMs / settings.heartbeatIntervalMs),
    heartbeatTicks: 1,
    maxMessageBytes: limits.messageBytes,
    maxApplyingBytes: limits.applyingBytes,
    maxEarlyEntries: limits.earlyEntries,
    maxEarlyBytes: limits.earlyBytes,
    maxUncommittedBytes: limits.uncommittedBytes,
    maxInflightBytes: limits.inflightBytes,
    checkQuorum: true,
    preVote: settings.preVote,
    yieldPreVotes: true,
    quietCommits: true,
    asyncStorageWrites: true,
    logger: logger.named("raft"),
  });
  if (disk.initialPeers !== null) node.bootstrap(disk.initialPeers);
  return node;
}
