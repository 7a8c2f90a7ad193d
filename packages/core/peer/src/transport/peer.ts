/**
 * The local state for another member: four streams, a pipeline, probes, in-flight snapshots, and
 * the choice of channel for each message. See docs/spec/peer-protocol.md 3.
 *
 * A remote is a member known only from its own request. It has only a pipeline, so that this member
 * can respond before it has applied the membership change that adds the sender.
 */

import type { Socket } from "node:net";
import { raftpb } from "@kvorum/proto";
import type { PeerRelease } from "../requests-port.ts";
import type { SnapshotBody } from "../transport-port.ts";
import { idText } from "./identity.ts";
import { PeerStatus } from "./peer-status.ts";
import { Pipeline } from "./pipeline.ts";
import { Prober } from "./prober.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { StreamDialer } from "./stream-dialer.ts";
import { STREAM_KINDS, type StreamKind, streamLogName } from "./stream-kind.ts";
import { StreamWriter, type StreamWriterOwner } from "./stream-writer.ts";
import type { TransportContext } from "./transport-context.ts";
import { type PeerUrl, parsePeerUrl, UrlRotation } from "./url-rotation.ts";

/** A member that messages can be sent to. */
export interface Target {
  /** See `PeerTransport.proposalCapacityOf`. */
  readonly proposalCapacity: number;
  /** Encodes or queues the message. Returns false if it was dropped. */
  send(message: raftpb.Message): boolean;
  sendSnapshot(message: raftpb.Message, body: SnapshotBody): void;
  stop(): void;
}

export class Remote implements Target {
  readonly #pipeline: Pipeline;
  readonly #snapshots: Snapshots;

  constructor(context: TransportContext, id: bigint, urls: readonly string[]) {
    const rotation = new UrlRotation(usableUrls(context, id, urls));
    this.#pipeline = new Pipeline(context, { peerId: id, urls: rotation, status: null });
    this.#snapshots = new Snapshots(context, { id, urls: rotation, status: null });
  }

  get proposalCapacity(): number {
    return this.#pipeline.proposalCapacity;
  }

  send(message: raftpb.Message): boolean {
    return this.#pipeline.send(message);
  }

  sendSnapshot(message: raftpb.Message, body: SnapshotBody): void {
    this.#snapshots.send(message, body);
  }

  stop(): void {
    this.#pipeline.stop();
    this.#snapshots.stop();
  }
}

export class Peer implements Target, StreamWriterOwner {
  readonly status: PeerStatus;
  readonly #context: TransportContext;
  readonly #id: bigint;
  readonly #urls: UrlRotation;
  readonly #pipeline: Pipeline;
  readonly #snapshots: Snapshots;
  readonly #dialers: readonly StreamDialer[];
  readonly #prober: Prober;
  /** The snapshot format that the member advertised when it last connected. */
  snapshotFormat: string | null = null;
  /** The release that the member ran when it last connected. */
  release: PeerRelease | null = null;
  #messageWriter: StreamWriter | null = null;
  #appendWriter: StreamWriter | null = null;
  /**
   * URLs that have refused a connection since the peer last had an open stream. Null before the
   * peer's first stream, and after the outage has been reported.
   */
  #refusedUrls: Set<string> | null = null;
  #isStopped = false;

  constructor(context: TransportContext, id: bigint, urls: readonly string[]) {
    this.#context = context;
    this.#id = id;
    const rotation = new UrlRotation(usableUrls(context, id, urls));
    this.#urls = rotation;
    const status = new PeerStatus(context, id);
    this.status = status;
    this.#pipeline = new Pipeline(context, { peerId: id, urls: rotation, status });
    this.#snapshots = new Snapshots(context, { id, urls: rotation, status });
    const connectionRefused = (url: PeerUrl): void => this.#connectionRefused(url);
    this.#dialers = STREAM_KINDS.map(
      (kind) =>
        new StreamDialer(context, { kind, peerId: id, urls: rotation, status, connectionRefused }),
    );
    this.#prober = new Prober(context, { peerId: id, urls: rotation });
    for (const dialer of this.#dialers) dialer.start();
  }

  replaceUrls(urls: readonly string[]): void {
    if (urls.join() === this.#urls.texts().join()) return;
    this.#urls.replace(usableUrls(this.#context, this.#id, urls));
    this.#context.logger.info("updated remote peer", {
      "local-member-id": this.#context.identity.localText,
      "updated-remote-peer-id": idText(this.#id),
      "updated-remote-peer-urls": urls,
    });
  }

  /** Null if some messages would be sent through the pipeline. */
  get connectedRelease(): PeerRelease | null {
    return this.#messageWriter === null ? null : this.release;
  }

  /** See `PeerTransport.clockOffsetMsOf`. */
  get clockOffsetMs(): number {
    return this.#prober.clockOffsetMs;
  }

  /** See `PeerTransport.syncAgeMsOf`. */
  get syncAgeMs(): number {
    return this.#prober.syncAgeMs;
  }

  // ---- Sending.

