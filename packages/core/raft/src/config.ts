/**
 * Raft configuration options and their validation. See docs/spec/raft.md 3 for etcd's names and
 * values.
 */

import { assert } from "@kvorum/base";
import { DEFAULT_MAX_INFLIGHT_MESSAGES, DEFAULT_MAX_MESSAGE_BYTES } from "./limits.ts";
import { type RaftLogger, SILENT } from "./logging.ts";
import { isLocalThread, NONE } from "./messages.ts";
import type { LogArchive, Storage } from "./storage.ts";

export interface RaftConfig {
  /** The local member's id. Must not be zero or one of the two reserved local thread ids. */
  readonly id: bigint;
  readonly storage: Storage;
  /**
   * Returns a uniform integer in [0, bound). The only source of randomness, used to randomize
   * election timeouts.
   */
  readonly draw: (bound: number) => number;
  /**
   * Minimum number of ticks without a message from the leader before an election starts. Must
   * exceed heartbeatTicks.
   */
  readonly electionTicks: number;
  /** Ticks between heartbeats of a leader; at least 1. */
  readonly heartbeatTicks: number;
  /**
   * The applied index at restart. Entries up to this index are not applied again. If 0, the
   * snapshot's index is used.
   */
  readonly applied?: number;
  /** Maximum encoded size of the entries in one append, in bytes. 0 means one entry per append. */
  readonly maxMessageBytes?: number;
  /**
   * Maximum encoded size, in bytes, of the entries that have been handed to the application but not
   * yet acknowledged as applied. If 0, maxMessageBytes is used.
   */
  readonly maxApplyingBytes?: number;
  /**
   * With asyncStorageWrites, how many committed entries, and how many payload bytes, may be applied
   * before they are in local storage. Both default to 0. A conf change always waits for storage.
   */
  readonly maxEarlyEntries?: number;
  readonly maxEarlyBytes?: number;
  /**
   * Maximum payload bytes of a leader's uncommitted entries. Proposals that would exceed the limit
   * are dropped. 0 means unlimited.
   */
  readonly maxUncommittedBytes?: number;
  /** Maximum number of in-flight appends per follower. Must be at least 1. */
  readonly maxInflightMessages?: number;
  /**
   * Maximum payload bytes of in-flight appends per follower. Must be 0 (unlimited) or at least
   * maxMessageBytes.
   */
  readonly maxInflightBytes?: number;
  /**
   * If true, a leader steps down when it loses contact with a quorum, and followers ignore vote
   * requests while they have a live leader.
   */
  readonly checkQuorum?: boolean;
  /** Whether elections start with a pre-vote phase, which does not disrupt other members. */
  readonly preVote?: boolean;
  /**
   * Whether a pre-candidate abandons its pre-vote in favour of an equally eligible pre-candidate
   * with a higher id. Without this option, two surviving members that time out within one round
   * trip split the vote, and no leader is elected for another timeout.
   */
  readonly yieldPreVotes?: boolean;
  /**
   * If true, a leader marks an append that only carries the commit index as needing no response,
   * provided that the response would add no information. Followers that do not support the mark
   * still respond.
   */
  readonly quietCommits?: boolean;
  /** Provides compacted entries to lagging followers. Without it, they receive a snapshot. */
  readonly archive?: LogArchive | null;
  /** Whether storage writes are asynchronous and acknowledged by messages. See Ready. */
  readonly asyncStorageWrites?: boolean;
  /** Receives the core's log lines. Optional; the core behaves the same without it. */
  readonly logger?: RaftLogger;
}

/**
 * A RaftConfig with all defaults filled in. Zeros that mean "unlimited" or "same as another option"
 * are replaced by their effective values.
 */
export interface ResolvedConfig extends Required<RaftConfig> {}

/** Fills in defaults and validates the options. Throws an AssertionError if they are invalid. */
export function resolveConfig(config: RaftConfig): ResolvedConfig {
  const maxMessageBytes = config.maxMessageBytes ?? DEFAULT_MAX_MESSAGE_BYTES;
  const resolved: ResolvedConfig = {
    id: config.id,
    storage: config.storage,
    draw: config.draw,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    applied: config.applied ?? 0,
    maxMessageBytes,
    maxApplyingBytes: config.maxApplyingBytes || maxMessageBytes,
    maxEarlyEntries: config.maxEarlyEntries ?? 0,
    maxEarlyBytes: config.maxEarlyBytes ?? 0,
    maxUncommittedBytes: config.maxUncommittedBytes || Number.POSITIVE_INFINITY,
    maxInflightMessages: config.maxInflightMessages ?? DEFAULT_MAX_INFLIGHT_MESSAGES,
    maxInflightBytes: config.maxInflightBytes ?? 0,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    yieldPreVotes: config.yieldPreVotes ?? false,
    archive: config.archive ?? null,
    quietCommits: config.quietCommits ?? false,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    logger: config.logger ?? SILENT,
  };
  validate(resolved);
  return resolved;
}

function validate(config: ResolvedConfig): void {
  assert(
    config.id !== NONE && !isLocalThread(config.id) && config.id === BigInt.asUintN(64, config.id),
    "the id of a member is a 64-bit integer other than zero and the two local threads",
  );
  assert(
    Number.isSafeInteger(config.heartbeatTicks) && config.heartbeatTicks > 0,
    "heartbeat ticks must be greater than 0",
  );
  assert(
    Number.isSafeInteger(config.electionTicks) && config.electionTicks > config.heartbeatTicks,
    "election ticks must be greater than heartbeat ticks",
  );
  assert(Number.isSafeInteger(config.applied) && config.applied >= 0, "applied index is invalid");
  assert(config.maxMessageBytes >= 0, "max message bytes must not be negative");
  assert(config.maxApplyingBytes >= 0, "max applying bytes must not be negative");
  assert(config.maxUncommittedBytes > 0, "max uncommitted bytes must not be negative");
  assert(config.maxInflightMessages > 0, "max inflight messages must be greater than 0");
  assert(
    config.maxInflightBytes === 0 || config.maxInflightBytes >= config.maxMessageBytes,
    "max inflight bytes must be at least max message bytes",
  );
}
