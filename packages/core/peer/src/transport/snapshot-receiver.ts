/**
 * Receives one POST /raft/snapshot. The body consists of a length, a MsgSnap, and the database. See
 * docs/spec/peer-protocol.md 7.
 *
 * The message is validated before any of the database is written. If the body is truncated, all
 * received data is discarded. The sink is either finished or aborted, exactly once.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { messageOf, type TimerHandle } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import { SnapshotRejected, type SnapshotSink } from "../transport-port.ts";
import { FrameCursor, uint64Of } from "./frame-cursor.ts";
import { idText, SNAPSHOT_HEADER } from "./identity.ts";
import { readMessage } from "./message-codec.ts";
import { emptyResponse, rejectBody } from "./plain-responses.ts";
import type { TransportContext } from "./transport-context.ts";

/** etcd's sender label for a snapshot whose message cannot be decoded. */
const UNKNOWN_SENDER = "UNKNOWN_SNAPSHOT_SENDER";
const LENGTH_BYTES = 8;

export interface SnapshotReceiverOptions {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Whether a sender's ID may be used as a metric label. */
  readonly isKnown: (id: bigint) => boolean;
}

export class SnapshotReceiver {
  readonly #context: TransportContext;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #isKnown: (id: bigint) => boolean;
  /** The sender's metric label. */
  #sender = UNKNOWN_SENDER;
  readonly #cursor = new FrameCursor();
  readonly #startedMs: number;
  #lastReadMs: number;
  #timer: TimerHandle;
  #receivedBytes = 0;
  /** The length of the message, or -1 if it is not known yet. */
  #messageBytes = -1;
  #message: raftpb.Message | null = null;
  #sink: SnapshotSink | null = null;
  /** Whether input is now ignored because the body is complete, rejected or truncated. */
  #isDone = false;

