/**
 * HTTP client for the discovery service, with a per-request timeout and an optional proxy. Retries
 * connection errors and 5xx responses with exponential backoff, because members may start before
 * the service.
 */

import { unescape as unescapeQuery } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import { backoff, messageOf } from "@kvorum/base";
import { defaultCas, HttpClient, type TlsSettings } from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";

const TIMEOUT_MS = 5000;
const FIRST_BACKOFF_SECONDS = 2;
const MAX_BACKOFF_SECONDS = 256;

export interface HttpResponse {
  readonly status: number;
  readonly text: string;
  /** X-Etcd-Index; 0 if absent. */
  readonly index: number;
  /**
   * Whether the request was retried. An earlier attempt that failed may still have been applied.
   */
  readonly isRepeated: boolean;
}

/** Separates the user name and password from a URL, so that the URL can be logged. */
export function withoutCredentials(text: string): {
  readonly url: string;
  /** The value of an `Authorization` header; null if the URL has no credentials. */
  readonly authorization: string | null;
} {
  if (!URL.canParse(text)) return { url: text, authorization: null };
  const url = new URL(text);
  const { username, password } = url;
  if (username === "" && password === "") return { url: text, authorization: null };
  [url.username, url.password] = ["", ""];
  const pair = Buffer.from(`${unescapeQuery(username)}:${unescapeQuery(password)}`).toString(
    "base64",
  );
  return { url: url.href, authorization: `Basic ${pair}` };
}

export class DiscoveryClient {
  readonly #client: HttpClient;
  readonly #headers: { readonly [name: string]: string };
  readonly #log: Logger;
  readonly #pause: (durationMs: number) => Promise<unknown>;

  constructor(options: {
    /** The URL of an HTTP proxy; empty for none. */
    readonly proxy: string;
    /** The `Authorization` header for the service. */
    readonly authorization?: string | null;
    readonly log: Logger;
    /** Waits between attempts. Tests replace it. */
    readonly pause?: (durationMs: number) => Promise<unknown>;
  }) {
    const { authorization = null } = options;
    this.#headers = authorization === null ? {} : { Authorization: authorization };
    const proxy = withoutCredentials(options.proxy);
    const headers = { "Proxy-Authorization": proxy.authorization ?? undefined };
    let tls: TlsSettings | null = null;
    this.#client = new HttpClient({
      tls: () => (tls ??= { ca: defaultCas(process.env) }),
      proxy: proxy.url === "" ? null : { url: proxy.url, headers },
    });
    this.#log = options.log;
    this.#pause = options.pause ?? sleep;
  }

  /** Retries until the service responds with a status below 500. */
  async send(
    method: "GET" | "PUT",
    url: string,
    form: { readonly [name: string]: string } | null = null,
  ): Promise<HttpResponse> {
    const type = form === null ? undefined : "application/x-www-form-urlencoded";
    const request = {
      method,
      headers: { ...this.#headers, "Content-Type": type },
      body: form === null ? null : String(new URLSearchParams(form)),
      idleTimeoutMs: TIMEOUT_MS,
    };
    for (let attempt = 1; ; attempt++) {
      try {
        const { status, headers, body } = await this.#client.send(url, request);
        if (status >= 500) throw new Error(`the service responded with status ${status}`);
        const index = Number(headers["x-etcd-index"] ?? 0);
        return { status, text: body.toString(), index, isRepeated: attempt > 1 };
      } catch (error) {
        const seconds = backoff(attempt - 1, FIRST_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS);
        this.#log.warn("failed to connect to discovery service; retrying", {
          url,
          error: messageOf(error),
          "retry-in": `${seconds}s`,
        });
        await this.#pause(seconds * 1000);
      }
    }
  }

  /**
   * Long-polls the URL. If the request fails, this method returns after a delay, and the caller
   * checks the state again.
   */
  async wait(url: string): Promise<void> {
    const response = await this.#client.send(url, { headers: this.#headers }).catch(() => null);
    if (response === null || response.status >= 500) await this.#pause(1000);
  }
}
