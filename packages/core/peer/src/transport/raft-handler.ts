/**
 * Serves the Raft paths on the peer listener: the compatibility check, streams, pipeline, snapshots
 * and probes. See docs/spec/peer-protocol.md 1 to 4, 7 and 8.7.
 *
 * Rejections are kept cheap, because a rejected peer retries each stream every 100 ms.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { messageOf } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { readBoundedBody } from "../requests/bounded-body.ts";
import { KVORUM_HEADER, RESTORE_HEADER } from "../requests/kvorum-header.ts";
import {
  ACCEPTED_COMMITS_HEADER,
  ACCEPTED_SNAPSHOT_HEADER,
  CLUSTER_ID_MISMATCH,
  gateVerdict,
  idText,
  parseId,
} from "./identity.ts";
import { isLocalType, readMessage } from "./message-codec.ts";
import type { Peer } from "./peer.ts";
import { emptyResponse, plainText, rejectBody } from "./plain-responses.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import type { StreamKind } from "./stream-kind.ts";
import type { TransportContext } from "./transport-context.ts";

const PIPELINE_PATH = "/raft";
const PROBING_PATH = "/raft/probing";
const SNAPSHOT_PATH = "/raft/snapshot";
const STREAM_PREFIX = "/raft/stream/";

const MAX_FAILING_SENDERS = 64;
/** A probe reports a sync of this age, so that every peer knows of it before it is five seconds old. */
const REPORTED_SYNC_MS = 500;

/** The part of the transport that the handler uses. */
export interface PeerDirectory {
  peer(id: bigint): Peer | null;
  /**
   * Whether the ID belongs to a peer or a remote. Other IDs are not used as metric labels, because
   * the number of label values would be unbounded.
   */
  isKnown(id: bigint): boolean;
  /**
   * Records an unknown sender as a remote. Call only for a request that passed the compatibility
   * check.
   */
  learnRemote(id: bigint, urls: readonly string[]): void;
}

export class RaftHandler {
  readonly #context: TransportContext;
  readonly #directory: PeerDirectory;
  /**
   * The addresses used as metric labels. The set is capped, because each connection has a different
   * port.
   */
  readonly #failingSenders = new Set<string>();

  constructor(context: TransportContext, directory: PeerDirectory) {
    this.#context = context;
    this.#directory = directory;
  }

  handle(request: IncomingMessage, response: ServerResponse): boolean {
    const path = (request.url ?? "").split("?", 1)[0]!;
    if (path === PIPELINE_PATH) this.#pipeline(request, response);
    else if (path.startsWith(STREAM_PREFIX)) this.#stream(request, response, path);
    else if (path === PROBING_PATH) this.#probing(response);
    else if (path === SNAPSHOT_PATH) this.#snapshot(request, response);
    else return false;
    return true;
  }

