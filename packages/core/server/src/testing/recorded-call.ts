/** A gRPC call without a connection, which records its responses. */

import { GRPC_REQUESTER } from "@kvorum/base";
import type { CallContext, StreamCall, UnaryCall } from "@kvorum/http2";

/** The metadata and TLS identity that a client sends with a call. */
export interface CallerSide {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly tlsCommonName?: string;
  readonly peer?: CallContext["peer"];
}

export interface CallRecord {
  /** The final gRPC status, or null while the call is open. */
  readonly status: number | null;
  readonly errorText: string;
  /** The response messages. */
  readonly messages: readonly Uint8Array[];
}

export class RecordedCall implements UnaryCall, StreamCall, CallContext, CallRecord {
  readonly requester = GRPC_REQUESTER;
  readonly path: string;
  readonly deadlineMs = null;
  readonly peer: { readonly address: string; readonly tlsCommonName: string | null };
  readonly bufferedBytes = 0;
  status: number | null = null;
  errorText = "";
  readonly messages: Uint8Array[] = [];
  readonly #metadata: Readonly<Record<string, string>>;
  readonly #parts: Uint8Array[] = [];
  #awaitedBytes = 0;
  #onMessage: (message: Uint8Array) => void = () => {};
  #onHalfClose = (): void => {};
  #onCancel: Parameters<CallContext["onCancel"]>[0] = () => {};

  constructor(path: string, caller: CallerSide = {}) {
    this.path = path;
    this.#metadata = caller.metadata ?? {};
    this.peer = caller.peer ?? { address: "here", tlsCommonName: caller.tlsCommonName ?? null };
  }

  get isSilent(): boolean {
    return this.status === null && this.messages.length === 0;
  }

  get isOpen(): boolean {
    return this.status === null;
  }

  deliver(message: Uint8Array): void {
    this.#onMessage(message);
  }

  metadata(name: string): string | undefined {
    return this.#metadata[name];
  }

  halfClose(): void {
    this.#onHalfClose();
  }

  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }

  onDrain(): void {}
  pauseReading(): void {}
  resumeReading(): void {}

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onCancel(callback: Parameters<CallContext["onCancel"]>[0]): void {
    this.#onCancel = callback;
  }

  /** Simulates cancellation by the client. */
  cancel(): void {
    this.#onCancel("canceled");
  }

  respond(message: Uint8Array): void {
    this.respondJoined(message, new Uint8Array(0));
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    this.sendJoined(head, body);
    this.end();
  }

  respondInParts(messageBytes: number): void {
    this.#awaitedBytes = messageBytes;
  }

  respondPart(part: Uint8Array): boolean {
    this.#parts.push(part.slice());
    this.#awaitedBytes -= part.length;
    if (this.#awaitedBytes > 0) return true;
    this.respond(Buffer.concat(this.#parts));
    return false;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(message, new Uint8Array(0));
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    if (this.isOpen) this.messages.push(Buffer.concat([head, body]));
    return true;
  }

  end(): void {
    this.status ??= 0;
  }

  fail(status: number, message: string): void {
    if (this.status !== null) return;
    this.status = status;
    this.errorText = message;
  }
}
