/** A caller with a certificate, and the same read and write in each of the four APIs. */

import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";
import { ClientError, Etcd } from "@kvorum/library";
import type { Member } from "./cluster.ts";

/** The prefix of the application's keys. Consul's API reaches only keys below `consul/`. */
export const APP = "consul/app/";
const TIMEOUT_MS = 10_000;

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, body: string) {
    super(`status ${status}: ${body}`);
    this.status = status;
  }
}

export function unlessNotFound(error: unknown): undefined {
  if (!(error instanceof HttpError && error.status === 404)) throw error;
}

/** Whether a member rejected the caller or the request, as opposed to being unavailable. */
export function isRejection(error: unknown): boolean {
  if (error instanceof HttpError) return [400, 401, 403].includes(error.status);
  return error instanceof ClientError && /permission denied|user name|schema/.test(error.message);
}

export class Caller {
  readonly #files: string;
  readonly #headers: Record<string, string>;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #clients = new Map<string, Etcd>();

  /** @param files - the path of the certificate and key without the extension. Each connection reads them. */
  constructor(files: string, headers: Record<string, string> = {}) {
    this.#files = files;
    this.#headers = headers;
  }

  get #tls() {
    const files = this.#files;
    return {
      get ca() {
        return readFileSync("cluster/ca/ca.crt");
      },
      get cert() {
        return readFileSync(`${files}.crt`);
      },
      get key() {
        return readFileSync(`${files}.key`);
      },
    };
  }

  grpc(...members: readonly Member[]): Etcd {
    return this.#clients.getOrInsertComputed(
      members.map(({ url }) => url).join(),
      (endpoints) => new Etcd({ endpoints, tls: this.#tls, timeoutMs: TIMEOUT_MS }),
    );
  }

  /**
   * Returns the body of a successful response, which is parsed if it is JSON.
   * @param tag - the User-Agent, which identifies the request in the audit log.
   */
  async http<Body>(method: string, url: string, body?: unknown, tag = "drill"): Promise<Body> {
    const headers = { ...this.#headers, "user-agent": tag, "content-type": "application/json" };
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const options = { ...this.#tls, method, headers, signal, agent: this.#agent };
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    request(url, options, resolve)
      .on("error", reject)
      .end(typeof body === "string" ? body : JSON.stringify(body));
    const response = await promise;
    const content = await text(response);
    if (response.statusCode! >= 300) throw new HttpError(response.statusCode!, content);
    const isJson = content !== "" && response.headers["content-type"]?.includes("json");
    return (isJson ? JSON.parse(content) : content) as Body;
  }
}

export interface Api {
  readonly name: string;
  /** Resolves with the write's revision. */
  put(caller: Caller, member: Member, key: string, value: string): Promise<number>;
  /** Resolves if the caller may read the key, even if it does not exist. */
  get(caller: Caller, member: Member, key: string): Promise<unknown>;
}

export const consulKey = (key: string): string => key.slice("consul/".length);

export const GATEWAY: Api = {
  name: "gateway",
  async put(caller, { url }, key, value) {
    const body = { key: btoa(key), value: btoa(value) };
    type Response = { header: { revision: string } };
    const { header } = await caller.http<Response>("POST", `${url}/v3/kv/put`, body, key);
    return Number(header.revision);
  },
  get: (caller, { url }, key) => caller.http("POST", `${url}/v3/kv/range`, { key: btoa(key) }, key),
};

export const APIS: readonly Api[] = [
  {
    name: "grpc",
    put: async (caller, member, key, value) => (await caller.grpc(member).put(key, value)).revision,
    get: (caller, member, key) => caller.grpc(member).get(key),
  },
  GATEWAY,
  {
    name: "plain",
    async put(caller, { url }, key, value) {
      const path = `${url}/api/v1/keys/${key}`;
      return (await caller.http<{ revision: number }>("PUT", path, value, key)).revision;
    },
    get: (caller, { url }, key) =>
      caller.http("GET", `${url}/api/v1/keys/${key}`, undefined, key).catch(unlessNotFound),
  },
  {
    name: "consul",
    async put(caller, { consulUrl }, key, value) {
      const body = [{ KV: { Verb: "set", Key: consulKey(key), Value: btoa(value) } }];
      type Response = { Results: [{ KV: { ModifyIndex: number } }] };
      const { Results } = await caller.http<Response>("PUT", `${consulUrl}/v1/txn`, body, key);
      return Results[0].KV.ModifyIndex;
    },
    get: (caller, { consulUrl }, key) =>
      caller
        .http("GET", `${consulUrl}/v1/kv/${consulKey(key)}`, undefined, key)
        .catch(unlessNotFound),
  },
];
