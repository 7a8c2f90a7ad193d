/** A member's limits, each with its unit, its reason, and the behavior when it is reached. */

import { assert, BUDGET_MS } from "@kvorum/base";
import { DEFAULT_TRANSPORT_LIMITS } from "@kvorum/peer";
import { DEFAULT_MAX_MESSAGE_BYTES } from "@kvorum/raft";

// Proposals -----------------------------------------------------------------------------------

/**
 * Base request timeout in milliseconds; two election timeouts are added to it. A request that times
 * out fails, and whether it took effect is unknown.
 */
export const REQUEST_TIMEOUT_BASE_MS = 5000;

export function requestTimeoutMs(electionTimeoutMs: number): number {
  return REQUEST_TIMEOUT_BASE_MS + 2 * electionTimeoutMs;
}

/**
 * The maximum size of a v2 entry. Larger entries fail with RequestTooLarge. The server checks
 * --max-request-bytes separately for v2 writes, because v2 deletes are exempt from that flag.
 */
export const MAX_KEYSPACE_ENTRY_BYTES = 16 << 20;

/**
 * Backpressure limit on committed but unapplied entries. When it is reached, proposals fail with
 * TooManyRequests.
 */
export const MAX_UNAPPLIED_ENTRIES = 5000;

/**
 * Backpressure limit on unflushed backend bytes. At or above it, proposals fail with
 * TooManyRequests and entries from peers are dropped, so that a slow disk cannot exhaust memory.
 */
export const MAX_PENDING_BACKEND_BYTES = 512 << 20;

/** Limit on the payload bytes of uncommitted entries. Above it, raft drops proposals. */
export const MAX_UNCOMMITTED_BYTES = 256 << 20;

/**
 * Limit on the bytes of local proposals that wait for a leader, or for capacity on the link to it.
 * Above it, proposals fail with TooManyRequests.
 */
export const MAX_QUEUED_BYTES = MAX_UNCOMMITTED_BYTES;

/**
 * Limit on the bytes of in-flight writes that are retained for resubmission. Further writes are
 * submitted without being bound to a term.
 */
export const MAX_RETAINED_BYTES = 64 << 20;

/**
 * Limit on the messages that a follower's proposals are split into per event-loop iteration. Further
 * proposals wait, because the transport's queues also count messages.
 */
export const MAX_PROPOSAL_MESSAGES = 16;

/**
 * Limits on the number and total size of forwarded proposal messages that the leader queues while
 * it cannot accept them. Raft drops any further messages, and their clients time out.
 */
export const MAX_FORWARDED = 1000;
export const MAX_FORWARDED_BYTES = 64 << 20;

/** How long a forwarded proposal may stay queued, in milliseconds. */
export const FORWARDED_WAIT_MS = 5000;

/**
 * An HTTP client's write is resubmitted only up to this age, which covers a fast failover. After that,
 * the client may have timed out and sent a newer write.
 */
export const MAX_HTTP_RESUBMIT_AGE_MS = 500;

/** After this many missed heartbeats, a follower holds its proposals until a leader contacts it. */
export const MAX_MISSED_HEARTBEATS = 3;

/** Limit on pending membership changes. Further changes fail with TooManyRequests. */
export const MAX_WAITING_CHANGES = 1000;

/** Limit on log appends whose timings are kept for tracing. Beyond it, the oldest are dropped. */
export const MAX_TIMED_APPENDS = 4096;

// Replication and apply ------------------------------------------------------------------------

/**
 * Limit on entry bytes per apply batch. The limit is large because a single-member cluster applies
 * entries without yielding.
 */
export const MAX_APPLYING_BYTES = 64 << 20;

/**
 * Limits on the entries that are applied but not synced, and on their payload. At either limit,
 * applying waits for the disk. A heap below FULL_EARLY_HEAP_BYTES lowers both in proportion.
 */
const MAX_EARLY_ENTRIES = 131_072;
const MAX_EARLY_BYTES = 64 << 20;
const FULL_EARLY_HEAP_BYTES = 1 << 30;

/** Limit on unacknowledged bytes sent to a follower. Above it, sending pauses. */
export const MAX_INFLIGHT_BYTES = 8 << 20;

