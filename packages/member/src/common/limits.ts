/** The limits of a member: unit, reason, and what happens at each. */

import { assert, BUDGET_MS } from "@kvorum/base";
import { DEFAULT_TRANSPORT_LIMITS } from "@kvorum/peer";
import { DEFAULT_MAX_MESSAGE_BYTES } from "@kvorum/raft";

// Requests on their way into the log ----------------------------------------------------------

/**
 * Base of the request timeout, in milliseconds; two election timeouts come on top. A request
 * without an outcome by then fails, and its effect stays unknown.
 */
export const REQUEST_TIMEOUT_BASE_MS = 5000;

/**
 * The maximum size of a v2 entry; larger ones fail with RequestTooLarge. The server applies
 * --max-request-bytes to v2 writes itself, because deletes are exempt from it.
 */
export const MAX_KEYSPACE_ENTRY_BYTES = 16 << 20;

/** Committed entries that are not applied yet, from which on proposals get TooManyRequests. */
export const MAX_UNAPPLIED_ENTRIES = 5000;

/**
 * Bytes of batches that are not durable in the backend, from which on proposals get
 * TooManyRequests, and entries of other members are not taken: what the disk does not take fast
 * enough would pile up in memory.
 */
export const MAX_PENDING_BACKEND_BYTES = 512 << 20;

/** Payload bytes of entries that are not committed, beyond which raft drops proposals. */
export const MAX_UNCOMMITTED_BYTES = 256 << 20;

/**
 * Messages with proposals of followers that wait here while nobody takes them, and their bytes; of more,
 * raft drops each, and its clients get a timeout.
 */
export const MAX_FORWARDED = 1000;
export const MAX_FORWARDED_BYTES = 64 << 20;

/** How long each waits, in milliseconds. */
export const FORWARDED_WAIT_MS = 5000;

/** Heartbeats missed, from which on a follower keeps its proposals until it hears of a leader again. */
export const MAX_MISSED_HEARTBEATS = 3;

/** Changes of the membership that wait to be applied; more get TooManyRequests. */
export const MAX_WAITING_CHANGES = 1000;

/** Writes to the log whose times are kept for traces; of more, the oldest are forgotten. */
export const MAX_TIMED_APPENDS = 4096;

// Entries on their way to others and into the store --------------------------------------------

/** Bytes of entries handed out to apply at once; large, because a lone member applies in one go. */
export const MAX_APPLYING_BYTES = 64 << 20;

/** Bytes sent to a follower that it has not acknowledged, beyond which it gets no more. */
export const MAX_INFLIGHT_BYTES = 8 << 20;

/** How long news of a commit may wait for entries to travel with, in milliseconds. */
export const COMMIT_NOTICE_WAIT_MS = 2;

/** For so many milliseconds after it has forwarded a request, a follower hears of commits at once. */
export const FORWARDING_MEMORY_MS = 1000;

/** Followers that wait for a snapshot; of more, raft hears a failure and asks again. */
export const MAX_WAITING_SNAPSHOTS = 16;

/** Those of the limits above that bound what is on its way; the simulator reaches them with others. */
export interface FlowLimits {
  readonly unappliedEntries: number;
  readonly pendingBackendBytes: number;
  readonly uncommittedBytes: number;
  readonly applyingBytes: number;
  readonly inflightBytes: number;
  /** Of the entries in one message to a follower; at most `inflightBytes`. */
  readonly messageBytes: number;
}

export function flowLimits(given: Partial<FlowLimits> = {}): FlowLimits {
  return {
    unappliedEntries: MAX_UNAPPLIED_ENTRIES,
    pendingBackendBytes: MAX_PENDING_BACKEND_BYTES,
    uncommittedBytes: MAX_UNCOMMITTED_BYTES,
    applyingBytes: MAX_APPLYING_BYTES,
    inflightBytes: MAX_INFLIGHT_BYTES,
    messageBytes: DEFAULT_MAX_MESSAGE_BYTES,
    ...given,
  };
}

// Turns of the event loop ----------------------------------------------------------------------

/** Revisions that a compaction visits in one turn of the event loop: one or two milliseconds. */
export const COMPACTION_TURN_REVISIONS = 250;

/** Records of a removed tree of the v2 keyspace that one turn deletes, and the pause behind it. */
export const CLEANING_SLICE_NODES = 500;
export const CLEANING_PAUSE_MS = 10;

/** Above this measured time of an fsync, in milliseconds, it moves to the thread pool. */
export const SYNC_INLINE_LIMIT_MS = 2;

/** It stays there for so many milliseconds after one has held the loop too long: such come in series. */
export const SYNC_ASIDE_MS = 1000;

/** Milliseconds that nothing may hold the event loop for. */
export const MAX_HOLD_MS = 10;

assert(
  FORWARDED_WAIT_MS <= REQUEST_TIMEOUT_BASE_MS,
  "forwarded proposals are given up before the requests behind them time out",
);
assert(
  MAX_INFLIGHT_BYTES < DEFAULT_TRANSPORT_LIMITS.streamQueueBytes,
  "the transport holds what a follower may be sent, and need not drop any of it",
);
assert(
  MAX_INFLIGHT_BYTES < MAX_UNCOMMITTED_BYTES,
  "a slow follower stops getting entries before proposals are dropped",
);
assert(
  BUDGET_MS + SYNC_INLINE_LIMIT_MS < MAX_HOLD_MS,
  "a slice and a sync fit into one turn of the event loop",
);
