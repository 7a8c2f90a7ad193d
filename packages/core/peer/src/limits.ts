/**
 * Limits for the Raft transport of the peer protocol. See docs/spec/peer-protocol.md 3, 7 and 12.
 */

import { assert } from "@kvorum/base";

export interface TransportLimits {
  /**
   * Maximum messages queued for one stream's socket. Defaults to 4096, as in Go etcd. Above the
   * limit, messages are dropped and the peer is reported as unreachable.
   */
  readonly streamQueueMessages: number;
  /**
   * Maximum bytes queued for one stream's socket. Above the limit, messages are dropped and the
   * peer is reported as unreachable. A single message that exceeds the limit is still sent if the
   * queue is empty. Defaults to 16 MiB, which takes a few seconds to send on a slow link and is
   * small relative to a member's memory.
   */
  readonly streamQueueBytes: number;
  /**
   * Maximum messages queued for POSTs to one peer. Defaults to 64, as in Go etcd. Above the limit,
   * messages are dropped and the peer is reported as unreachable.
   */
  readonly pipelineQueueMessages: number;
  /** Maximum bytes queued for POSTs to one peer. Defaults to 16 MiB. */
  readonly pipelineQueueBytes: number;
  /** Maximum concurrent POSTs to one peer; further messages wait. Defaults to 4, as in Go etcd. */
  readonly pipelineInFlight: number;
  /**
   * Maximum size of an incoming message in bytes, counting 64 extra bytes per entry. A larger
   * message closes the stream, or gets status 400 if it was sent in a POST. Defaults to 512 MiB,
   * the protocol's limit. Memory use grows with the bytes received, not with the declared length.
   */
  readonly messageBytes: number;
  /**
   * Maximum size in bytes of the message that precedes a snapshot's database. Defaults to 64 MiB. A
   * larger message is rejected with status 400.
   */
  readonly snapshotMessageBytes: number;
  /**
   * Maximum number of remotes. A remote is a member that is known only because it sent a request to
   * this member. Further remotes are not recorded. Defaults to 128, which is far more than any
   * cluster has.
   */
  readonly remotes: number;
  /** Maximum bytes read from a peer's response headers or error body. Defaults to 16 KiB. */
  readonly responseBytes: number;
  /** Minimum interval between connection attempts for one stream. Defaults to 100 ms. */
  readonly redialPaceMs: number;
  /** Base dial timeout, to which the election timeout is added. Defaults to 1 s. */
  readonly dialTimeoutMs: number;
  /**
   * Timeout from connecting until the TLS handshake completes. Defaults to 10 s, because a
   * handshake takes seconds on a busy host and each aborted attempt wastes work on both sides.
   */
  readonly handshakeTimeoutMs: number;
  /**
   * A stream's connection is considered dead if it receives no data for this long. Defaults to 5 s,
   * which is three link heartbeat intervals.
   */
  readonly stalledMs: number;
  /** Timeout for writing each MiB of a stream. Defaults to 5 s. */
  readonly writeStalledMs: number;
  /** Interval between link heartbeats. Defaults to 5/3 s. Must be below `stalledMs`. */
  readonly linkHeartbeatMs: number;
  /**
   * Interval between probes. Defaults to 4 s, because Go members close idle connections after 5 s.
   */
  readonly probeIntervalMs: number;
  /** Response timeout for a POST to /raft. Defaults to 30 s. */
  readonly postTimeoutMs: number;
  /**
   * A snapshot transfer fails if it makes no progress for this long. Defaults to 60 s.
   * `snapshotResponseMs` limits the time that the receiver takes to verify the snapshot.
   */
  readonly snapshotStalledMs: number;
  /**
   * Timeout from the last byte of a snapshot to the response. Defaults to 15 min, to allow for
   * verifying a large database.
   */
  readonly snapshotResponseMs: number;
}

export const DEFAULT_TRANSPORT_LIMITS: TransportLimits = {
  streamQueueMessages: 4096,
  streamQueueBytes: 16 * 1024 * 1024,
  pipelineQueueMessages: 64,
  pipelineQueueBytes: 16 * 1024 * 1024,
  pipelineInFlight: 4,
  messageBytes: 512 * 1024 * 1024,
  snapshotMessageBytes: 64 * 1024 * 1024,
  remotes: 128,
  responseBytes: 16 * 1024,
  redialPaceMs: 100,
  dialTimeoutMs: 1_000,
  handshakeTimeoutMs: 10_000,
  stalledMs: 5_000,
  writeStalledMs: 5_000,
  linkHeartbeatMs: 5_000 / 3,
  probeIntervalMs: 4_000,
  postTimeoutMs: 30_000,
  snapshotStalledMs: 60_000,
  snapshotResponseMs: 900_000,
};

/** Returns the default limits with the given overrides. */
export function transportLimits(given: Partial<TransportLimits>): TransportLimits {
  const limits: TransportLimits = { ...DEFAULT_TRANSPORT_LIMITS, ...given };
  for (const [name, value] of Object.entries(limits)) {
    assert(value > 0, `limit ${name} must be positive, got ${value}`);
  }
  assert(
    limits.linkHeartbeatMs < limits.stalledMs,
    "the link heartbeat interval must be shorter than the stall timeout",
  );
  return limits;
}
