/** The clients that run in this process: the library, and a simple user of the JSON gateway. */

import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { Etcd, type Lease, Mutex } from "@kvorum/library";
import { pause } from "@kvorum/testkit";
import { CALL_TIMEOUT_MS, type MatrixClient, PASSWORD } from "./client.ts";

export function libraryClient(endpoints: string[]): MatrixClient {
  const etcd = new Etcd({
    endpoints,
    user: "root",
    password: PASSWORD,
    timeoutMs: CALL_TIMEOUT_MS,
  });
  let lease: Lease;
  return {
    put: (key) => etcd.put(key, ""),
    get: (key) => etcd.get(key),
    async watch(key, onVersion) {
      for await (const change of etcd.watch(key))
        if (change.type === "put") onVersion(change.entry.version);
    },
    async lease(key, ttlSeconds) {
      lease = await etcd.lease(ttlSeconds);
      await etcd.put(key, "", { lease });
    },
    lock: (name, signal) => new Mutex(etcd, name).acquire({ lease, signal }),
    close: () => etcd.close(),
  };
}

/** Uses `url` for everything except the retry of a Lock call, which goes to `retryUrl`. */
export function gatewayClient(url: string, retryUrl: string, token: string): MatrixClient {
  const closing = new AbortController();
  const requestedLocks = new Set<string>();
  let lease = "";
  const post = async (
    path: string,
    body: object,
    signal = AbortSignal.timeout(CALL_TIMEOUT_MS),
    base = url,
  ) => {
    const response = await fetch(`${base}/v3/${path}`, {
      method: "POST",
      headers: { authorization: token },
      body: JSON.stringify(body),
      signal,
    });
    if (!response.ok) throw new Error(await response.text());
    return response;
  };
  const call = async (...args: Parameters<typeof post>) => (await post(...args)).json();
  return {
    put: (key) => call("kv/put", { key: btoa(key) }),
    get: (key) => call("kv/range", { key: btoa(key) }),
    async watch(key, onVersion) {
      const request = { key: btoa(key), start_revision: 0 };
      const follow = async () => {
        const { body } = await post("watch", { create_request: request }, closing.signal);
        for await (const line of createInterface(Readable.from(body!))) {
          for (const { kv } of JSON.parse(line).result.events ?? []) {
            request.start_revision = Number(kv.mod_revision) + 1;
            onVersion(Number(kv.version));
          }
        }
      };
      // A watch that cannot be resumed shows as a silent one.
      while (!closing.signal.aborted) await Promise.allSettled([follow(), pause(1000)]);
    },
    async lease(key, TTL) {
      const { ID } = (await call("lease/grant", { TTL })) as { ID: string };
      lease = ID;
      // Failed renewals show as an expired lease.
      const timer = setInterval(
        () => void Promise.allSettled([call("lease/keepalive", { ID })]),
        (1000 * TTL) / 3,
      ).unref();
      closing.signal.addEventListener("abort", () => clearInterval(timer));
      await call("kv/put", { key: btoa(key), lease: ID });
    },
    lock(name, signal) {
      const base = requestedLocks.has(name) ? retryUrl : url;
      requestedLocks.add(name);
      return call("lock/lock", { name: btoa(name), lease }, signal, base);
    },
    async withdraw(name) {
      const { key } = (await call("lock/lock", { name: btoa(name), lease })) as { key: string };
      await call("lock/unlock", { key });
    },
    close: () => closing.abort(),
  };
}
