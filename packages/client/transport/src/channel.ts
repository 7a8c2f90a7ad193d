/**
 * The transport interface for calls: one connection to one endpoint. It is implemented on
 * `@kvorum/http2`'s GrpcChannel (grpc-connector.ts); tests use a scripted implementation.
 */

import type { Endpoint } from "./endpoint.ts";

export type CallMetadata = readonly (readonly [name: string, value: string])[];

/**
 * The error that a channel rejects with: a gRPC status and its message. `isSent` is false if the
 * request definitely never reached the server application, in which case even a write can be
 * retried.
 */
export class CallFailure extends Error {
  override readonly name = "CallFailure";
  readonly status: number;
  readonly isSent: boolean;

  constructor(options: { status: number; message: string; isSent: boolean }) {
    super(options.message);
    this.status = options.status;
    this.isSent = options.isSent;
  }
}

/** A call's message stream. The consumer owns each message that iteration yields. */
export interface ChannelStream extends AsyncIterable<Uint8Array> {
  /** Queues one message. Does nothing after the stream has closed. */
  send(message: Uint8Array): void;
  halfClose(): void;
  /** Cancels the call immediately; iteration then throws. */
  cancel(): void;
}

export interface Channel {
  /** The local address for use in messages, such as `127.0.0.1:53090`; "" if unknown. */
  readonly localAddress: string;
  /** False once the connection cannot take new calls. */
  readonly isOpen: boolean;
  /** A counter that increases whenever any bytes are received on the connection. */
  readonly receivedCount: number;
  /** @throws CallFailure */
  unary(
    path: string,
    request: Uint8Array,
    options: { metadata: CallMetadata; timeoutMs: number | null; signal: AbortSignal | null },
  ): Promise<Uint8Array>;
  /**
   * Opens a stream. Iteration throws CallFailure if the call finishes with a status other than OK.
   */
  stream(
    path: string,
    options: { metadata: CallMetadata; timeoutMs: number | null },
  ): ChannelStream;
  /** Resolves when either side has closed the connection; never rejects. */
  readonly closed: Promise<void>;
  close(): void;
}

/** Opens a channel, or rejects with an Error whose message says what failed. */
export type Connect = (endpoint: Endpoint) => Promise<Channel>;
