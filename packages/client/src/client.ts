/**
 * One client of a cluster: calls with deadlines over whatever endpoint is connected.
 *
 * - A call waits for a connection as long as its deadline allows, without one forever.
 * - Reads are repeated while servers answer Unavailable. A write is repeated only if it certainly
 *   never reached a server, so that no call is applied twice behind the caller's back.
 * - Where a member keeps silent on an open connection, reads ask another one as well, and new calls go
 *   to the others for a while.
 * - With a name and password the client logs in before its first call and again when a server
 *   forgets the token; with a token it sends that.
 *
 * Not here: sessions, locks, elections, caching of leaders. docs/spec/api.md 10.4 and 12.1.
 */

import type { Clock, Random, Timers } from "@kvorum/base";
import { DecodeError, errorTable, GrpcStatus, type Init } from "@kvorum/proto";
import { ask, askWithChoice, type Send } from "./ask.ts";
import { CallFailure, type CallMetadata, type ChannelStream, type Connect } from "./channel.ts";
import { connectionError } from "./connection-error.ts";
import { addressText, type Endpoint, parseEndpoint } from "./endpoint.ts";
import { type ConnectionChange, EndpointPool, type PickedChannel } from "./endpoint-pool.ts";
import {
  ClientError,
  canceledError,
  closedError,
  deadlineError,
  errorFromStatus,
} from "./errors.ts";
import {
  DEFAULT_MAX_REQUEST_BYTES,
  LOGIN_ANSWER_TIMEOUT_MS,
  MAX_AUTH_CHANGES_PER_CALL,
  MAX_LOGINS_PER_CALL,
  MAX_READ_ATTEMPTS,
  READ_RETRY_PAUSE_MS,
} from "./limits.ts";
import { LivenessProbe } from "./liveness-probe.ts";
import { auth, type Method } from "./methods.ts";
import { pause } from "./pause.ts";
import { type GivenUp, LAST_DEADLINE, SharedLogin } from "./shared-login.ts";
import { allowManyListeners } from "./shared-signal.ts";
import { systemClock, systemRandom, systemTimers } from "./system-ports.ts";

/** The release of the API that this client speaks, as servers count it. */
const CLIENT_API_VERSION = "3.7";

export type Credentials =
  | { readonly kind: "password"; readonly name: string; readonly password: string }
  | { readonly kind: "token"; readonly token: string };

/** One failed attempt of a call. The client may still retry the call. */
export interface FailedAttempt {
  /** The gRPC method, such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  /** The number of the attempt, starting at 0. */
  readonly attempt: number;
  /** Why the attempt failed. */
  readonly error: ClientError;
  /** The endpoint and the local address of the connection; null if there was none. */
  readonly peer: { readonly address: string; readonly localAddress: string } | null;
}

export interface ClientOptions {
  /** See parseEndpoint(). At least one. */
  readonly endpoints: readonly string[];
  readonly connect: Connect;
  readonly credentials?: Credentials | null;
  /** Deadline of calls that bring none of their own; null waits forever. Default null. */
  readonly callTimeoutMs?: number | null;
  readonly maxRequestBytes?: number;
  readonly onFailedAttempt?: (failed: FailedAttempt) => void;
  readonly onConnectionChange?: ((change: ConnectionChange) => void) | undefined;
  /** Probes idle connections, so that watches leave a frozen member within seconds. Default false. */
  readonly probesLiveness?: boolean;
  readonly clock?: Clock;
  readonly timers?: Timers;
  readonly random?: Random;
}

export interface CallOptions {
  /** From now to the answer, connecting included; null: no deadline. */
  readonly timeoutMs?: number | null;
  /** Ends the call or the stream, at whatever point it is. */
  readonly signal?: AbortSignal;
  /** Fail at once, or end the stream, when the member knows no leader. */
  readonly requireLeader?: boolean;
  /** The token of the one for whom this is called, in the place of the client's own. */
  readonly token?: string;
}

interface AttemptOptions extends CallOptions {
  /** Bounds the wait for the answer of each attempt. */
  readonly answerTimeoutMs?: number;
}

export interface StreamOptions extends CallOptions {
  /** Bounds only the wait for a connection, where `timeoutMs` bounds the whole stream. */
  readonly connectTimeoutMs?: number | null;
  /** The caller reopens the stream after Unavailable, so it may be moved off an unresponsive member. */
  readonly isResumable?: boolean;
}

export interface ClientStream<Request, Response> extends AsyncIterable<Response> {
  send(request: Init<Request>): void;
  halfClose(): void;
  cancel(): void;
}