/** How long a commit notification may wait to be piggybacked on entries, in milliseconds. */
export const COMMIT_NOTICE_WAIT_MS = 2;

/**
 * After a follower forwards a request, the leader notifies it of commits immediately for this many
 * milliseconds.
 */
export const FORWARDING_MEMORY_MS = 1000;

/**
 * Limit on followers waiting for a snapshot. Further requests are reported as failed, and raft
 * retries.
 */
export const MAX_WAITING_SNAPSHOTS = 16;

/**
 * The limits on in-flight data. The simulator lowers them so that its small workloads can reach
 * them.
 */
export interface FlowLimits {
  readonly unappliedEntries: number;
  readonly pendingBackendBytes: number;
  readonly uncommittedBytes: number;
  readonly applyingBytes: number;
  readonly earlyEntries: number;
  readonly earlyBytes: number;
  readonly inflightBytes: number;
  /** Limit on entry bytes in one message to a follower; at most `inflightBytes`. */
  readonly messageBytes: number;
}

export function flowLimits(
  given: Partial<FlowLimits> = {},
  heapBytes: number = Number.POSITIVE_INFINITY,
): FlowLimits {
  const heapShare = Math.min(1, heapBytes / FULL_EARLY_HEAP_BYTES);
  return {
    unappliedEntries: MAX_UNAPPLIED_ENTRIES,
    pendingBackendBytes: MAX_PENDING_BACKEND_BYTES,
    uncommittedBytes: MAX_UNCOMMITTED_BYTES,
    applyingBytes: MAX_APPLYING_BYTES,
    earlyEntries: Math.floor(heapShare * MAX_EARLY_ENTRIES),
    earlyBytes: Math.floor(heapShare * MAX_EARLY_BYTES),
    inflightBytes: MAX_INFLIGHT_BYTES,
    messageBytes: DEFAULT_MAX_MESSAGE_BYTES,
    ...given,
  };
}

// Backend commits ------------------------------------------------------------------------------

/** A batch of fewer bytes waits for up to SMALL_BATCH_INTERVALS batch intervals. */
export const SMALL_BATCH_BYTES = 256 << 10;
export const SMALL_BATCH_INTERVALS = 10;

/** LMDB reuses the pages that a commit has freed only after two further commits. */
export const COMMITS_UNTIL_REUSE = 3;

/**
 * A store is near its quota if its file is within this share of the quota, or within this many
 * bytes. Commits are then not deferred, and compactions are not paced.
 */
export const NEAR_QUOTA_SHARE = 0.1;
export const NEAR_QUOTA_BYTES = 4 << 20;

// Work per event-loop iteration ----------------------------------------------------------------

/** The number of revisions in one step of a compaction, which takes one or two milliseconds. */
export const COMPACTION_TURN_REVISIONS = 250;

/**
 * The number of records of a removed v2 subtree that are deleted per event-loop iteration, and the
 * delay between these slices.
 */
export const CLEANING_SLICE_NODES = 500;
export const CLEANING_PAUSE_MS = 10;

/** If the measured fsync latency exceeds this many milliseconds, fsync moves to the thread pool. */
export const SYNC_INLINE_LIMIT_MS = 2;

/**
 * After an fsync blocks the event loop, fsyncs run on the thread pool for this many milliseconds,
 * because slow fsyncs come in bursts.
 */
export const SYNC_IN_POOL_MS = 1000;

/** Upper bound on how long any task may block the event loop, in milliseconds. */
export const MAX_HOLD_MS = 10;

assert(
  FORWARDED_WAIT_MS <= REQUEST_TIMEOUT_BASE_MS,
  "forwarded proposals must expire before their requests time out",
);
assert(
  MAX_INFLIGHT_BYTES < DEFAULT_TRANSPORT_LIMITS.streamQueueBytes,
  "the transport queue must hold all in-flight bytes for a follower",
);
assert(
  MAX_INFLIGHT_BYTES < MAX_UNCOMMITTED_BYTES,
  "the in-flight limit must be below the uncommitted limit",
);
assert(
  BUDGET_MS + SYNC_INLINE_LIMIT_MS < MAX_HOLD_MS,
  "a time slice and a sync must fit in one event-loop iteration",
);
