/**
 * Requests to a discovery service: a time limit for each, and patience with a service that cannot be
 * reached or fails (status 5xx), since people start founders and services in any order. Through an HTTP
 * proxy on wish.
 */

import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Socket } from "node:net";
import { unescape as unescapeQuery } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectSecure } from "node:tls";
import { defaultAuthorities } from "@kvorum/base/system";
import type { Logger } from "@kvorum/telemetry";

const TIMEOUT_MS = 5000;
/** Silence in a wait after which the system asks whether the service is there. */
const KEEP_ALIVE_MS = 30_000;
/** The pause doubles from two seconds up to this power of two. */
const LONGEST_PAUSE_POWER = 8;

export interface HttpReply {
  readonly status: number;
  readonly text: string;
  /** X-Etcd-Index; 0 where there is none. */
  readonly index: number;
}

export interface HttpAnswer extends HttpReply {
  /** An attempt before had no answer, and may have been carried out. */
  readonly isRepeated: boolean;
}

/** An URL apart from the name and password in it, which must not come to a log. */
export function withoutCredentials(text: string): {
  readonly url: string;
  /** For an `Authorization` header; null where the URL has none. */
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

export class HttpAsking {
  readonly #proxy: string;
  readonly #proxyHeaders: { readonly [name: string]: string };
  readonly #headers: { readonly [name: string]: string };
  readonly #log: Logger;
  readonly #pause: (durationMs: number) => Promise<unknown>;

  /**
   * @param options - proxy: URL of an HTTP proxy, empty: none; authorization: the service's header,
   * null: none; pause: the machine's unless given.
   */
  constructor(options: {
    readonly proxy: string;
    readonly authorization?: string | null;
    readonly log: Logger;
    readonly pause?: (durationMs: number) => Promise<unknown>;
  }) {
    const { authorization = null } = options;
    this.#headers = authorization === null ? {} : { Authorization: authorization };
    const proxy = withoutCredentials(options.proxy);
    this.#proxy = proxy.url;
    this.#proxyHeaders =
      proxy.authorization === null ? {} : { "Proxy-Authorization": proxy.authorization };
    this.#log = options.log;
    this.#pause = options.pause ?? sleep;
  }

  /** Tries until there is an answer, whatever it says but that the service fails. */
  async send(
    method: "GET" | "PUT",
    url: string,
    form: { readonly [name: string]: string } | null = null,
  ): Promise<HttpAnswer> {
    for (let attempt = 1; ; attempt++) {
      try {
        const reply = await this.#sendOnce(method, url, { form, timeoutMs: TIMEOUT_MS });
        return { ...reply, isRepeated: attempt > 1 };
      } catch (error) {
        const seconds = 2 ** Math.min(attempt, LONGEST_PAUSE_POWER);
        this.#log.warn("failed to connect to discovery service; retrying", {
          url,
          error: error instanceof Error ? error.message : String(error),
          "retry-in": `${seconds}s`,
        });
        await this.#pause(seconds * 1000);
      }
    }
  }

  /** Returns when something has happened there, or may have; after a pause where waiting fails. */
  async wait(url: string): Promise<void> {
    try {
      await this.#sendOnce("GET", url, { form: null, timeoutMs: 0 });
    } catch {
      await this.#pause(1000);
    }
  }

  async #sendOnce(
    method: string,
    url: string,
    options: { form: { readonly [name: string]: string } | null; timeoutMs: number },
  ): Promise<HttpReply> {
    const body = options.form === null ? "" : String(new URLSearchParams(options.form));
    const target = new URL(url);
    const isSecure = target.protocol === "https:";
    const headers = {
      Host: target.host,
      ...this.#headers,
      ...(body === ""
        ? {}
        : {
            "Content-Type": "application/x-www-form-urlencoded",
            "Content-Length": String(Buffer.byteLength(body)),
          }),
    };
    const ca = isSecure ? defaultAuthorities(process.env) : "";
    const tunnel = isSecure && this.#proxy !== "" ? await this.#openTunnel(target) : null;
    return await new Promise((resolve, reject) => {
      const sent =
        !isSecure && this.#proxy !== ""
          ? httpRequest(this.#proxy, {
              method,
              path: url,
              agent: false,
              headers: { ...headers, ...this.#proxyHeaders },
            })
          : (isSecure ? httpsRequest : httpRequest)(target, {
              method,
              headers,
              agent: false,
              ...(isSecure ? { ca } : {}),
              ...(tunnel === null
                ? {}
                : {
                    createConnection: () =>
                      connectSecure({ ca, socket: tunnel, servername: target.hostname }),
                  }),
            });
      if (options.timeoutMs > 0) {
        sent.setTimeout(options.timeoutMs, () => sent.destroy(new Error("no answer in time")));
      } else sent.setSocketKeepAlive(true, KEEP_ALIVE_MS);
      sent.on("error", reject);
      sent.on("response", (response) => {
        const status = response.statusCode ?? 0;
        const index = Number(response.headers["x-etcd-index"] ?? 0);
        readAll(response).then((text) => {
          if (status < 500) resolve({ status, text, index });
          else reject(new Error(`the service answers with status ${status}`));
        }, reject);
      });
      sent.end(body);
    });
  }

  #openTunnel(target: URL): Promise<Socket> {
    const path = `${target.hostname}:${target.port === "" ? "443" : target.port}`;
    return new Promise((resolve, reject) => {
      const headers = this.#proxyHeaders;
      const sent = httpRequest(this.#proxy, { method: "CONNECT", path, headers, agent: false });
      sent.setTimeout(TIMEOUT_MS, () => sent.destroy(new Error("the proxy gives no answer")));
      sent.on("error", reject);
      sent.on("connect", (response, socket) => {
        if (response.statusCode === 200) resolve(socket);
        else reject(new Error(`the proxy refused the connection: ${response.statusCode}`));
      });
      sent.end();
    });
  }
}

async function readAll(response: IncomingMessage): Promise<string> {
  const parts: Buffer[] = [];
  for await (const part of response as AsyncIterable<Buffer>) parts.push(part);
  return Buffer.concat(parts).toString("utf8");
}
