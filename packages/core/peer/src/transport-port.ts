/**
 * The interface between a member and the peer network. It consists of the member's calls to a
 * transport and the transport's callbacks. `HttpTransport` implements the interface over sockets,
 * and the simulator implements it without sockets. See docs/spec/peer-protocol.md 2, 3 and 7.
 *
 * Everything runs on the member's single thread. Nothing here blocks or throws. A message that
 * cannot be sent is dropped and reported, because Raft recovers from message loss.
 */

import type { raftpb } from "@kvorum/proto";
import type { PeerRelease } from "./requests-port.ts";

/** Sends Raft messages to the other members. */
export interface PeerTransport {
  /**
   * Opens streams and a pipeline to a member. Does nothing for the local ID. For a known ID, it
   * only updates the URLs.
   */
  addPeer(id: bigint, urls: readonly string[]): void;
  /**
   * Drops the peer's queued messages and closes its streams. The result of an in-flight snapshot is
   * not reported.
   */
  removePeer(id: bigint): void;
  /**
   * Opens a pipeline but no streams. This lets the local member respond to a sender that is not in
   * its member list yet.
   */
  addRemote(id: bigint, urls: readonly string[]): void;

  /**
   * Sends messages in order. None of them may be a MsgSnap. The transport takes ownership of the
   * messages, and either encodes them before returning or retains them. Messages to an unknown
   * target are dropped. If a peer's queue is full, its messages are dropped and the peer is
   * reported as unreachable.
   */
  send(messages: readonly raftpb.Message[]): void;

  /**
   * Returns how many more bytes of proposals may be sent to the member now. If the result is
   * positive, one message of any size is accepted. Raft never resends a proposal, so the caller must
   * hold further ones. Half of the queue is left for other messages.
   */
  proposalCapacityOf(id: bigint): number;

  /**
   * Sends a MsgSnap with its database. Calls reportSnapshot when the transfer completes or fails.
   * If it fails, also calls reportUnreachable. The body is closed exactly once.
   */
  sendSnapshot(message: raftpb.Message, body: SnapshotBody): void;

  /**
   * Returns the database format that the member accepts in addition to bbolt. A member advertises
   * this format when it connects. Returns null if the member advertises no format, which is always
   * the case for Go members.
   */
  snapshotFormatOf(id: bigint): string | null;

  /**
   * Returns the release of the process that reads the streams to the member. Returns null if no
   * stream is open, because a POST reaches whichever process listens at the member's URL.
   */
  connectedReleaseOf(id: bigint): PeerRelease | null;

  /**
   * Returns when the member connected, in monotonic milliseconds, or null if it is disconnected.
   */
  activeSinceMs(id: bigint): number | null;

  /** Returns the age of the member's WAL sync if it has reported a slow one, and otherwise 0. */
  syncAgeMsOf(id: bigint): number;

  /**
   * Returns how far the member's wall clock was at least ahead of the local one (negative if behind) at
   * its last response to a probe. Returns 0 if there was none.
   */
  clockOffsetMsOf?(id: bigint): number;

  /**
   * Closes all streams and queues, and resolves once all sockets are closed. Nothing is reported
   * afterwards.
   */
  stop(): Promise<void>;
}

/** An outgoing database file. */
export interface SnapshotBody {
  readonly sizeBytes: number;
  /** The database format. If absent, it is bbolt, which every member accepts. */
  readonly format?: string;
  /** @param buffer - may receive the bytes instead of a new array. */
  read(offset: number, length: number, buffer?: Uint8Array): Uint8Array;
  close(): void;
}

/** An incoming database file. */
export interface SnapshotSink {
  /** Writes a chunk, which is valid only during the call. Throws if the disk write fails. */
  write(chunk: Uint8Array): void;
  /**
   * Called when the body is complete. Resolves once the database is verified and durable and Raft
   * has accepted the message. On failure, cleans up and rejects with SnapshotRejected or the disk
   * error.
   */
  finish(): Promise<void>;
  /** Called if the body was truncated. Discards everything received. */
  abort(): void;
}

/** The member's callbacks, which a transport invokes. */
export interface PeerReceiver {
  /**
   * Delivers Raft messages in the order in which they arrived on their channel. Never includes a
   * MsgSnap or a link heartbeat.
   * @param backlogMs - for how long every read of the append stream has ended inside a frame. The
   *   messages may have been queued behind earlier ones for that long.
   */
  receive(messages: readonly raftpb.Message[], backlogMs?: number): void;
  /**
   * Starts receiving a snapshot. Throws SnapshotRejected if it cannot be accepted now.
   * @param format - the database format; null for bbolt.
   */
  openSnapshot(message: raftpb.Message, format: string | null): SnapshotSink;
  /**
   * Whether member `id` was permanently removed. If so, its stream requests get status 410 and its
   * messages are rejected.
   */
  isRemoved(id: bigint): boolean;
  /**
   * Distinguishes two restores of one state, which have the same cluster ID but different logs. Null if
   * it is unknown. No messages are exchanged with a peer that has another value.
   */
  restoreId?(): string | null;
  /** Called when a peer has opened a stream, so `connectedReleaseOf` may have changed. */
  reportConnected(id: bigint): void;
  reportUnreachable(id: bigint): void;
  /**
   * Called once per outage when a peer's process appears to have exited. This means that all
   * streams to and from the peer are closed, and that each of its URLs has refused a connection.
   */
  reportDown(id: bigint): void;
  /** The age of the local WAL sync in progress, or 0. Peers receive it in response to their probes. */
  syncAgeMs?(): number;
  reportSnapshot(id: bigint, outcome: "finish" | "failure"): void;
  /** Called when a peer reports that this member has been permanently removed. */
  removedFromCluster(): void;
}

/** Thrown to reject a snapshot. The error message is returned to the sender. */
export class SnapshotRejected extends Error {
  override readonly name = "SnapshotRejected";
}
