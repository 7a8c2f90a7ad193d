/** The clients that send a burst from this process: the library, the JSON gateway and Kubernetes. */

import { once, setMaxListeners } from "node:events";
import { readFileSync } from "node:fs";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { Etcd } from "@kvorum/library";
import { HANG_LIMIT_MS, messageOf } from "@kvorum/testkit";
import { ApiServer } from "../chart/api-server.ts";
import {
  type Burst,
  type BurstClient,
  SMALL_PUTS,
  type Target,
  WATCHED_BYTES,
  WATCHED_PUTS,
} from "./burst.ts";

interface Calls {
  put(key: string, value: string, signal: AbortSignal): Promise<unknown>;
  get(key: string, signal: AbortSignal): Promise<unknown>;
  /** Starts a watch, and returns a function that reads `count` events. */
  watch(key: string, signal: AbortSignal): Promise<(count: number) => Promise<void>>;
}

async function send(calls: Calls, burst: Burst, { signal, ready }: Target): Promise<string[]> {
  const { count, cancelEvery } = burst;
  const value = "x".repeat(burst.bytes);
  const canceling = new AbortController();
  setMaxListeners(0, signal, canceling.signal);
  await calls.put("value", value, signal);
  const watches = await Promise.all(
    Array.from({ length: burst.watches }, () => calls.watch("watched", signal)),
  );
  for (let i = 0; i < WATCHED_PUTS; i++)
    await calls.put("watched", "x".repeat(WATCHED_BYTES), signal);
  ready();

  const errors: string[] = [];
  const report = (error: unknown): void => void errors.push(messageOf(error));
  const pending = Array.from({ length: count }, (_, i) => {
    const own = cancelEvery > 0 && i % cancelEvery === 0 ? canceling.signal : signal;
    const call =
      burst.operation === "put" ? calls.put(`burst/${i}`, value, own) : calls.get("value", own);
    return call.catch((error: unknown) => {
      if (own === signal || !own.aborted) report(error);
    });
  });
  // The calls are sent in a later event-loop iteration.
  await new Promise(setImmediate);
  canceling.abort();
  for (let i = 0; i < SMALL_PUTS; i++) await calls.put("small", "x", signal).catch(report);
  await Promise.all(pending);
  for (const read of watches) await read(WATCHED_PUTS);
  return errors;
}

export const libraryClient: BurstClient = async (burst, target) => {
  const etcd = new Etcd({
    endpoints: target.url,
    timeoutMs: HANG_LIMIT_MS,
    ...(burst.route === "tls" ? { tls: { ca: readFileSync(target.caFile) } } : {}),
  });
  const calls: Calls = {
    put: (key, value, signal) => etcd.put(key, value, { signal }),
    get: (key, signal) => etcd.get(key, { signal }),
    async watch(key, signal) {
      const { revision } = await etcd.put(key, "");
      const changes = etcd.watch(key, { from: revision, signal })[Symbol.asyncIterator]();
      await changes.next();
      return async (count) => {
        for (let i = 0; i < count; i++) await changes.next();
        signal.throwIfAborted();
      };
    },
  };
  try {
    return await send(calls, burst, target);
  } finally {
    etcd.close();
  }
};

export const gatewayClient: BurstClient = (burst, target) => {
  const ca = readFileSync(target.caFile);
  const request = burst.route === "tls" ? httpsRequest : httpRequest;
  async function post(path: string, body: object, signal: AbortSignal): Promise<IncomingMessage> {
    const sent = request(`${target.url}/v3/${path}`, { method: "POST", ca, signal, agent: false });
    const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [
      IncomingMessage,
    ];
    // A later error also fails the response.
    sent.on("error", () => {});
    if (response.statusCode === 200) return response;
    throw new Error(`status ${response.statusCode}: ${await text(response)}`);
  }
  const calls: Calls = {
    put: async (key, value, signal) =>
      text(await post("kv/put", { key: btoa(key), value: btoa(value) }, signal)),
    get: async (key, signal) => text(await post("kv/range", { key: btoa(key) }, signal)),
    async watch(key, signal) {
      const input = await post("watch", { create_request: { key: btoa(key) } }, signal);
      return async (count) => {
        for await (const line of createInterface({ input })) {
          count -= JSON.parse(line).result.events?.length ?? 0;
          if (count === 0) return void input.destroy();
        }
        throw new Error("the watch was closed");
      };
    },
  };
  return send(calls, burst, target);
};

/** Creates `count` Secrets concurrently. The API server writes them through one connection. */
export const apiServerClient: BurstClient = async ({ count, bytes }, { url, ready }) => {
  await using server = await ApiServer.start(url);
  const data = { value: btoa("x".repeat(bytes)) };
  const create = (name: string) =>
    server.send("POST", "/api/v1/namespaces/kube-system/secrets", { metadata: { name }, data });
  await create("first");
  ready();
  const results = await Promise.allSettled(
    Array.from({ length: count }, (_, i) => create(`s${i}`)),
  );
  return results.flatMap((result) =>
    result.status === "rejected" ? [messageOf(result.reason)] : [],
  );
};