  #probing(response: ServerResponse): void {
    const now = new Date(this.#context.clock.wallMs()).toISOString();
    response.setHeader("Content-Type", "text/plain; charset=utf-8");
    const ageMs = Math.round(this.#context.receiver.syncAgeMs?.() ?? 0);
    const slowSync = ageMs < REPORTED_SYNC_MS ? "" : `,"SyncAgeMs":${ageMs}`;
    response.end(`{"OK":true,"Now":"${now}"${slowSync}}\n`);
  }

  /** Checks the method, cluster ID and version. Returns false if it has rejected the request. */
  #admits(request: IncomingMessage, response: ServerResponse, method: "GET" | "POST"): boolean {
    if (request.method !== method) {
      response.setHeader("Allow", method);
      plainText(response, 405, "Method Not Allowed");
      return false;
    }
    const { identity } = this.#context;
    response.setHeader("X-Etcd-Cluster-ID", identity.clusterText);
    if (this.#context.isStopped) {
      plainText(response, 503, "the member is stopping");
      return false;
    }
    const verdict = gateVerdict(identity, (name) => headerOf(request, name));
    if (verdict === null) return this.#admitsRestore(request, response);
    const fields = {
      "local-member-id": identity.localText,
      "local-member-cluster-id": identity.clusterText,
      "remote-peer-server-version": headerOf(request, "x-server-version") ?? "",
      "remote-peer-cluster-id": headerOf(request, "x-etcd-cluster-id") ?? "",
      "remote-peer-id": headerOf(request, "x-server-from") ?? "",
    };
    if (this.#context.rejections.isDue(parseId(fields["remote-peer-id"]), verdict)) {
      this.#context.logger.warn(
        verdict === CLUSTER_ID_MISMATCH
          ? "request cluster ID mismatch"
          : "failed version compatibility check",
        fields,
      );
    }
    rejectBody(request, response, { status: 412, text: verdict, timers: this.#context.timers });
    return false;
  }

  #admitsRestore(request: IncomingMessage, response: ServerResponse): boolean {
    const { identity, logger, receiver, timers } = this.#context;
    const id = parseId(headerOf(request, "x-server-from") ?? "");
    // A removed member must still learn that it was removed.
    if (id === null || receiver.isRemoved(id)) return true;
    this.#context.setRestoreIdOf(id, headerOf(request, RESTORE_HEADER.toLowerCase()));
    if (!this.#context.isOfOtherRestore(id)) return true;
    if (this.#context.rejections.isDue(id, "restore")) {
      logger.warn("rejected a member of another restore of the same backup", {
        "local-member-id": identity.localText,
        "remote-peer-id": idText(id),
        hint: "replace the members of the restore that you do not want to keep",
      });
    }
    rejectBody(request, response, { status: 412, text: CLUSTER_ID_MISMATCH, timers });
    return false;
  }

  /** Records the URLs for responding to a sender that is not a peer. */
  #learn(request: IncomingMessage, id: bigint | null): void {
    const urls = headerOf(request, "x-peerurls");
    if (id === null || urls === undefined || urls === "") return;
    this.#directory.learnRemote(id, urls.split(","));
  }

  // ---- Streams.

  #stream(request: IncomingMessage, response: ServerResponse, path: string): void {
    const { identity, receiver, logger } = this.#context;
    response.setHeader("X-Server-Version", identity.serverVersion);
    if (!this.#admits(request, response, "GET")) return;
    const [kind, idInPath, ...more] = path.slice(STREAM_PREFIX.length).split("/");
    if ((kind !== "message" && kind !== "msgapp") || idInPath === undefined || more.length > 0) {
      plainText(response, 404, "invalid path");
      return;
    }
    const id = parseId(idInPath);
    if (id === null) {
      plainText(response, 404, "invalid from");
      return;
    }
    if (receiver.isRemoved(id)) {
      logger.warn("rejected stream from remote peer because it was removed", {
        "local-member-id": identity.localText,
        "remote-peer-id-from": idText(id),
      });
      plainText(response, 410, "removed member");
      return;
    }
    const peer = this.#directory.peer(id);
    if (peer === null) {
      this.#learn(request, id);
      if (this.#context.rejections.isDue(id, "unknown sender")) {
        logger.warn("failed to find remote peer in cluster", {
          "local-member-id": identity.localText,
          "remote-peer-id-from": idText(id),
        });
      }
      plainText(response, 404, "error sender not found");
      return;
    }
    const to = headerOf(request, "x-raft-to") ?? "";
    if (to !== identity.localText) {
      if (this.#context.rejections.isDue(id, "recipient")) {
        logger.warn("ignored streaming request; ID mismatch", {
          "local-member-id": identity.localText,
          "remote-peer-id-stream-handler": identity.localText,
          "remote-peer-id-from": idText(id),
          "requested-member-id": to,
        });
      }
      plainText(response, 412, "to field mismatch");
      return;
    }
    if (request.httpVersion !== "1.1" || response.socket === null) {
      plainText(response, 505, "streams require HTTP/1.1 and a dedicated connection");
      return;
    }
    this.#open(kind, peer, request, response);
  }

