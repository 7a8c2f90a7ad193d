/** The requests that the scenarios share. */

import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { type IncomingMessage, type RequestOptions, request } from "node:http";
import { text } from "node:stream/consumers";
import type { Etcd } from "@kvorum/library";
import { HANG_LIMIT_MS } from "@kvorum/testkit";

type Body = string | object;

/** A distinct loopback address for each operation, because members keep state per address. */
export const sourceAddress = (n: number): string => `127.1.${n >> 7}.${1 + (n & 127)}`;

function send(method: string, url: string, body: Body, options: RequestOptions = {}) {
  return request(url, { method, agent: false, ...options }).end(
    typeof body === "string" ? body : JSON.stringify(body),
  );
}

/** Rejects unless the status is below 400, or equals `accepts`. */
export async function call(
  method: string,
  url: string,
  body: Body = "",
  options: RequestOptions & { readonly accepts?: number } = {},
) {
  const [response] = (await once(send(method, url, body, options), "response")) as [
    IncomingMessage,
  ];
  const { statusCode = 0, headers } = response;
  const content = await text(response);
  assert.ok(statusCode < 400 || statusCode === options.accepts, `${url}: ${statusCode} ${content}`);
  return { headers, content, json: () => JSON.parse(content) };
}

/** Sends a request that blocks or streams. Returns a function that disconnects. */
export async function hold(method: string, url: string, body: Body = ""): Promise<() => void> {
  const pending = send(method, url, body);
  let failure: unknown;
  pending.on("error", (error) => {
    failure = error;
  });
  pending.on("response", ({ statusCode }) => {
    if (statusCode !== 200) failure = new Error(`${url}: ${statusCode}`);
  });
  await once(pending, "finish");
  return () => {
    assert.ifError(failure);
    pending.destroy();
  };
}

/** Returns the addresses of a name. */
export async function lookUp(server: string, name: string, n: number): Promise<string[]> {
  const resolver = new Resolver({ timeout: HANG_LIMIT_MS });
  resolver.setServers([server]);
  resolver.setLocalAddress(sourceAddress(n));
  return resolver.resolve4(name).catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOTFOUND" || error.code === "ENODATA") return [];
    throw error;
  });
}

export async function compact(etcd: Etcd): Promise<void> {
  await etcd.maintenance.compact((await etcd.put("tick", "")).revision, { physical: true });
}

export const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );
