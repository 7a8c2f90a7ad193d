/**
 * An incoming stream. This member dials the peer and reads the peer's messages from a long-lived
 * response body. It keeps redialing until the peer is removed. See docs/spec/peer-protocol.md 3.
 *
 * The dialer makes one attempt per 100 ms, and moves to the peer's next URL after a failure. The
 * first attempts after losing a stream are faster, to detect promptly whether the peer has exited.
 * A connection that receives nothing for 5 s is considered dead. All messages in one socket chunk
 * are passed to Raft in one call.
 */

import type { Socket } from "node:net";
import { messageOf, type TimerHandle } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { KVORUM_HEADER, KVORUM_HEADER_VALUE } from "../requests/kvorum-header.ts";
import { AppendDecoder } from "./append-frames.ts";
import { dial } from "./dial.ts";
import {
  ACCEPTED_COMMITS_HEADER,
  CLUSTER_ID_MISMATCH,
  INCOMPATIBLE_VERSION,
  idText,
  reportsRemoval,
  speaksStreams,
} from "./identity.ts";
import { isLocalType } from "./message-codec.ts";
import { MessageDecoder } from "./message-frames.ts";
import type { PeerStatus } from "./peer-status.ts";
import { chunksTo } from "./socket-io.ts";
import { type FrameDecoder, type StreamKind, streamLogName } from "./stream-kind.ts";
import { ResponseReader, type ResponseSink } from "./stream-response.ts";
import type { TransportContext } from "./transport-context.ts";
import type { PeerUrl, UrlRotation } from "./url-rotation.ts";

/** The first attempts after losing a stream use `redialPaceMs` divided by this factor. */
const QUICK_REDIAL_FACTOR = 10;

export interface StreamDialerOptions {
  readonly kind: StreamKind;
  readonly peerId: bigint;
  readonly urls: UrlRotation;
  readonly status: PeerStatus;
  /** Called when nothing listens at a URL. */
  readonly connectionRefused: (url: PeerUrl) => void;
}

export class StreamDialer implements ResponseSink {
  readonly #context: TransportContext;
  readonly #kind: StreamKind;
  readonly #peerId: bigint;
  readonly #urls: UrlRotation;
  readonly #status: PeerStatus;
  readonly #connectionRefused: (url: PeerUrl) => void;
  #socket: Socket | null = null;
  /** When the last byte was received. */
  #lastReadMs = 0;
  /** The time of the last read that started between two frames. */
  #busySinceMs = 0;
  /** The URL of the last attempt. */
  #dialled: PeerUrl | null = null;
  #decoder: FrameDecoder | null = null;
  #messages: raftpb.Message[] = [];
  #receivedBytes = 0;
  #attemptedAtMs = Number.NEGATIVE_INFINITY;
  #quickRedialsLeft = 0;
  #timer: TimerHandle | null = null;
  /** The status and body of a response that did not open a stream. */
  #rejection: { readonly status: number; text: string } | null = null;
  #isStopped = false;

  constructor(context: TransportContext, options: StreamDialerOptions) {
    this.#context = context;
    this.#kind = options.kind;
    this.#peerId = options.peerId;
    this.#urls = options.urls;
    this.#status = options.status;
    this.#connectionRefused = options.connectionRefused;
  }

  get isStreaming(): boolean {
    return this.#decoder !== null;
  }

  start(): void {
    this.#dial();
  }

  stop(): void {
    this.#isStopped = true;
    this.#disconnect();
    this.#decoder = null;
  }

  // ---- The connection.