  #open(kind: StreamKind, peer: Peer, request: IncomingMessage, response: ServerResponse): void {
    const socket = request.socket;
    // From now on, chunks are written directly to the socket. The response stays open until the
    // socket closes.
    response.removeHeader("Connection");
    response.setHeader("Transfer-Encoding", "chunked");
    response.flushHeaders();
    // Discard any input, because unread data would keep the socket from reporting that the
    // connection has closed.
    request.resume();
    peer.snapshotFormat = headerOf(request, ACCEPTED_SNAPSHOT_HEADER.toLowerCase()) ?? null;
    const takesCommits = headerOf(request, ACCEPTED_COMMITS_HEADER.toLowerCase()) === "1";
    peer.release = {
      server: headerOf(request, "x-server-version") ?? "",
      isKvorum: headerOf(request, KVORUM_HEADER.toLowerCase()) !== undefined,
    };
    peer.attach(kind, socket, takesCommits);
  }

  // ---- Pipeline.

  #pipeline(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#admits(request, response, "POST")) return;
    this.#learn(request, parseId(headerOf(request, "x-server-from") ?? ""));
    const { limits, timers } = this.#context;
    const timer = timers.after(limits.postTimeoutMs, () => request.socket.destroy());
    request.on("close", () => timer.cancel());
    readBoundedBody(request, limits.messageBytes, {
      complete: (body) => this.#receive(body, request, response),
      tooLong: () => {
        this.#failed(request);
        rejectBody(request, response, { status: 400, text: "error reading raft message", timers });
      },
      broken: () => this.#failed(request),
    });
  }

  #receive(bytes: Uint8Array, request: IncomingMessage, response: ServerResponse): void {
    const { identity, receiver, observer, logger, isStopped } = this.#context;
    if (isStopped) {
      plainText(response, 503, "the member is stopping");
      return;
    }
    let message: raftpb.Message;
    try {
      message = readMessage(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
    } catch (error) {
      logger.warn("failed to unmarshal Raft message", {
        "local-member-id": identity.localText,
        error: messageOf(error),
      });
      this.#failed(request);
      plainText(response, 400, "error unmarshalling raft message");
      return;
    }
    if (this.#directory.isKnown(message.from)) {
      observer.receivedBytes(message.from, bytes.length);
    }
    if (receiver.isRemoved(message.from)) {
      plainText(response, 403, "cannot process message from removed member");
      return;
    }
    if (isLocalType(message.type)) {
      emptyResponse(response, 204);
      return;
    }
    // Never return 403 for a message addressed to another member, because the sender would stop
    // permanently.
    if (message.to !== identity.localId || message.type === raftpb.MessageType.MsgSnap) {
      logger.warn("dropped a Raft message that this member cannot process", {
        "local-member-id": identity.localText,
        "remote-peer-id": idText(message.from),
        "message-to": idText(message.to),
        "message-type": message.type,
      });
      plainText(response, 500, "error processing raft message");
      return;
    }
    receiver.receive([message]);
    emptyResponse(response, 204);
  }

  #failed(request: IncomingMessage): void {
    const { remoteAddress, remotePort } = request.socket;
    const name = `${remoteAddress ?? "unknown"}:${remotePort ?? 0}`;
    if (this.#failingSenders.size < MAX_FAILING_SENDERS) this.#failingSenders.add(name);
    this.#context.observer.receiveFailed(this.#failingSenders.has(name) ? name : "other");
  }

  // ---- Snapshots.

  #snapshot(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#admits(request, response, "POST")) return;
    this.#learn(request, parseId(headerOf(request, "x-server-from") ?? ""));
    this.#context.track(request.socket);
    new SnapshotReceiver(this.#context, {
      request,
      response,
      isKnown: (id) => this.#directory.isKnown(id),
    });
  }
}

function headerOf(request: IncomingMessage, lowerCaseName: string): string | undefined {
  const value = request.headers[lowerCaseName];
  return typeof value === "string" ? value : value?.[0];
}
