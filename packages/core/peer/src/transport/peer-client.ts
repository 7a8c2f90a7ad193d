/** Sends the transport's requests to one peer: POSTs to /raft, probes and snapshots. */

import { HttpClient, type HttpRequest, readBody } from "@kvorum/net";
import { dial } from "./dial.ts";
import type { TransportContext } from "./transport-context.ts";
import type { UrlRotation } from "./url-rotation.ts";

export interface PeerResponse {
  readonly status: number;
  /** The body. Empty if it was truncated or exceeded the response size limit. */
  readonly text: string;
}

export class PeerClient {
  readonly #context: TransportContext;
  readonly #urls: UrlRotation;
  readonly #http: HttpClient;
  #isClosed = false;

  constructor(context: TransportContext, urls: UrlRotation) {
    this.#context = context;
    this.#urls = urls;
    this.#http = new HttpClient({
      pool: {},
      dial: (target, isTls, onReady) => {
        // A request that `close` interrupts looks like one on a stale connection, which is retried.
        if (this.#isClosed) throw new Error("the client is closed");
        return dial(context, target, isTls, onReady);
      },
    });
  }

  /** Sends a request to the current URL. If there is no response, advances to the next URL. */
  async send(request: HttpRequest): Promise<PeerResponse> {
    const { requestHeaders, limits, timers } = this.#context;
    const url = this.#urls.pick();
    if (url === null) throw new Error("no usable URL");
    try {
      const headers = { ...requestHeaders, ...request.headers };
      const response = await this.#http.open(url.text, { ...request, headers });
      const timer = timers.after(limits.stalledMs, () => response.destroy());
      // The status decides the outcome, even if the peer closes the connection within the body.
      const body = await readBody(response, limits.responseBytes).catch(() => null);
      timer.cancel();
      return { status: response.statusCode!, text: body?.toString("latin1") ?? "" };
    } catch (error) {
      this.#urls.failed(url);
      throw request.signal?.aborted ? request.signal.reason : error;
    }
  }

  /** Like `send`, but fails if there is no response after `timeoutMs`. */
  sendWithin(timeoutMs: number, request: HttpRequest): Promise<PeerResponse> {
    const deadline = new AbortController();
    const timer = this.#context.timers.after(timeoutMs, () => deadline.abort(new Error("timeout")));
    return this.send({ ...request, signal: deadline.signal }).finally(() => timer.cancel());
  }

  /** Closes all connections. Requests in flight fail. */
  close(): void {
    this.#isClosed = true;
    this.#http.close();
  }
}
