/**
 * Sends one POST /raft/snapshot. The body is a length-prefixed MsgSnap followed by the database.
 * The database is sent in chunks, and the sender yields to the event loop between chunks. See
 * docs/spec/peer-protocol.md 7.
 *
 * There is a stall timeout but no overall timeout. The body is closed exactly once. The outcome is
 * reported exactly once, unless the peer is removed during the transfer.
 */

import type { Writable } from "node:stream";
import { messageOf, type TimerHandle } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import type { SnapshotBody } from "../transport-port.ts";
import { idText, reportsRemoval, SNAPSHOT_HEADER } from "./identity.ts";
import { writeMessageFrame } from "./message-frames.ts";
import { OutputBuffer } from "./output-buffer.ts";
import { PeerClient, type PeerResponse } from "./peer-client.ts";
import { rejectionOf } from "./pipeline.ts";
import type { TransportContext } from "./transport-context.ts";
import type { PeerUrl, UrlRotation } from "./url-rotation.ts";

/** Bytes per database read and socket write. One such chunk takes a few hundred microseconds. */
const PIECE_BYTES = 512 * 1024;

export interface SnapshotSenderOptions {
  readonly peerId: bigint;
  readonly urls: UrlRotation;
  readonly message: raftpb.Message;
  readonly body: SnapshotBody;
  /** Not called after `stop`. */
  readonly ended: (sender: SnapshotSender, failure: string | null) => void;
}

export class SnapshotSender {
  readonly #context: TransportContext;
  readonly #options: SnapshotSenderOptions;
  readonly #client: PeerClient;
  readonly #url: PeerUrl | null;
  readonly #startedMs: number;
  /** Reused once the socket has released it. A new buffer for each chunk causes full GCs. */
  readonly #buffer = new Uint8Array(PIECE_BYTES);
  #offset = 0;
  #timer: TimerHandle | null = null;
  #hasResponse = false;
  #isEnded = false;

  constructor(context: TransportContext, options: SnapshotSenderOptions) {
    this.#context = context;
    this.#options = options;
    this.#startedMs = context.clock.monotonicMs();
    context.observer.snapshotSendStarted(options.peerId);
    context.logger.info("sending database snapshot", this.#fields());
    this.#url = options.urls.pick();
    this.#client = new PeerClient(context, options.urls);
    this.#client
      .send({
        method: "POST",
        path: "/raft/snapshot",
        headers: {
          "Content-Type": "application/octet-stream",
          [SNAPSHOT_HEADER]: options.body.format,
        },
        writeBody: (stream) => this.#sendMessage(stream),
      })
      .then(
        (response) => this.#onResponse(response),
        (error: unknown) => this.#fail(messageOf(error)),
      );
  }

  /** Aborts the transfer because the peer was removed or the transport is stopping. */
  stop(): void {
    if (this.#isEnded) return;
    this.#release("failure");
  }

  // ---- The body.

  #sendMessage(stream: Writable): void {
    if (this.#isEnded) return;
    // A response that arrives before the whole database is sent is a rejection.
    stream.once("response", () => {
      this.#hasResponse = true;
    });
    const output = new OutputBuffer();
    writeMessageFrame(this.#options.message, output);
    this.#write(stream, output.take(output.length));
  }

  /** Yields to the event loop between chunks, even if the socket accepts everything immediately. */
  #write(stream: Writable, chunk: Uint8Array): void {
    this.#watch(this.#context.limits.snapshotStalledMs);
    stream.write(chunk, (error) => {
      // A write error also fails the request.
      if (!error) this.#context.timers.soon(() => this.#sendPiece(stream));
    });
  }

  #sendPiece(stream: Writable): void {
    const { body } = this.#options;
    if (this.#isEnded || this.#hasResponse) return;
    const missing = body.sizeBytes - this.#offset;
    if (missing === 0) {
      stream.end();
      this.#watch(this.#context.limits.snapshotResponseMs);
      return;
    }
    let chunk: Uint8Array;
    try {
      chunk = body.read(this.#offset, Math.min(PIECE_BYTES, missing), this.#buffer);
    } catch (error) {
      this.#fail(`read the database: ${messageOf(error)}`);
      return;
    }
    if (chunk.length === 0 || chunk.length > missing) {
      this.#fail(`read the database: ${chunk.length} bytes at ${this.#offset}`);
      return;
    }
    this.#offset += chunk.length;
    this.#context.observer.sentBytes(this.#options.peerId, chunk.length);
    this.#write(stream, chunk);
  }

  #watch(stalledMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#context.timers.after(stalledMs, () =>
      this.#fail(`no progress for ${stalledMs} ms`),
    );
  }

  // ---- Completion.

  #onResponse(response: PeerResponse): void {
    if (this.#isEnded) return;
    if (response.status !== 204) {
      const reason = rejectionOf(this.#context, this.#options.peerId, response);
      if (reportsRemoval(response)) this.#context.removedFromCluster();
      this.#fail(reason);
      return;
    }
    this.#context.logger.info("sent database snapshot", this.#fields());
    this.#release("success");
    this.#options.ended(this, null);
  }

  #fail(reason: string): void {
    if (this.#isEnded) return;
    this.#context.logger.warn("failed to send database snapshot", {
      ...this.#fields(),
      error: reason,
    });
    if (this.#url !== null) this.#options.urls.failed(this.#url);
    this.#release("failure");
    this.#options.ended(this, reason);
  }

  #release(outcome: "success" | "failure"): void {
    this.#isEnded = true;
    this.#timer?.cancel();
    this.#client.close();
    this.#options.body.close();
    const seconds = (this.#context.clock.monotonicMs() - this.#startedMs) / 1_000;
    this.#context.observer.snapshotSendEnded(this.#options.peerId, outcome, seconds);
  }

  #fields(): { readonly [name: string]: string | number } {
    const { message, body, peerId } = this.#options;
    return {
      "snapshot-index": message.snapshot?.metadata?.index ?? 0,
      "remote-peer-id": idText(peerId),
      bytes: body.sizeBytes,
    };
  }
}
