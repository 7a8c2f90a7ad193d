/**
 * The Raft transport of etcd's peer protocol, over sockets. See docs/spec/peer-protocol.md 1 to 7
 * and 8.7.
 *
 * Each peer has independent sockets, timers and queues, so one peer never delays another. Messages
 * that cannot be sent or queued within the limits are dropped. Drops are reported once per peer in
 * each event-loop iteration. Invalid or missing data from a peer never causes an exception here.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { raftpb } from "@kvorum/proto";
import type { PeerRelease } from "../requests-port.ts";
import type { PeerTransport, SnapshotBody } from "../transport-port.ts";
import { idText } from "./identity.ts";
import { isLocalType } from "./message-codec.ts";
import { Peer, Remote, type Target } from "./peer.ts";
import { RaftHandler } from "./raft-handler.ts";
import { TransportContext } from "./transport-context.ts";
import type { HttpTransportOptions } from "./transport-options.ts";

/** Exchanges Raft messages and snapshots with the other members over HTTP/1.1. */
export class HttpTransport implements PeerTransport {
  readonly #route: HttpTransportOptions["route"];
  readonly #context: TransportContext;
  readonly #handler: RaftHandler;
  readonly #peers = new Map<bigint, Peer>();
  readonly #remotes = new Map<bigint, Remote>();

  constructor(options: HttpTransportOptions) {
    this.#route = options.route;
    this.#context = new TransportContext(options);
    this.#handler = new RaftHandler(this.#context, {
      peer: (id) => this.#peers.get(id) ?? null,
      isKnown: (id) => this.#target(id) !== null,
      learnRemote: (id, urls) => {
        if (!this.#context.receiver.isRemoved(id)) this.addRemote(id, urls);
      },
    });
  }

  addPeer(id: bigint, stored: readonly string[]): void {
    const urls = this.#route?.(stored) ?? stored;
    const { identity, isStopped, logger } = this.#context;
    if (isStopped || id === identity.localId || id === 0n) return;
    const known = this.#peers.get(id);
    if (known !== undefined) {
      known.replaceUrls(urls);
      return;
    }
    this.#forgetRemote(id);
    this.#peers.set(id, new Peer(this.#context, id, urls));
    logger.info("added remote peer", {
      "local-member-id": identity.localText,
      "remote-peer-id": idText(id),
      "remote-peer-urls": urls,
    });
  }

  removePeer(id: bigint): void {
    this.#forgetRemote(id);
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    this.#peers.delete(id);
    peer.stop();
    this.#context.logger.info("removed remote peer", {
      "local-member-id": this.#context.identity.localText,
      "removed-remote-peer-id": idText(id),
    });
  }

  addRemote(id: bigint, urls: readonly string[]): void {
    const { identity, isStopped, limits, logger } = this.#context;
    if (isStopped || id === identity.localId || id === 0n) return;
    if (this.#peers.has(id) || this.#remotes.has(id)) return;
    if (this.#remotes.size >= limits.remotes) {
      logger.warn("ignored an unknown member: too many unknown members", {
        "remote-peer-id": idText(id),
        limit: limits.remotes,
      });
      return;
    }
    this.#remotes.set(id, new Remote(this.#context, id, urls));
    logger.info("added new remote peer", {
      "local-member-id": identity.localText,
      "remote-peer-id": idText(id),
      "remote-peer-urls": urls,
    });
  }

  send(messages: readonly raftpb.Message[]): void {
    if (this.#context.isStopped) return;
    const { MsgSnap } = raftpb.MessageType;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      const { to, type } = message;
      if (to === 0n || type === MsgSnap || isLocalType(type)) continue;
      const target = this.#target(to);
      if (target === null) {
        this.#context.logger.debug("ignored message send request; unknown remote peer target", {
          type,
          "unknown-target-peer-id": idText(to),
        });
      } else if (this.#context.isOfOtherRestore(to) || !target.send(message))
        this.#context.lost(to, 1);
    }
    for (const peer of this.#peers.values()) peer.flush();
  }

  proposalCapacityOf(id: bigint): number {
    return this.#target(id)?.proposalCapacity ?? Number.POSITIVE_INFINITY;
  }

  sendSnapshot(message: raftpb.Message, body: SnapshotBody): void {
    const target = this.#context.isStopped ? null : this.#target(message.to);
    if (target !== null) {
      target.sendSnapshot(message, body);
      return;
    }
    body.close();
    this.#context.snapshotEnded(message.to, "failure");
  }

  snapshotFormatOf(id: bigint): string | null {
    return this.#peers.get(id)?.snapshotFormat ?? null;
  }

  connectedReleaseOf(id: bigint): PeerRelease | null {
    return this.#peers.get(id)?.connectedRelease ?? null;
  }

  activeSinceMs(id: bigint): number | null {
    return this.#peers.get(id)?.status.activeSinceMs ?? null;
  }

  clockOffsetMsOf(id: bigint): number {
    return this.#peers.get(id)?.clockOffsetMs ?? 0;
  }

  syncAgeMsOf(id: bigint): number {
    return this.#peers.get(id)?.syncAgeMs ?? 0;
  }

  stop(): Promise<void> {
    for (const peer of this.#peers.values()) peer.stop();
    for (const remote of this.#remotes.values()) remote.stop();
    this.#peers.clear();
    this.#remotes.clear();
    return this.#context.stop();
  }

  /**
   * Handles a request on the peer listener for /raft, /raft/stream/..., /raft/snapshot or
   * /raft/probing. For other paths, returns false without touching the request.
   *
   * The server must leave streams open, so these paths must have no request timeout, socket timeout
   * or upgrade. Nothing may have been written to the response.
   */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    return this.#handler.handle(request, response);
  }

  #target(id: bigint): Target | null {
    return this.#peers.get(id) ?? this.#remotes.get(id) ?? null;
  }

  #forgetRemote(id: bigint): void {
    const remote = this.#remotes.get(id);
    if (remote === undefined) return;
    this.#remotes.delete(id);
    remote.stop();
  }
}