  get proposalCapacity(): number {
    return (this.#messageWriter ?? this.#pipeline).proposalCapacity;
  }

  send(message: raftpb.Message): boolean {
    const { MsgApp } = raftpb.MessageType;
    const writer =
      message.type === MsgApp && this.#appendWriter !== null
        ? this.#appendWriter
        : this.#messageWriter;
    return writer === null ? this.#pipeline.send(message) : writer.write(message);
  }

  flush(): void {
    this.#messageWriter?.flush();
    this.#appendWriter?.flush();
  }

  sendSnapshot(message: raftpb.Message, body: SnapshotBody): void {
    this.#snapshots.send(message, body);
  }

  /**
   * Attaches a stream that the peer dialed, and closes any previous stream of the same kind. The
   * response headers must already have been written.
   */
  attach(kind: StreamKind, socket: Socket, takesCommits: boolean): void {
    const former = kind === "message" ? this.#messageWriter : this.#appendWriter;
    if (former !== null) {
      this.#context.logger.warn("closed TCP streaming connection with remote peer", {
        ...this.#writerFields(kind),
      });
      former.end();
      this.#context.lost(this.#id, former.waitingMessages);
    }
    const writer = new StreamWriter(this.#context, { kind, socket, owner: this, takesCommits });
    if (kind === "message") this.#messageWriter = writer;
    else this.#appendWriter = writer;
    this.#refusedUrls = new Set();
    this.#context.logger.info("established TCP streaming connection with remote peer", {
      ...this.#writerFields(kind),
    });
    this.status.activate();
    this.#context.receiver.reportConnected(this.#id);
  }

  // ---- StreamWriterOwner.

  writerSent(bytes: number): void {
    this.#context.observer.sentBytes(this.#id, bytes);
  }

  writerClosed(writer: StreamWriter, reason: string, messagesCount: number): void {
    if (this.#messageWriter === writer) this.#messageWriter = null;
    if (this.#appendWriter === writer) this.#appendWriter = null;
    if (this.#isStopped) return;
    this.#context.logger.warn("lost TCP streaming connection with remote peer", {
      ...this.#writerFields(writer.kind),
      error: reason,
    });
    this.status.deactivate(`write ${streamLogName(writer.kind)}`, reason);
    // Report the loss even if no messages were queued, because data in the kernel buffer is also
    // lost. Raft then probes the peer, which is the fastest way to detect the missing messages.
    this.#context.lost(this.#id, messagesCount);
  }

  // ---- Detecting that the peer has exited.

  #connectionRefused(url: PeerUrl): void {
    // If only a proxy in front of the peer is down, the streams that the peer dialed stay open.
    const hasStream =
      this.#messageWriter !== null ||
      this.#appendWriter !== null ||
      this.#dialers.some(({ isStreaming }) => isStreaming);
    const refused = this.#refusedUrls;
    if (refused === null || hasStream) return;
    refused.add(url.text);
    if (!this.#urls.texts().every((text) => refused.has(text))) return;
    this.#refusedUrls = null;
    if (!this.#context.isStopped) this.#context.receiver.reportDown(this.#id);
  }

  // ---- Shutdown.

  stop(): void {
    this.#isStopped = true;
    for (const dialer of this.#dialers) dialer.stop();
    this.#prober.stop();
    this.#messageWriter?.end();
    this.#appendWriter?.end();
    this.#messageWriter = null;
    this.#appendWriter = null;
    this.#pipeline.stop();
    this.#snapshots.stop();
    this.status.end();
  }

  #writerFields(kind: StreamKind): { readonly [name: string]: string } {
    return {
      "stream-writer-type": streamLogName(kind),
      "local-member-id": this.#context.identity.localText,
      "remote-peer-id": idText(this.#id),
    };
  }
}

/** In-flight snapshots to one member. */
class Snapshots {
  readonly #context: TransportContext;
  readonly #options: { id: bigint; urls: UrlRotation; status: PeerStatus | null };
  readonly #senders = new Set<SnapshotSender>();

  constructor(
    context: TransportContext,
    options: { id: bigint; urls: UrlRotation; status: PeerStatus | null },
  ) {
    this.#context = context;
    this.#options = options;
  }

  send(message: raftpb.Message, body: SnapshotBody): void {
    const { id, urls, status } = this.#options;
    const sender = new SnapshotSender(this.#context, {
      peerId: id,
      urls,
      message,
      body,
      ended: (ended, failure) => {
        this.#senders.delete(ended);
        if (failure === null) status?.activate();
        else status?.deactivate("send snapshot", failure);
        this.#context.snapshotEnded(id, failure === null ? "finish" : "failure");
      },
    });
    this.#senders.add(sender);
  }

  stop(): void {
    for (const sender of this.#senders) sender.stop();
    this.#senders.clear();
  }
}

/** Parses the URLs, skipping and logging any that cannot be dialed. */
function usableUrls(context: TransportContext, id: bigint, texts: readonly string[]): PeerUrl[] {
  const urls: PeerUrl[] = [];
  for (const text of texts) {
    const url = parsePeerUrl(text);
    if (url !== null) urls.push(url);
    else {
      context.logger.warn("ignored an unusable peer URL", {
        "remote-peer-id": idText(id),
        url: text.slice(0, 200),
      });
    }
  }
  return urls;
}