  constructor(context: TransportContext, options: SnapshotReceiverOptions) {
    const { request, response } = options;
    this.#context = context;
    this.#request = request;
    this.#response = response;
    this.#isKnown = options.isKnown;
    this.#startedMs = context.clock.monotonicMs();
    this.#lastReadMs = this.#startedMs;
    this.#timer = this.#watch(context.limits.snapshotStalledMs);
    request.on("data", (chunk: Buffer) => this.#received(chunk));
    request.on("end", () => this.#complete());
    request.on("error", (error: Error) => this.#brokenOff(error.message));
    request.on("close", () => this.#brokenOff("closed by the peer"));
  }

  #watch(delayMs: number): TimerHandle {
    return this.#context.timers.after(delayMs, () => {
      if (this.#isDone) return;
      const { clock, limits } = this.#context;
      const leftMs = this.#lastReadMs + limits.snapshotStalledMs - clock.monotonicMs();
      if (leftMs > 0) this.#timer = this.#watch(leftMs);
      else {
        this.#brokenOff("i/o timeout");
        this.#request.socket.destroy();
      }
    });
  }

  #received(chunk: Buffer): void {
    if (this.#isDone) return;
    this.#lastReadMs = this.#context.clock.monotonicMs();
    this.#receivedBytes += chunk.length;
    this.#cursor.feed(chunk);
    if (this.#message === null && !this.#readMessage()) return;
    const rest = this.#cursor.takeRest();
    if (rest.length === 0) return;
    try {
      this.#sink!.write(rest);
    } catch (error) {
      this.#reject(500, `failed to save KV snapshot (${messageOf(error)})`);
    }
  }

  /** Returns true once the whole message has been read. The remaining bytes are the database. */
  #readMessage(): boolean {
    if (this.#messageBytes < 0) {
      const length = this.#cursor.take(LENGTH_BYTES);
      if (length === null) return false;
      const limit = this.#context.limits.snapshotMessageBytes;
      try {
        this.#messageBytes = uint64Of(length);
      } catch {
        this.#messageBytes = Number.POSITIVE_INFINITY;
      }
      if (this.#messageBytes > limit) {
        this.#reject(400, "failed to decode raft message (rafthttp: error limit exceeded)");
        return false;
      }
    }
    const bytes = this.#cursor.take(this.#messageBytes);
    return bytes !== null && this.#begin(bytes);
  }

  #begin(bytes: Uint8Array): boolean {
    const { receiver, identity, observer, logger } = this.#context;
    let message: raftpb.Message;
    try {
      message = readMessage(bytes);
    } catch (error) {
      this.#reject(400, `failed to decode raft message (${messageOf(error)})`);
      return false;
    }
    if (message.type !== raftpb.MessageType.MsgSnap) {
      logger.error("unexpected Raft message type", {
        "message-type": message.type,
        "remote-peer-id": idText(message.from),
      });
      this.#reject(400, "wrong raft message type");
      return false;
    }
    if (message.snapshot === null) {
      this.#reject(400, "failed to decode raft message (a snapshot without an index)");
      return false;
    }
    if (receiver.isRemoved(message.from)) {
      this.#reject(403, "cannot process message from removed member");
      return false;
    }
    if (message.to !== identity.localId) {
      const reason = `the message is for member ${idText(message.to)}`;
      this.#reject(500, `failed to process raft message (${reason})`);
      return false;
    }
    this.#message = message;
    if (this.#isKnown(message.from)) this.#sender = idText(message.from);
    observer.snapshotReceiveStarted(this.#sender);
    logger.info("receiving database snapshot", this.#fields());
    try {
      const format = this.#request.headers[SNAPSHOT_HEADER.toLowerCase()];
      this.#sink = receiver.openSnapshot(message, typeof format === "string" ? format : null);
    } catch (error) {
      this.#reject(500, `failed to save KV snapshot (${messageOf(error)})`);
      return false;
    }
    return true;
  }

  #complete(): void {
    if (this.#isDone) return;
    const sink = this.#sink;
    if (sink === null) {
      const what = this.#receivedBytes === 0 ? "EOF" : "unexpected EOF";
      this.#reject(400, `failed to decode raft message (${what})`);
      return;
    }
    this.#isDone = true;
    this.#timer.cancel();
    this.#sink = null;
    sink.finish().then(
      () => {
        this.#context.logger.info("received and saved database snapshot", this.#fields());
        this.#count("success");
        emptyResponse(this.#response, 204);
      },
      (error: unknown) => {
        const reason = messageOf(error);
        const action =
          error instanceof SnapshotRejected ? "process raft message" : "save KV snapshot";
        this.#failed(reason);
        rejectBody(this.#request, this.#response, {
          status: 500,
          text: `failed to ${action} (${reason})`,
          timers: this.#context.timers,
        });
      },
    );
  }

  #reject(status: number, text: string): void {
    this.#isDone = true;
    this.#timer.cancel();
    this.#abort();
    this.#failed(text);
    rejectBody(this.#request, this.#response, { status, text, timers: this.#context.timers });
  }

  #brokenOff(reason: string): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#timer.cancel();
    this.#abort();
    this.#failed(reason);
  }

  #abort(): void {
    const sink = this.#sink;
    this.#sink = null;
    sink?.abort();
  }

  #failed(reason: string): void {
    this.#context.logger.warn("failed to save incoming database snapshot", {
      ...this.#fields(),
      error: reason,
    });
    this.#count("failure");
  }

  #count(outcome: "success" | "failure"): void {
    // If the message was unreadable, the start of the transfer was never recorded. Record it now,
    // to keep the gauge balanced.
    if (this.#message === null) this.#context.observer.snapshotReceiveStarted(this.#sender);
    const seconds = (this.#context.clock.monotonicMs() - this.#startedMs) / 1_000;
    this.#context.observer.snapshotReceiveEnded(this.#sender, outcome, seconds);
  }

  #fields(): { readonly [name: string]: string | number } {
    const message = this.#message;
    return {
      "local-member-id": this.#context.identity.localText,
      "remote-snapshot-sender-id": message === null ? UNKNOWN_SENDER : idText(message.from),
      "incoming-snapshot-index": message?.snapshot?.metadata?.index ?? 0,
      bytes: this.#receivedBytes,
    };
  }
}
