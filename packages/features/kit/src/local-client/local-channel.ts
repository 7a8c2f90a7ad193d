/** A client `Channel` whose calls go directly to the services of the local member. */

import { SequenceMap } from "@kvorum/base";
import { GrpcStatus } from "@kvorum/proto";
import {
  type ExtensionHost,
  LocalCallError,
  type LocalCaller,
  type LocalStream,
} from "@kvorum/server/extension";
import {
  CallFailure,
  type CallMetadata,
  type Channel,
  type ChannelStream,
} from "@kvorum/transport";

interface CallOptions {
  readonly metadata: CallMetadata;
  readonly timeoutMs: number | null;
}

interface OpenCall {
  readonly call: LocalStream;
  readonly cancel: () => void;
  /** Stops the deadline, and removes the call from its channel. */
  release(): void;
  /** Creates the error of a canceled call. Most streams are canceled when nothing reads them. */
  cancellation(): CallFailure | null;
}

export class LocalChannel implements Channel {
  readonly localAddress = "";
  readonly closed: Promise<void>;
  isOpen = true;
  readonly #host: Pick<ExtensionHost, "openCall" | "timers">;
  readonly #caller: LocalCaller;
  readonly #calls = new SequenceMap<OpenCall>();
  #nextId = 0;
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
    const open = this.#start(path, options);
    options.signal?.addEventListener("abort", open.cancel);
    try {
      if (options.signal?.aborted === true) open.cancel();
      return await open.call.unary(request);
    } catch (error) {
      throw open.cancellation() ?? asCallFailure(error);
    } finally {
      options.signal?.removeEventListener("abort", open.cancel);
      open.release();
    }
  }

  stream(path: string, options: CallOptions): ChannelStream {
    const open = this.#start(path, options);
    return {
      send: (message) => open.call.write(message),
      halfClose: () => open.call.halfClose(),
      cancel: open.cancel,
      [Symbol.asyncIterator]: () => responsesOf(open),
    };
  }

  #start(path: string, { metadata, timeoutMs }: CallOptions): OpenCall {
    const call = this.#open(path, metadata);
    const id = this.#nextId++;
    let reason: "canceled" | "deadline" | null = null;
    const release = (): void => {
      timer?.cancel();
      this.#calls.take(id);
    };
    const cancel = (why: "canceled" | "deadline"): void => {
      reason ??= why;
      release();
      call.cancel(why);
    };
    const timer =
      timeoutMs === null ? null : this.#host.timers.after(timeoutMs, () => cancel("deadline"));
    const open: OpenCall = {
      call,
      release,
      cancel: () => cancel("canceled"),
      cancellation: () =>
        reason &&
        (reason === "deadline"
          ? failure(GrpcStatus.DeadlineExceeded, "context deadline exceeded")
          : failure(GrpcStatus.Canceled, "context canceled")),
    };
    this.#calls.set(id, open);
    return open;
  }

  #open(path: string, metadata: CallMetadata): LocalStream {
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
    for (const open of this.#calls) open.cancel();
    this.#resolveClosed();
  }
}

async function* responsesOf(open: OpenCall): AsyncGenerator<Uint8Array, void, void> {
  try {
    yield* open.call.responses();
    const cancellation = open.cancellation();
    if (cancellation !== null) throw cancellation;
  } catch (error) {
    throw asCallFailure(error);
  } finally {
    open.cancel();
  }
}

function asCallFailure(error: unknown): unknown {
  return error instanceof LocalCallError ? failure(error.status, error.message) : error;
}

function failure(status: number, message: string): CallFailure {
  return new CallFailure({ status, message, isSent: true });
}