  #connect(url: PeerUrl): void {
    const reader = new ResponseReader(this, this.#context.limits.responseBytes);
    const onread = chunksTo((chunk) => {
      if (this.#socket === socket) this.#received(reader, chunk);
    });
    const socket: Socket = dial(this.#context, { ...url.target, onread }, url.isTls, () => {
      if (this.#socket === socket) this.#request(socket, url);
    });
    this.#socket = socket;
    socket.on("error", (error: NodeJS.ErrnoException) => {
      if (this.#socket !== socket) return;
      this.#close(messageOf(error));
      // ENOENT means that a Unix socket was removed.
      const isAbsent = error.code === "ECONNREFUSED" || error.code === "ENOENT";
      if (error.syscall === "connect" && isAbsent) this.#connectionRefused(url);
    });
    const onEnd = (): void => {
      if (this.#socket === socket) this.#close("EOF");
    };
    socket.on("end", onEnd).on("close", onEnd);
  }

  #disconnect(): void {
    this.#timer?.cancel();
    this.#socket?.destroy();
    this.#socket = null;
  }

  #request(socket: Socket, url: PeerUrl): void {
    const { identity, requestHeaders, clock } = this.#context;
    const lines = Object.entries(requestHeaders).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.write(
      `GET /raft/stream/${this.#kind}/${identity.localText} HTTP/1.1\r\n` +
        `Host: ${url.authority}\r\n${lines.join("")}` +
        `${KVORUM_HEADER}: ${KVORUM_HEADER_VALUE}\r\n` +
        `${ACCEPTED_COMMITS_HEADER}: 1\r\nX-Raft-To: ${idText(this.#peerId)}\r\n\r\n`,
      "latin1",
    );
    this.#lastReadMs = clock.monotonicMs();
    this.#watch();
  }

  responseHead(status: number, version: string | undefined): void {
    if (status !== 200) {
      this.#rejection = { status, text: "" };
      return;
    }
    if (!speaksStreams(version)) {
      this.#rejection = { status: 200, text: `server version ${version ?? "unknown"}` };
      return;
    }
    const { localId } = this.#context.identity;
    const maxBytes = this.#context.limits.messageBytes;
    this.#decoder =
      this.#kind === "message"
        ? new MessageDecoder(maxBytes)
        : new AppendDecoder({ from: this.#peerId, to: localId, maxBytes });
    this.#context.logger.info(
      "established TCP streaming connection with remote peer",
      this.#fields(),
    );
    this.#status.activate();
  }

  responseBody(bytes: Uint8Array): void {
    const decoder = this.#decoder;
    if (decoder !== null) {
      this.#receivedBytes += bytes.length;
      decoder.decode(bytes, this.#messages);
      return;
    }
    const rejection = this.#rejection;
    if (rejection !== null && rejection.text.length < this.#context.limits.responseBytes) {
      rejection.text += Buffer.from(bytes).toString("latin1");
    }
  }

  #received(reader: ResponseReader, chunk: Uint8Array): void {
    this.#lastReadMs = this.#context.clock.monotonicMs();
    if (!this.#decoder?.isInFrame) this.#busySinceMs = this.#lastReadMs;
    let failure: string | null = null;
    try {
      if (reader.feed(chunk)) failure = "EOF";
    } catch (error) {
      failure = messageOf(error);
    }
    // Data that preceded the malformed bytes is still valid.
    if (this.#receivedBytes > 0) this.#deliver(this.#receivedBytes);
    const rejection = this.#rejection;
    // A 412 is identified by its body, which may arrive in several chunks.
    if (rejection !== null && (rejection.status !== 412 || rejection.text.includes("\n"))) {
      failure = "rejected";
    }
    if (failure !== null) this.#close(failure);
  }

  /** Closes the connection, reports why, and schedules the next attempt. */
  #close(reason: string): void {
    if (this.#isStopped) return;
    this.#disconnect();
    if (this.#rejection !== null) {
      this.#rejected(this.#rejection);
      return;
    }
    const wasStreaming = this.#decoder !== null;
    this.#decoder = null;
    if (wasStreaming) {
      // Redial quickly more than once, because an exiting process may accept one more connection
      // before its listener closes. Skip the quick redials if the stream had only just opened, to
      // avoid flooding a flapping peer.
      const { clock, limits } = this.#context;
      const wasStable = clock.monotonicMs() - this.#attemptedAtMs >= limits.redialPaceMs;
      this.#quickRedialsLeft = wasStable ? this.#urls.texts().length + 2 : 0;
      this.#context.observer.receiveFailed(idText(this.#peerId));
      this.#context.logger.warn("lost TCP streaming connection with remote peer", {
        ...this.#fields(),
        error: reason,
      });
    }
    this.#failed(wasStreaming ? "read" : "dial", reason);
  }

  // ---- Messages.

  /** Filters out messages that must not reach Raft, and delivers the others in one call. */
  #deliver(receivedBytes: number): void {
    this.#receivedBytes = 0;
    const { observer, receiver } = this.#context;
    const heartbeatBytes = this.#decoder?.heartbeatBytes ?? 0;
    if (heartbeatBytes > 0) {
      this.#decoder!.heartbeatBytes = 0;
      observer.receivedBytes(0n, heartbeatBytes);
    }
    if (receivedBytes > heartbeatBytes) {
      observer.receivedBytes(this.#peerId, receivedBytes - heartbeatBytes);
    }
    const messages = this.#messages;
    if (messages.length === 0) return;
    this.#messages = [];
    let admitted = 0;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      if (this.#admits(message)) messages[admitted++] = message;
    }
    if (admitted < messages.length) messages.length = admitted;
    if (admitted > 0) receiver.receive(messages, this.#lastReadMs - this.#busySinceMs);
  }

  #admits(message: raftpb.Message): boolean {
    const { identity, receiver, logger } = this.#context;
    if (isLocalType(message.type)) return false;
    if (message.to !== identity.localId) return false;
    if (this.#context.isOfOtherRestore(this.#peerId)) return false;
    if (message.from !== this.#peerId && receiver.isRemoved(message.from)) return false;
    if (message.type !== raftpb.MessageType.MsgSnap) return true;
    logger.warn("dropped a snapshot message that has no database", this.#fields());
    return false;
  }

  // ---- Attempts.

  #dial(): void {
    if (this.#isStopped || this.#context.isStopped) return;
    this.#attemptedAtMs = this.#context.clock.monotonicMs();
    const url = this.#urls.pick();
    this.#dialled = url;
    if (url === null) {
      this.#failed("dial", "no usable URL");
      return;
    }
    try {
      this.#connect(url);
    } catch (error) {
      // Treat errors such as unreadable certificates like any other connection failure.
      this.#failed("dial", messageOf(error));
    }
  }

  /** Fails the connection once it has been idle for too long. */
  #watch(): void {
    const { clock, limits, timers } = this.#context;
    const lastReadMs = this.#lastReadMs;
    const leftMs = lastReadMs + limits.stalledMs - clock.monotonicMs();
    if (leftMs > 0) {
      this.#timer = timers.after(leftMs, () => this.#watch());
      return;
    }
    // Check for incoming data once more before timing out. If this process was suspended, unread
    // bytes may be waiting in the kernel.
    this.#timer = timers.soon(() => {
      if (this.#lastReadMs === lastReadMs) this.#close("i/o timeout");
      else this.#watch();
    });
  }

  #failed(action: string, reason: string): void {
    this.#leaveUrl();
    this.#status.deactivate(`${action} ${this.#fields()["stream-reader-type"]}`, reason);
    this.#redial();
  }

  /**
   * Advances to the next URL after a failure, unless the peer's other stream has already done so.
   */
  #leaveUrl(): void {
    if (this.#dialled !== null) this.#urls.failed(this.#dialled);
  }

  #redial(): void {
    if (this.#isStopped) return;
    const { clock, limits, timers } = this.#context;
    const isQuick = this.#quickRedialsLeft > 0;
    if (isQuick) this.#quickRedialsLeft--;
    const paceMs = limits.redialPaceMs / (isQuick ? QUICK_REDIAL_FACTOR : 1);
    const waitMs = this.#attemptedAtMs + paceMs - clock.monotonicMs();
    this.#timer?.cancel();
    this.#timer = timers.after(Math.max(0, waitMs), () => this.#dial());
  }

  /** Handles a response that did not open a stream. */
  #rejected(rejection: { status: number; text: string }): void {
    this.#rejection = null;
    this.#leaveUrl();
    const { logger } = this.#context;
    const text = rejection.text.trim().slice(0, 200);
    if (reportsRemoval(rejection)) {
      logger.error("the member has been permanently removed from the cluster", this.#fields());
      this.#isStopped = true;
      this.#status.deactivate("dial", "removed from the cluster");
      this.#context.removedFromCluster();
      return;
    }
    this.#status.deactivate("dial", `status ${rejection.status} ${text}`);
    this.#logRejection(rejection.status, text);
    this.#redial();
  }

  #logRejection(status: number, text: string): void {
    const { logger, identity, rejections } = this.#context;
    if (!rejections.isDue(this.#peerId, `stream ${status} ${text}`)) return;
    const fields = { ...this.#fields(), status, error: text };
    if (status === 412 && text === INCOMPATIBLE_VERSION) {
      logger.warn(
        "request sent was ignored by remote peer due to server version incompatibility",
        fields,
      );
    } else if (status === 412 && text === CLUSTER_ID_MISMATCH) {
      logger.warn("request sent was ignored by remote peer due to cluster ID mismatch", {
        ...fields,
        "local-member-cluster-id": identity.clusterText,
      });
    } else if (status === 404) {
      logger.debug("the peer does not know this member yet", fields);
    } else {
      logger.warn("the peer did not respond with a stream", fields);
    }
  }

  #fields(): {
    readonly "stream-reader-type": string;
    readonly "local-member-id": string;
    readonly "remote-peer-id": string;
  } {
    return {
      "stream-reader-type": streamLogName(this.#kind),
      "local-member-id": this.#context.identity.localText,
      "remote-peer-id": idText(this.#peerId),
    };
  }
}
