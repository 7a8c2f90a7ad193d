/**
 * A stream of encoded and decoded messages. If a member rejects the stream before its first
 * response, the stream can move to another member, which receives the same requests.
 */

import type { Init } from "@kvorum/proto";
import type { ChannelStream } from "./channel.ts";
import type { ClientError } from "./errors.ts";
import { MAX_REPLAYED_REQUESTS } from "./limits.ts";
import type { Method } from "./methods.ts";

export interface ClientStream<Request, Response> extends AsyncIterable<Response> {
  send(request: Init<Request>): void;
  halfClose(): void;
  cancel(): void;
}

export interface MemberStream<Request, Response> extends ClientStream<Request, Response> {
  /**
   * Makes one call to the member that serves the stream, over the same connection. The call is
   * never retried.
   *
   * @throws ClientError
   */
  callMember<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    timeoutMs: number,
  ): Promise<Response>;
}

/** A stream on one member's connection. */
export interface StreamAttempt {
  readonly stream: ChannelStream;
  readonly onCancel: (() => void) | undefined;
  /** Makes a unary call over the same connection. */
  readonly call: (path: string, request: Uint8Array, timeoutMs: number) => Promise<Uint8Array>;
  readonly classify: (failure: unknown) => ClientError;
  /**
   * Opens the stream again after it failed with `error` before its first response. Resolves with
   * null if the error is final.
   */
  readonly retry: (error: ClientError) => Promise<StreamAttempt | null>;
}

export class TypedStream<Request, Response> implements MemberStream<Request, Response> {
  readonly #method: Method<Request, Response>;
  readonly #signal: AbortSignal | null;
  readonly #onAbort = () => this.#attempt.stream.cancel();
  #attempt: StreamAttempt;
  /** The requests to replay on a retry. Null once the stream can no longer be retried. */
  #sent: Uint8Array[] | null = [];
  #isHalfClosed = false;

  constructor(
    attempt: StreamAttempt,
    method: Method<Request, Response>,
    signal: AbortSignal | null,
  ) {
    this.#attempt = attempt;
    this.#method = method;
    this.#signal = signal;
    if (signal?.aborted) attempt.stream.cancel();
    else signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  send(request: Init<Request>): void {
    const bytes = this.#method.encode(request);
    if (this.#sent?.length === MAX_REPLAYED_REQUESTS) this.#sent = null;
    this.#sent?.push(bytes);
    this.#attempt.stream.send(bytes);
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.#attempt.stream.halfClose();
  }

  cancel(): void {
    this.#sent = null;
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#cancelAttempt();
  }

  async callMember<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    timeoutMs: number,
  ): Promise<Response> {
    const { call, classify } = this.#attempt;
    try {
      return method.decode(await call(method.path, method.encode(request), timeoutMs));
    } catch (failure) {
      throw classify(failure);
    }
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Response> {
    let messages = this.#attempt.stream[Symbol.asyncIterator]();
    try {
      for (;;) {
        let response: Response;
        try {
          const next = await messages.next();
          if (next.done === true) return;
          this.#sent = null;
          response = this.#method.decode(next.value);
        } catch (failure) {
          const error = this.#attempt.classify(failure);
          if (!(await this.#retry(error))) throw error;
          messages = this.#attempt.stream[Symbol.asyncIterator]();
          continue;
        }
        yield response;
      }
    } finally {
      this.cancel();
    }
  }

  /** Returns true if a new attempt has replaced the failed one. */
  async #retry(error: ClientError): Promise<boolean> {
    const attempt = this.#sent === null ? null : await this.#attempt.retry(error);
    if (attempt === null) return false;
    this.#cancelAttempt();
    this.#attempt = attempt;
    // The caller may have canceled the stream while the attempt was connecting.
    if (this.#sent === null || this.#signal?.aborted) this.#cancelAttempt();
    else {
      for (const bytes of this.#sent) attempt.stream.send(bytes);
      if (this.#isHalfClosed) attempt.stream.halfClose();
    }
    return true;
  }

  #cancelAttempt(): void {
    this.#attempt.onCancel?.();
    this.#attempt.stream.cancel();
  }
}