export interface MemberStream<Request, Response> extends ClientStream<Request, Response> {
  /**
   * One call to the member that serves the stream, over the same connection. Never repeated.
   *
   * @throws ClientError
   */
  ask<Question, Answer>(
    method: Method<Question, Answer>,
    question: Init<Question>,
    timeoutMs: number,
  ): Promise<Answer>;
}

export class Client {
  /** Deadline of calls that bring none of their own. */
  readonly callTimeoutMs: number | null;
  /** What this client goes by: for what waits between calls. */
  readonly clock: Clock;
  readonly timers: Timers;
  #endpoints: readonly Endpoint[];
  readonly #pool: EndpointPool;
  readonly #credentials: Credentials | null;
  readonly #maxRequestBytes: number;
  readonly #onFailedAttempt: (failed: FailedAttempt) => void;
  readonly #closing = new AbortController();
  readonly #login: SharedLogin;
  readonly #liveness: LivenessProbe | null;
  #token: string | null;

  /**
   * Connects nowhere yet.
   *
   * @throws ClientError NoEndpoints; EndpointError
   */
  constructor(options: ClientOptions) {
    if (options.endpoints.length === 0) {
      throw new ClientError({
        code: "NoEndpoints",
        status: GrpcStatus.Unavailable,
        description: "no available endpoints",
        message: "etcdclient: no available endpoints",
        outcome: "did not happen",
      });
    }
    allowManyListeners(this.closing);
    this.#endpoints = options.endpoints.map(parseEndpoint);
    this.#credentials = options.credentials ?? null;
    this.callTimeoutMs = options.callTimeoutMs ?? null;
    this.#maxRequestBytes = options.maxRequestBytes ?? DEFAULT_MAX_REQUEST_BYTES;
    this.#onFailedAttempt = options.onFailedAttempt ?? (() => {});
    this.clock = options.clock ?? systemClock;
    this.timers = options.timers ?? systemTimers;
    this.#token = this.#credentials?.kind === "token" ? this.#credentials.token : null;
    this.#pool = new EndpointPool({
      endpoints: this.#endpoints,
      connect: options.connect,
      clock: this.clock,
      timers: this.timers,
      random: options.random ?? systemRandom,
      onChange: options.onConnectionChange,
    });
    this.#liveness = options.probesLiveness
      ? new LivenessProbe(this.#pool, this.timers, this.closing)
      : null;
    this.#login = new SharedLogin({
      logIn: (signal) => this.#authenticate(signal),
      timers: this.timers,
    });
  }

  /** As given, in order. */
  get endpoints(): readonly Endpoint[] {
    return this.#endpoints;
  }

  /**
   * Calls go to these endpoints from now on. What is open on one that is no longer among them goes
   * on for a while.
   *
   * @throws EndpointError; nothing has changed then.
   */
  setEndpoints(endpoints: readonly string[]): void {
    this.#endpoints = endpoints.map(parseEndpoint);
    this.#pool.replace(this.#endpoints);
  }

  /** Aborted by close(): for what waits between calls. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Ends every connection and call. */
  close(): void {
    this.#closing.abort();
    this.#pool.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Sends one request and returns its answer. Bytes in the answer are views of one buffer that
   * belongs to the caller.
   *
   * @throws ClientError
   */
  async unary<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const deadlineMs = this.#deadline(options);
    if (options.signal !== undefined) allowManyListeners(options.signal);
    if (this.#needsLogin()) await this.#logIn(deadlineMs, options.signal);
    return await this.#call(method, request, options, deadlineMs);
  }

  /**
   * Opens a stream on one endpoint. It is not opened again when it breaks: iteration throws a
   * ClientError then.
   *
   * @throws ClientError
   */
  async stream<Request, Response>(
    method: Method<Request, Response>,
    options: StreamOptions = {},
  ): Promise<MemberStream<Request, Response>> {
    const deadlineMs = this.#deadline(options);
    if (options.signal !== undefined) allowManyListeners(options.signal);
    const connectDeadlineMs =
      options.connectTimeoutMs === undefined || options.connectTimeoutMs === null
        ? deadlineMs
        : this.clock.monotonicMs() + options.connectTimeoutMs;
    if (this.#needsLogin()) await this.#logIn(connectDeadlineMs, options.signal);
    const picked = await this.#pick(connectDeadlineMs, options.signal);
    const since = this.#pool.mark(picked.channel);
    const stream = picked.channel.stream(method.path, {
      metadata: this.#metadata(options),
      timeoutMs: this.#remaining(deadlineMs),
    });
    let isAbandoned = false;
    const abandon = (): void => {
      isAbandoned = true;
      stream.cancel();
    };
    return new TypedStream(stream, method, {
      onCancel: options.isResumable ? this.#liveness?.guard(picked.channel, abandon) : undefined,
      signal: options.signal ?? null,
      call: (path, request, timeoutMs) =>
        picked.channel.unary(path, request, {
          metadata: this.#metadata(options),
          timeoutMs,
          signal: options.signal ?? null,
        }),
      classify: (failure) => {
        if (isAbandoned) return unresponsive(picked.endpoint);
        const error = this.#classify(failure, deadlineMs, options.signal, picked.endpoint);
        if (error.status === GrpcStatus.DeadlineExceeded) this.#pool.keepsSilent(since);
        return error;
      },
    });
  }

  /**
   * Gets a token for the name and password; does nothing without them or with a fresh token.
   * A server without authentication is no error. Calls do this themselves: this is for callers
   * that want to know at once whether the password is right.
   *
   * @throws ClientError
   */
  async logIn(options: CallOptions = {}): Promise<void> {
    if (this.#needsLogin()) await this.#logIn(this.#deadline(options), options.signal);
  }

  /**
   * Waits until an endpoint is connected: for callers that would otherwise wait without a word.
   *
   * @throws ClientError
   */
  async connect(options: CallOptions = {}): Promise<void> {
    await this.#pick(this.#deadline(options), options.signal);
  }

  /** Drops the token, so that the next call logs in. True when that can help. */
  forgetToken(): boolean {
    if (this.#credentials?.kind !== "password") return false;
    this.#token = null;
    return true;
  }

  /**
   * Whether a stream that was refused with this error is worth opening again: the token was
   * forgotten or users and roles have changed. The token is then asked for anew.
   */
  renewsIdentity(error: unknown): boolean {
    if (!(error instanceof ClientError)) return false;
    if (error.code === "AuthOldRevision") return this.forgetToken() || this.#hasNamedCaller;
    return error.code === "InvalidAuthToken" && this.forgetToken();
  }

  /** The server finds out for each call who it is from, as it does by a certificate. */
  get #hasNamedCaller(): boolean {
    return this.#credentials === null;
  }

  #needsLogin(): boolean {
    return this.#token === null && this.#credentials?.kind === "password";
  }

  async #logIn(deadlineMs: number | null, signal: AbortSignal | undefined): Promise<void> {
    const givenUp = await this.#login.wait({
      timeoutMs: this.#remaining(deadlineMs),
      signal: signal ?? null,
    });
    if (givenUp !== null) throw this.#unsentError(givenUp);
  }

  /** Goes on until the server has decided or nobody waits for the login any more. */
  async #authenticate(signal: AbortSignal): Promise<void> {
    const credentials = this.#credentials;
    if (credentials?.kind !== "password") return;
    const { name, password } = credentials;
    const options = { signal, answerTimeoutMs: LOGIN_ANSWER_TIMEOUT_MS };
    for (;;) {
      try {
        const answer = await this.#call(auth.authenticate, { name, password }, options, null);
        this.#token = answer.token;
        return;
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.code === "AuthNotEnabled") {
          this.#token = "";
          return;
        }
        // A member that does not answer: the next one may.
        if (signal.aborted || error.status !== GrpcStatus.DeadlineExceeded) throw error;
        await pause(READ_RETRY_PAUSE_MS, signal, this.timers);
      }
    }
  }

  async #call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: AttemptOptions,
    deadlineMs: number | null,
  ): Promise<Response> {
    const bytes = method.encode(request);
    if (bytes.length > this.#maxRequestBytes) {
      throw this.#report(method.path, 0, null, tooLarge(bytes.length, this.#maxRequestBytes));
    }
    let logins = 0;
    let changesCount = 0;
    let learnersCount = 0;
    for (let attempt = 0; ; attempt++) {
      let picked: PickedChannel | null = null;
      let error: ClientError;
      try {
        picked = await this.#pick(deadlineMs, options.signal);
        const leftMs = this.#remaining(deadlineMs);
        const send: Send = (channel) =>
          channel.unary(method.path, bytes, {
            metadata: this.#metadata(options),
            timeoutMs: this.#remaining(deadlineMs) ?? options.answerTimeoutMs ?? null,
            signal: options.signal ?? null,
          });
        const hasChoice = method.kind === "read" && this.endpoints.length > 1;
        return method.decode(
          await (hasChoice
            ? askWithChoice(this.#pool, picked.channel, { send, leftMs, timers: this.timers })
            : ask(this.#pool, picked.channel, send)),
        );
      } catch (failure) {
        error = this.#classify(failure, deadlineMs, options.signal, picked?.endpoint);
      }
      if (picked !== null) this.#liveness?.recheck(picked.channel);
      this.#report(method.path, attempt, picked, error);
      if (
        picked === null ||
        error.code === "ContextDeadlineExceeded" ||
        error.code === "ContextCanceled"
      ) {
        throw error;
      }
      // Users or roles changed while the call was on its way, and nothing happened. A signed token
      // stays outdated; for anybody else the next attempt counts as new.
      if (error.code === "AuthOldRevision" && changesCount < MAX_AUTH_CHANGES_PER_CALL) {
        changesCount++;
        if (this.#hasNamedCaller || changesCount % 2 === 1) continue;
        if (this.forgetToken()) await this.#logIn(deadlineMs, options.signal);
        else throw error;
        continue;
      }
      if (method.path !== auth.authenticate.path && this.#isLoginHelpful(error)) {
        if (++logins > MAX_LOGINS_PER_CALL) throw error;
        this.#token = null;
        await this.#logIn(deadlineMs, options.signal);
        continue;
      }
      if (error.status !== GrpcStatus.Unavailable || attempt + 1 >= MAX_READ_ATTEMPTS) throw error;
      // etcd 3.4 calls a learner's refusal Unavailable as well; only another endpoint can help.
      learnersCount = error.code === "NotSupportedForLearner" ? learnersCount + 1 : 0;
      if (learnersCount === this.endpoints.length) throw error;
      if (method.kind === "write" && error.outcome !== "did not happen") throw error;
      if (method.kind === "write" && error.code !== "Other") throw error;
      if ((attempt + 1) % this.endpoints.length === 0) {
        await pause(READ_RETRY_PAUSE_MS, options.signal, this.timers);
      }
    }
  }

  async #pick(deadlineMs: number | null, signal: AbortSignal | undefined): Promise<PickedChannel> {
    const picked = await this.#pool.pick({
      timeoutMs: this.#remaining(deadlineMs),
      signal: signal ?? null,
    });
    if (typeof picked === "object") return picked;
    if (picked !== "closed") {
      throw this.#unsentError(picked === "canceled" ? endReason(signal) : picked);
    }
    throw closedError(false);
  }

  /** For a call that ended before it had a connection. */
  #unsentError(why: GivenUp): ClientError {
    const cause = this.#pool.connectionError();
    if (why === "canceled") return canceledError(false, cause);
    const { lastFailure } = this.#pool;
    return deadlineError({
      isSent: false,
      cause,
      reason:
        lastFailure === ""
          ? "context deadline exceeded while waiting for connections to become ready"
          : `latest balancer error: ${lastFailure}`,
    });
  }

  #metadata(options: CallOptions): CallMetadata {
    const metadata: [string, string][] = [["client-api-version", CLIENT_API_VERSION]];
    if (options.requireLeader === true) metadata.push(["hasleader", "true"]);
    const token = options.token ?? this.#token;
    if (token !== null && token !== "") metadata.push(["token", token]);
    return metadata;
  }

  #isLoginHelpful(error: ClientError): boolean {
    if (this.#credentials?.kind !== "password") return false;
    switch (error.code) {
      case "InvalidAuthToken":
        return true;
      case "UserEmpty":
        return this.#token === "";
      default:
        return false;
    }
  }

  #classify(
    failure: unknown,
    deadlineMs: number | null,
    signal: AbortSignal | undefined,
    endpoint: Endpoint | undefined,
  ): ClientError {
    if (failure instanceof ClientError) return failure;
    if (failure instanceof DecodeError) {
      return errorFromStatus({
        status: GrpcStatus.Internal,
        description: `grpc: failed to unmarshal the received message: ${failure.message}`,
        isSent: true,
        cause: failure,
      });
    }
    if (!(failure instanceof CallFailure)) throw failure;
    if (failure.status === GrpcStatus.Canceled && signal?.aborted) {
      const { isSent } = failure;
      return endReason(signal) === "canceled"
        ? canceledError(isSent)
        : deadlineError({ isSent, reason: errorTable.ContextDeadlineExceeded.text });
    }
    if (failure.status === GrpcStatus.DeadlineExceeded && deadlineMs !== null) {
      const cause = endpoint && connectionError("no response from", endpoint);
      return deadlineError({ isSent: failure.isSent, reason: failure.message, cause });
    }
    // etcd's own Unavailable errors, such as "no leader", explain themselves.
    const isNetworkFailure =
      endpoint !== undefined &&
      failure.status === GrpcStatus.Unavailable &&
      !failure.message.startsWith("etcdserver: ");
    const error = errorFromStatus({
      status: failure.status,
      description: failure.message,
      isSent: failure.isSent,
      cause: isNetworkFailure ? connectionError("the call failed on", endpoint, failure) : failure,
    });
    // The connections end with the client, in words of their own.
    const isClosed = this.#closing.signal.aborted && error.code === "Other";
    return isClosed ? closedError(failure.isSent) : error;
  }

  #report(
    path: string,
    attempt: number,
    picked: PickedChannel | null,
    error: ClientError,
  ): ClientError {
    this.#onFailedAttempt({
      path,
      attempt,
      error,
      peer:
        picked === null
          ? null
          : { address: addressText(picked.endpoint), localAddress: picked.channel.localAddress },
    });
    return error;
  }

  #deadline(options: CallOptions): number | null {
    const timeoutMs =
      options.timeoutMs === undefined ? this.callTimeoutMs : (options.timeoutMs ?? null);
    return timeoutMs === null ? null : this.clock.monotonicMs() + timeoutMs;
  }

  #remaining(deadlineMs: number | null): number | null {
    return deadlineMs === null ? null : Math.max(0, deadlineMs - this.clock.monotonicMs());
  }
}

