/** Creates a member's raft node, with its limits, tick counts and logging. */

import { type LogArchive, RawNode } from "@kvorum/raft";
import { flowLimits } from "../common/limits.ts";
import type { MemberEnvironment, MemberSettings } from "../common/member-options.ts";
import type { Disk } from "../disk/disk.ts";

export function createRaftNode(
  disk: Disk,
  settings: MemberSettings,
  { random, logger }: Pick<MemberEnvironment, "random" | "logger">,
  archive: LogArchive,
): RawNode {
  const limits = flowLimits(settings.flowLimits);
  const node = new RawNode({
    id: disk.memberId,
    storage: disk.log,
    archive,
    draw: (bound) => random.below(bound),
    electionTicks: Math.floor(settings.electionTimeoutMs / settings.heartbeatIntervalMs),
    heartbeatTicks: 1,
    maxMessageBytes: limits.messageBytes,
    maxApplyingBytes: limits.applyingBytes,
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
