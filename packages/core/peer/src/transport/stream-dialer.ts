/**
 * An incoming stream. This member dials the peer and reads the peer's messages from a long-lived
 * response body. It keeps redialing until the peer is removed. See docs/spec/peer-protocol.md 3.
 *
 * The dialer makes one attempt per 100 ms, and moves to the peer's next URL after a failure. The
 * first attempts after losing a stream are faster, to detect promptly whether the peer has exited.
 * A connection that receives nothing for 5 s is considered dead. All messages in one socket chunk
 * are passed to Raft in one call.
 */

import type { TimerHandle } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { AppendDecoder } from "./append-frames.ts";
import { ClientConnection, type ConnectionOwner } from "./client-connection.ts";
import type { ResponseHead } from "./http-response.ts";
import {
  ACCEPTED_COMMITS_HEADER,
  CLUSTER_ID_MISMATCH,
  INCOMPATIBLE_VERSION,
  idText,
  speaksStreams,
} from "./identity.ts";
import { isLocalType } from "./message-codec.ts";
import { MessageDecoder } from "./message-frames.ts";
import type { PeerStatus } from "./peer-status.ts";
import { type FrameDecoder, type StreamKind, streamLogName } from "./stream-kind.ts";
import type { TransportContext } from "./transport-context.ts";
import type { PeerUrl, UrlRotation } from "./url-rotation.ts";

/** Identical rejections recur every 100 ms, so only one line is logged per this many rejections. */
const REJECTIONS_PER_LINE = 100;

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

export class StreamDialer implements ConnectionOwner {
  readonly #context: TransportContext;
  readonly #kind: StreamKind;
  readonly #peerId: bigint;
  readonly #urls: UrlRotation;
  readonly #status: PeerStatus;
  readonly #connectionRefused: (url: PeerUrl) => void;
  #connection: ClientConnection | null = null;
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
  #lastRejection = "";
  #rejectionsCount = 0;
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
    this.#timer?.cancel();
    this.#connection?.close();
    this.#connection = null;
    this.#decoder = null;
  }

  // ---- ConnectionOwner.

  opened(): void {
    const connection = this.#connection!;
    const { identity, requestHeaders } = this.#context;
    connection.socket.write(
      `GET /raft/stream/${this.#kind}/${identity.localText} HTTP/1.1\r\n` +
        `Host: ${connection.url.authority}\r\n${requestHeaders}` +
        `${ACCEPTED_COMMITS_HEADER}: 1\r\nX-Raft-To: ${idText(this.#peerId)}\r\n\r\n`,
      "latin1",
    );
    this.#watch(connection, this.#context.limits.stalledMs);
  }

  responseHead(head: ResponseHead): void {
    if (head.status !== 200) {
      this.#rejection = { status: head.status, text: "" };
      return;
    }
    const version = head.headers.get("x-server-version");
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
    this.#rejectionsCount = 0;
    this.#lastRejection = "";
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

  responseEnd(): void {
    if (this.#decoder !== null) this.#connection?.fail("EOF");
  }

  chunkRead(): void {
    const received = this.#receivedBytes;
    if (received > 0) this.#deliver(received);
    if (this.#rejection !== null) this.#rejected(this.#rejection);
  }

  closed(reason: string): void {
    const connection = this.#connection;
    this.#connection = null;
    if (this.#rejection !== null) {
      this.#rejected(this.#rejection);
      return;
    }
    this.#timer?.cancel();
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
    if (connection?.wasRefused) this.#connectionRefused(connection.url);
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
    if (admitted > 0) receiver.receive(messages);
  }

  #admits(message: raftpb.Message): boolean {
    const { identity, receiver, logger } = this.#context;
    if (isLocalType(message.type)) return false;
    if (message.to !== identity.localId) return false;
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
    this.#connection = new ClientConnection(this.#context, url, this);
  }

  /** Fails the connection once it has been idle for too long. */
  #watch(connection: ClientConnection, delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#context.timers.after(delayMs, () => {
      if (this.#connection !== connection || connection.isClosed) return;
      const { clock, limits } = this.#context;
      const leftMs = connection.lastReadMs + limits.stalledMs - clock.monotonicMs();
      if (leftMs > 0) this.#watch(connection, leftMs);
      else this.#giveUp(connection);
    });
  }

  /**
   * Checks for incoming data once more before timing out. If this process was suspended, unread
   * bytes may be waiting in the kernel.
   */
  #giveUp(connection: ClientConnection): void {
    const { lastReadMs } = connection;
    this.#timer = this.#context.timers.soon(() => {
      if (this.#connection !== connection || connection.isClosed) return;
      if (connection.lastReadMs === lastReadMs) connection.fail("i/o timeout");
      else this.#watch(connection, this.#context.limits.stalledMs);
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

  /**
   * Handles a response that did not open a stream. A 412 is identified by its body, which may
   * arrive in several chunks.
   */
  #rejected(rejection: { status: number; text: string }): void {
    const connection = this.#connection;
    if (rejection.status === 412 && connection !== null && !rejection.text.includes("\n")) {
      if (!connection.isIdle) return;
    }
    connection?.close();
    this.#connection = null;
    this.#rejection = null;
    this.#timer?.cancel();
    this.#leaveUrl();
    const { logger } = this.#context;
    const text = rejection.text.trim().slice(0, 200);
    if (rejection.status === 410) {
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
    const rejection = `${status} ${text}`;
    if (rejection !== this.#lastRejection) this.#rejectionsCount = 0;
    this.#lastRejection = rejection;
    if (this.#rejectionsCount++ % REJECTIONS_PER_LINE !== 0) return;
    const { logger, identity } = this.#context;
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
