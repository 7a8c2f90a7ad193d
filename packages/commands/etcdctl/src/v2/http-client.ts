/**
 * Sends v2 API requests to the members of a cluster, failing over until one responds. The error
 * messages are those of etcd's client, because scripts match them.
 */

import { type IncomingHttpHeaders, STATUS_CODES } from "node:http";
import { HttpTimeoutError, type TlsSettings, HttpClient as Transport } from "@kvorum/net";

export interface HttpRequest {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  readonly path: string;
  readonly query?: string;
  readonly body?: string;
  readonly contentType?: string;
  /**
   * If true, the request is never retried on another member, because a failed request may still
   * have been applied.
   */
  readonly isOnce?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface HttpClientOptions {
  readonly endpoints: readonly string[];
  readonly tls: () => TlsSettings;
  /** Basic authentication credentials, or null for anonymous requests. */
  readonly credentials: { readonly name: string; readonly password: string } | null;
  /** Timeout from the start of a request until its response headers arrive. */
  readonly headerTimeoutMs: number;
  /** Overall deadline in Unix milliseconds, or null for none. */
  readonly deadlineMs: number | null;
  readonly now: () => number;
  /** Receives each request as a curl command. Null disables debug output. */
  readonly debug: ((line: string) => void) | null;
}

/** No member responded. */
export class ClusterError extends Error {
  override readonly name = "ClusterError";
  readonly errors: readonly string[];

  constructor(errors: readonly string[]) {
    const list = errors.map((error, i) => `; error #${i}: ${error}\n`).join("");
    super(`client: etcd cluster is unavailable or misconfigured${list}`);
    this.errors = errors;
  }

  /** Each member's error, one per line. */
  get detail(): string {
    return this.errors.map((error, i) => `error #${i}: ${error}\n`).join("");
  }
}

/** The command's total timeout expired. */
export class DeadlineError extends Error {
  override readonly name = "DeadlineError";

  constructor() {
    super("context deadline exceeded");
  }
}

/** The maximum response size. etcd never sends a response larger than this. */
const MAX_RESPONSE_BYTES = 1 << 30;
const MAX_TIMER_MS = 2 ** 31 - 1;

export class HttpClient {
  #options: HttpClientOptions;
  /** Index of the member that responded most recently. The next request tries this member first. */
  #first = 0;
  #transport: Transport;

  constructor(options: HttpClientOptions) {
    this.#options = options;
    this.#transport = new Transport({ tls: options.tls });
  }

  get endpoints(): readonly string[] {
    return this.#options.endpoints;
  }

  useEndpoints(endpoints: readonly string[]): void {
    this.#options = { ...this.#options, endpoints };
    this.#first = 0;
  }

  /** Removes the total timeout for later requests. */
  forgetDeadline(): void {
    this.#options = { ...this.#options, deadlineMs: null };
  }

  /** Enables connection reuse, so that many requests do not exhaust the ephemeral ports. */
  keepConnections(): void {
    this.#transport = new Transport({ tls: this.#options.tls, pool: {} });
  }

  /**
   * @throws ClusterError or DeadlineError. If `isOnce` is set, throws the first member's error
   *   instead of a ClusterError.
   */
  async send(request: HttpRequest): Promise<HttpResponse> {
    const { endpoints } = this.#options;
    const errors: string[] = [];
    for (let i = 0; i < endpoints.length; i++) {
      const place = (this.#first + i) % endpoints.length;
      const endpoint = endpoints[place]!;
      let problem: string;
      try {
        const response = await this.sendTo(endpoint, request);
        if (response.status < 500) {
          this.#first = place;
          return response;
        }
        problem =
          response.status === 500 || response.status === 503
            ? `client: etcd member ${endpoint} has no leader`
            : `client: etcd member ${endpoint} returns server error [${STATUS_CODES[response.status]}]`;
      } catch (error) {
        if (!(error instanceof Error) || error instanceof DeadlineError) throw error;
        problem = error.message;
      }
      if (request.isOnce === true) throw new Error(problem);
      errors.push(problem);
    }
    throw new ClusterError(errors);
  }

  /**
   * Sends the request to one member. Rejects with an Error that explains why the member could not
   * be reached.
   */
  async sendTo(endpoint: string, request: HttpRequest): Promise<HttpResponse> {
    const { credentials, deadlineMs, now, debug, headerTimeoutMs } = this.#options;
    const url = urlOf(endpoint, request);
    const data = request.body === undefined ? "" : ` -d ${JSON.stringify(request.body)}`;
    debug?.(`cURL Command: curl -X ${request.method} ${url}${data}\n`);
    if (!/^https?:\/\/[^/?#]/.test(endpoint)) throw new Error("http: no Host in request URL");
    const leftMs = deadlineMs === null ? Number.POSITIVE_INFINITY : deadlineMs - now();
    if (leftMs <= 0) throw new DeadlineError();
    const headers: { [name: string]: string } = {};
    if (credentials !== null) {
      const text = Buffer.from(`${credentials.name}:${credentials.password}`).toString("base64");
      headers["Authorization"] = `Basic ${text}`;
    }
    if (request.body !== undefined) {
      headers["Content-Type"] = request.contentType ?? "application/x-www-form-urlencoded";
    }
    const signal =
      deadlineMs === null
        ? undefined
        : AbortSignal.timeout(Math.min(Math.ceil(leftMs), MAX_TIMER_MS));
    try {
      const response = await this.#transport.send(url, {
        method: request.method,
        headers,
        body: request.body,
        signal,
        headersTimeoutMs: headerTimeoutMs,
        maxBodyBytes: MAX_RESPONSE_BYTES,
      });
      return { ...response, body: response.body.toString() };
    } catch (cause) {
      if (signal?.aborted) throw new DeadlineError();
      const problem =
        cause instanceof HttpTimeoutError
          ? `client: endpoint ${endpoint} exceeded header timeout`
          : connectProblem(cause as Error, url);
      throw new Error(problem, { cause });
    }
  }
}

function urlOf(endpoint: string, { path, query = "" }: HttpRequest): string {
  return `${endpoint.replace(/\/$/, "")}${path}${query === "" ? "" : `?${query}`}`;
}

const problems: { readonly [code: string]: string } = {
  ECONNREFUSED: "connect: connection refused",
  EHOSTUNREACH: "connect: no route to host",
  ENETUNREACH: "connect: network is unreachable",
  ETIMEDOUT: "i/o timeout",
};

/** Returns Go's message for a connection error, if Go has an equivalent. */
function connectProblem(error: Error, url: string): string {
  const first = error instanceof AggregateError ? (error.errors[0] as Error) : error;
  const { code, address, port } = first as NodeJS.ErrnoException & {
    address?: string;
    port?: number;
  };
  if (code === "ENOTFOUND") return `dial tcp: lookup ${new URL(url).hostname}: no such host`;
  const problem = problems[code ?? ""];
  if (problem === undefined || address === undefined) return first.message;
  const host = address.includes(":") ? `[${address}]` : address;
  return `dial tcp ${host}:${port}: ${problem}`;
}