interface TypedStreamOptions {
  readonly onCancel: (() => void) | undefined;
  readonly signal: AbortSignal | null;
  readonly call: (path: string, request: Uint8Array, timeoutMs: number) => Promise<Uint8Array>;
  readonly classify: (failure: unknown) => ClientError;
}

class TypedStream<Request, Response> implements MemberStream<Request, Response> {
  readonly #stream: ChannelStream;
  readonly #method: Method<Request, Response>;
  readonly #signal: AbortSignal | null;
  readonly #call: TypedStreamOptions["call"];
  readonly #classify: TypedStreamOptions["classify"];
  readonly #onCancel: TypedStreamOptions["onCancel"];
  readonly #onAbort = () => this.#stream.cancel();

  constructor(
    stream: ChannelStream,
    method: Method<Request, Response>,
    options: TypedStreamOptions,
  ) {
    this.#stream = stream;
    this.#method = method;
    this.#signal = options.signal;
    this.#call = options.call;
    this.#onCancel = options.onCancel;
    this.#classify = options.classify;
    if (this.#signal?.aborted) stream.cancel();
    else this.#signal?.addEventListener("abort", this.#onAbort, { once: true });
  }

  send(request: Init<Request>): void {
    this.#stream.send(this.#method.encode(request));
  }

  halfClose(): void {
    this.#stream.halfClose();
  }

  cancel(): void {
    this.#onCancel?.();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.#stream.cancel();
  }

  async ask<Question, Answer>(
    method: Method<Question, Answer>,
    question: Init<Question>,
    timeoutMs: number,
  ): Promise<Answer> {
    try {
      return method.decode(await this.#call(method.path, method.encode(question), timeoutMs));
    } catch (failure) {
      throw this.#classify(failure);
    }
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Response> {
    const messages = this.#stream[Symbol.asyncIterator]();
    try {
      for (;;) {
        let response: Response;
        try {
          const next = await messages.next();
          if (next.done === true) return;
          response = this.#method.decode(next.value);
        } catch (failure) {
          throw this.#classify(failure);
        }
        yield response;
      }
    } finally {
      this.cancel();
    }
  }
}

/** A shared login also ends by a signal when it was a deadline that its last caller gave up for. */
function endReason(signal: AbortSignal | undefined): GivenUp {
  return signal?.reason === LAST_DEADLINE ? "deadline" : "canceled";
}

function unresponsive(endpoint: Endpoint): ClientError {
  return errorFromStatus({
    status: GrpcStatus.Unavailable,
    description: "the member does not respond",
    isSent: true,
    cause: connectionError("no response from", endpoint),
  });
}

function tooLarge(sizeBytes: number, limitBytes: number): ClientError {
  return errorFromStatus({
    status: GrpcStatus.ResourceExhausted,
    description: `trying to send message larger than max (${sizeBytes} vs. ${limitBytes})`,
    isSent: false,
  });
}
