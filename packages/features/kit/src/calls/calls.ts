/**
 * The gRPC calls that one HTTP request makes to the local member on behalf of the request's sender.
 */

import type { Init } from "@kvorum/proto";
import {
  type ExtensionHost,
  type Identity,
  LocalCallError,
  type LocalCaller,
  type LocalStream,
} from "@kvorum/server/extension";
import type { Method } from "@kvorum/transport";
import { AUTH_CHANGE_ATTEMPTS, MAX_CALL_RESPONSE_BYTES, VALUES_PER_RESPONSE } from "../limits.ts";
import { isProblem, Problem, problemOfCall } from "../problems.ts";

export interface Caller extends Pick<LocalCaller, "address" | "identity" | "metadata" | "sender"> {
  /**
   * The password from Basic credentials. It is exchanged for a token if a request must go to
   * another member.
   */
  readonly password?: string;
}

export interface CallOptions {
  /**
   * Lets a serializable read succeed without a leader. Calls without this option fail immediately
   * if there is no leader.
   */
  readonly isStale?: boolean;
  /** Replaces the default limit on the size of a response. */
  readonly maxResponseBytes?: number;
  /** How else to get the data. It is appended to the error if the response exceeds the limit. */
  readonly ifTooLarge?: string;
}

export class Calls {
  readonly host: ExtensionHost;
  readonly caller: Caller;
  /** The store's revision from the most recent response, or 0 before the first response. */
  revision = 0;
  /** The total size of the responses. */
  receivedBytes = 0;
  readonly #open = new Set<LocalStream>();
  #canceled: Problem | null = null;
  #listeners: ((reason: Problem) => void)[] | null = null;
  #abort: AbortController | null = null;

  constructor(host: ExtensionHost, caller: Caller) {
    this.host = host;
    this.caller = caller;
  }

  /** Returns a `Calls` object that is not affected by `cancel`. It still acts for the same sender. */
  detached(identity: Identity | undefined = this.caller.identity): Calls {
    return new Calls(this.host, { ...this.caller, identity });
  }

  /** Returns a `Calls` object with another identity. It is canceled together with this one. */
  withIdentity(identity: Identity): Calls {
    const calls = this.detached(identity);
    this.onCancel((reason) => calls.cancel(reason));
    return calls;
  }

  /** @throws Problem */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    const bytes = method.encode(request);
    for (let attempt = 1; ; attempt++) {
      const stream = this.open(method.path, options);
      try {
        const message = await stream.unary(bytes);
        this.receivedBytes += message.length;
        const response = method.decode(message);
        this.revision = (response as HasHeader).header?.revision || this.revision;
        return response;
      } catch (error) {
        const problem = this.#convert(error, method.kind, options.ifTooLarge);
        if (attempt === AUTH_CHANGE_ATTEMPTS || !isProblem(problem, "AuthOldRevision"))
          throw problem;
      } finally {
        this.#open.delete(stream);
      }
    }
  }

  /**
   * Opens a call. Pass the returned stream to `responses`, which also closes the stream.
   * @throws Problem if the request has been canceled.
   */
  open(
    path: string,
    options: CallOptions & Pick<LocalCaller, "admit" | "hasCapacity" | "identity"> = {},
  ): LocalStream {
    this.throwIfCanceled();
    const { address, identity, metadata = [] } = this.caller;
    const stream = this.host.openCall(path, {
      address,
      admit: options.admit,
      hasCapacity: options.hasCapacity,
      sender: this.caller.sender,
      identity: options.identity ?? identity,
      metadata: options.isStale === true ? metadata : [...metadata, ["hasleader", "true"]],
      maxResponseBytes: options.maxResponseBytes ?? maxResponseBytesOf(this.host),
    });
    this.#open.add(stream);
    return stream;
  }

  /** Yields the responses of a streaming read. @throws Problem */
  async *responses<Response>(
    stream: LocalStream,
    decode: (bytes: Uint8Array) => Response,
  ): AsyncGenerator<Response, void, void> {
    try {
      for await (const message of stream.responses()) {
        this.receivedBytes += message.length;
        yield decode(message);
      }
      this.throwIfCanceled();
    } catch (error) {
      throw this.#convert(error, "read");
    } finally {
      this.#open.delete(stream);
      stream.cancel("canceled");
    }
  }

  /** Makes all in-flight and future calls fail with `reason`. */
  cancel(reason: Problem): void {
    this.#canceled ??= reason;
    this.#abort?.abort();
    for (const stream of this.#open) stream.cancel("canceled");
    for (const listener of this.#listeners ?? []) listener(reason);
  }

  /** Calls `listener` on `cancel`, or immediately if that has happened. It is cheaper than `signal`. */
  onCancel(listener: (reason: Problem) => void): void {
    if (this.#canceled !== null) listener(this.#canceled);
    else (this.#listeners ??= []).push(listener);
  }

  /** Aborted by `cancel`. */
  get signal(): AbortSignal {
    this.#abort ??= new AbortController();
    if (this.#canceled !== null) this.#abort.abort();
    return this.#abort.signal;
  }

  throwIfCanceled(): void {
    if (this.#canceled !== null) throw this.#canceled;
  }

  #convert(error: unknown, kind: "read" | "write", advice = "use the gRPC API"): unknown {
    if (!(error instanceof LocalCallError)) return error;
    if (this.#canceled !== null) return this.#canceled;
    if (error.code === "TxnResponseTooLarge") {
      const detail = `the response would exceed ${maxResponseBytesOf(this.host)} bytes; ${advice}`;
      return new Problem("ResponseTooLarge", detail, { outcome: "did not happen" });
    }
    if (!error.isResponseTooLarge) return problemOfCall(error, kind);
    const outcome = kind === "read" ? "did not happen" : "may have happened";
    return new Problem("ResponseTooLarge", `${error.message}; ${advice}`, { outcome });
  }
}

/** The limit grows with `--max-request-bytes`, so that any value that can be written can be read. */
function maxResponseBytesOf({ config }: ExtensionHost): number {
  return Math.max(MAX_CALL_RESPONSE_BYTES, VALUES_PER_RESPONSE * config.maxRequestBytes);
}

interface HasHeader {
  readonly header?: { readonly revision: number } | null;
}
