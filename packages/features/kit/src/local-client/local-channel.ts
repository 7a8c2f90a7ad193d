/** A client `Channel` whose calls go directly to the services of the local member. */

import { CallFailure, type CallMetadata, type Channel, type ChannelStream } from "@kvorum/client";
import { GrpcStatus } from "@kvorum/proto";
import {
  type ExtensionHost,
  LocalCallError,
  type LocalCaller,
} from "@kvorum/server-core/extension";

interface CallOptions {
  readonly metadata: CallMetadata;
  readonly timeoutMs: number | null;
}

export class LocalChannel implements Channel {
  readonly localAddress = "";
  readonly closed: Promise<void>;
  isOpen = true;
  readonly #host: Pick<ExtensionHost, "openCall" | "timers">;
  readonly #caller: LocalCaller;
  readonly #streams = new Set<ChannelStream>();
  #receivedCount = 0;
  #resolveClosed = (): void => {};

  constructor(host: Pick<ExtensionHost, "openCall" | "timers">, caller: LocalCaller) {
    this.#host = host;
    this.#caller = caller;
    this.closed = new Promise((resolve) => {
      this.#resolveClosed = resolve;
    });
  }

  /** Increases on every read, so that the client never detects the local member as unresponsive. */
  get receivedCount(): number {
    return ++this.#receivedCount;
  }

  async unary(
    path: string,
    request: Uint8Array,
    options: CallOptions & { readonly signal: AbortSignal | null },
  ): Promise<Uint8Array> {
    const stream = this.stream(path, options);
    const cancel = (): void => stream.cancel();
    options.signal?.addEventListener("abort", cancel);
    try {
      if (options.signal?.aborted === true) cancel();
      stream.send(request);
      for await (const response of stream) return response;
      throw failure(GrpcStatus.Internal, `no response from ${path}`);
    } finally {
      options.signal?.removeEventListener("abort", cancel);
    }
  }

  stream(path: string, { metadata, timeoutMs }: CallOptions): ChannelStream {
    const call = this.#open(path, metadata);
    let cancellation: CallFailure | null = null;
    const release = (): void => {
      timer?.cancel();
      this.#streams.delete(stream);
    };
    const cancel = (reason: "canceled" | "deadline"): void => {
      cancellation ??=
        reason === "deadline"
          ? failure(GrpcStatus.DeadlineExceeded, "context deadline exceeded")
          : failure(GrpcStatus.Canceled, "context canceled");
      release();
      call.cancel(reason);
    };
    const timer =
      timeoutMs === null ? null : this.#host.timers.after(timeoutMs, () => cancel("deadline"));
    const stream: ChannelStream = {
      send: (message) => call.write(message),
      halfClose: () => call.halfClose(),
      cancel: () => cancel("canceled"),
      async *[Symbol.asyncIterator]() {
        try {
          yield* call.responses();
          if (cancellation !== null) throw cancellation;
        } catch (error) {
          throw asCallFailure(error);
        } finally {
          release();
          call.cancel("canceled");
        }
      },
    };
    this.#streams.add(stream);
    return stream;
  }

  #open(path: string, metadata: CallMetadata): ReturnType<ExtensionHost["openCall"]> {
    try {
      return this.#host.openCall(path, {
        ...this.#caller,
        metadata: [...metadata, ...(this.#caller.metadata ?? [])],
      });
    } catch (error) {
      throw asCallFailure(error);
    }
  }

  close(): void {
    this.isOpen = false;
    for (const stream of this.#streams) stream.cancel();
    this.#resolveClosed();
  }
}

function asCallFailure(error: unknown): unknown {
  return error instanceof LocalCallError ? failure(error.status, error.message) : error;
}

function failure(status: number, message: string): CallFailure {
  return new CallFailure({ status, message, isSent: true });
}
