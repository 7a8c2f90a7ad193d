/** In-memory channels for tests, without sockets or delays. */

import { CallFailure, type CallMetadata, type Channel, type ChannelStream } from "../channel.ts";

export interface ScriptedCall {
  readonly path: string;
  readonly request: Uint8Array;
  readonly metadata: CallMetadata;
  readonly timeoutMs: number | null;
}

/** A channel whose unary responses come from a callback. The test drives its streams. */
export class ScriptedChannel implements Channel {
  readonly localAddress = "127.0.0.1:50000";
  readonly closed: Promise<void>;
  readonly streams: ScriptedStream[] = [];
  isOpen = true;
  receivedCount = 0;
  /** Called when a stream is opened. */
  onStream: (stream: ScriptedStream) => void = () => {};
  readonly #respond: (call: ScriptedCall) => Uint8Array | CallFailure;
  #settleClosed!: () => void;

  constructor(response: (call: ScriptedCall) => Uint8Array | CallFailure) {
    this.#respond = response;
    this.closed = new Promise((resolve) => {
      this.#settleClosed = resolve;
    });
  }

  unary(
    path: string,
    request: Uint8Array,
    options: { metadata: CallMetadata; timeoutMs: number | null },
  ): Promise<Uint8Array> {
    const response = this.#respond({ path, request, ...options });
    return response instanceof CallFailure ? Promise.reject(response) : Promise.resolve(response);
  }

  stream(path: string, options: { metadata: CallMetadata }): ChannelStream {
    const stream = new ScriptedStream(path, options.metadata);
    this.streams.push(stream);
    this.onStream(stream);
    return stream;
  }

  close(): void {
    this.isOpen = false;
    for (const stream of this.streams) stream.fail({ status: 1, message: "closing" });
    this.#settleClosed();
  }
}

export class ScriptedStream implements ChannelStream {
  readonly path: string;
  readonly metadata: CallMetadata;
  readonly sent: Uint8Array[] = [];
  isCanceled = false;
  /** Called with each message that the client sends. */
  onSent: (message: Uint8Array) => void = () => {};
  #queue: Uint8Array[] = [];
  #end: CallFailure | "ok" | null = null;
  #wake: (() => void) | null = null;

  constructor(path: string, metadata: CallMetadata) {
    this.path = path;
    this.metadata = metadata;
  }

  send(message: Uint8Array): void {
    this.sent.push(message);
    this.onSent(message);
  }

  halfClose(): void {}

  cancel(): void {
    this.isCanceled = true;
    this.fail({ status: 1, message: "context canceled" });
  }

  deliver(message: Uint8Array): void {
    this.#queue.push(message);
    this.#wake?.();
  }

  finish(): void {
    this.#end ??= "ok";
    this.#wake?.();
  }

  fail(options: { status: number; message: string }): void {
    this.#end ??= new CallFailure({ ...options, isSent: true });
    this.#wake?.();
  }

  /** Whether the server or the caller has closed the stream, or its connection has closed. */
  get isEnded(): boolean {
    return this.#end !== null;
  }

  /** Number of delivered messages that have not been read yet. */
  get waiting(): number {
    return this.#queue.length;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    for (;;) {
      const message = this.#queue.shift();
      if (message !== undefined) yield message;
      else if (this.#end !== null) {
        if (this.#end !== "ok") throw this.#end;
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
