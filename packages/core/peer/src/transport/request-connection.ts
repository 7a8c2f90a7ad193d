/**
 * A peer connection for sequential requests: POSTs to /raft and probes. It stays open between
 * requests until the peer closes it.
 */

import type { TimerHandle } from "@kvorum/base";
import { ClientConnection, type ConnectionOwner } from "./client-connection.ts";
import type { ResponseHead } from "./http-response.ts";
import type { TransportContext } from "./transport-context.ts";
import type { PeerUrl } from "./url-rotation.ts";

export interface PeerResponse {
  readonly status: number;
  /** The body, truncated at the response size limit. */
  readonly text: string;
}

export interface PeerRequest {
  /** The request line and headers, without Host or the terminating empty line. */
  readonly head: string;
  readonly body: Uint8Array | null;
}

export interface RequestFailure {
  readonly reason: string;
  /**
   * Whether a reused connection closed before any response byte arrived. The peer may have closed
   * it just before the request was sent, so the request is worth retrying on a new connection.
   */
  readonly wasStale: boolean;
}

type Outcome = (response: PeerResponse | null, failure: RequestFailure | null) => void;

export class RequestConnection implements ConnectionOwner {
  readonly #context: TransportContext;
  readonly #connection: ClientConnection;
  #isOpened = false;
  #request: PeerRequest | null = null;
  #outcome: Outcome | null = null;
  #timer: TimerHandle | null = null;
  #requestsCount = 0;
  #head: ResponseHead | null = null;
  #text = "";
  #hasResponse = false;
  /** Whether any byte has been received since the request was sent. */
  #hasBytes = false;

  constructor(context: TransportContext, url: PeerUrl) {
    this.#context = context;
    this.#connection = new ClientConnection(context, url, this);
  }

  get url(): PeerUrl {
    return this.#connection.url;
  }

  /** Whether another request can be sent. */
  get isUsable(): boolean {
    return !this.#connection.isClosed && this.#outcome === null;
  }

  /** Whether a request is awaiting its response. */
  get isBusy(): boolean {
    return this.#outcome !== null;
  }

  /**
   * Sends a request; only one may be in flight. Calls `outcome` once, asynchronously, unless
   * close() is called first.
   */
  send(request: PeerRequest, timeoutMs: number, outcome: Outcome): void {
    this.#request = request;
    this.#outcome = outcome;
    this.#requestsCount++;
    this.#head = null;
    this.#text = "";
    this.#hasResponse = false;
    this.#hasBytes = false;
    this.#timer = this.#context.timers.after(timeoutMs, () => this.#connection.fail("timeout"));
    if (this.#isOpened) this.#write();
  }

  close(): void {
    this.#timer?.cancel();
    this.#outcome = null;
    this.#connection.close();
  }

  // ---- ConnectionOwner.

  opened(): void {
    this.#isOpened = true;
    if (this.#request !== null) this.#write();
  }

  responseHead(head: ResponseHead): void {
    this.#head = head;
  }

  responseBody(bytes: Uint8Array): void {
    if (this.#text.length < this.#context.limits.responseBytes) {
      this.#text += Buffer.from(bytes).toString("latin1");
    }
  }

  responseEnd(): void {
    this.#hasResponse = true;
  }

  chunkRead(): void {
    this.#hasBytes = true;
    if (this.#hasResponse) this.#onResponse();
    // Unsolicited bytes.
    else if (this.#outcome === null) this.#connection.close();
  }

  closed(reason: string): void {
    if (this.#hasResponse) {
      this.#onResponse();
      return;
    }
    const outcome = this.#take();
    const wasStale = this.#requestsCount > 1 && !this.#hasBytes && reason !== "timeout";
    outcome?.(null, { reason, wasStale });
  }

  #write(): void {
    const { head, body } = this.#request!;
    this.#request = null;
    const { socket, url } = this.#connection;
    socket.cork();
    socket.write(`${head}Host: ${url.authority}\r\n\r\n`, "latin1");
    if (body !== null) socket.write(body);
    socket.uncork();
  }

  #onResponse(): void {
    const { status, keepsAlive } = this.#head!;
    this.#hasResponse = false;
    if (!keepsAlive) this.#connection.close();
    this.#take()?.({ status, text: this.#text }, null);
  }

  #take(): Outcome | null {
    const outcome = this.#outcome;
    this.#outcome = null;
    this.#timer?.cancel();
    return outcome;
  }
}
