/**
 * Runs each kind of long-running request on 300,000 keys, one after another. Measures the request's
 * duration, and the highest latency of the gets that another client sends concurrently.
 */

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { etcdserverpb } from "@kvorum/proto";
import { RawClient } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import { keyOf } from "../request-bodies.ts";
import { CountingClient, prefixRange } from "./counting-client.ts";
import type { Figure, Scenario } from "./scenario.ts";

const KEY_BYTES = 24;
const VALUE_BYTES = 500;
const TXN_PUTS = 100;
const WRITERS = 8;
const LEASE = 1n;
const PLAIN = "plain/";
const LEASED = "leased/";
/**
 * How long gets continue after the long request's response, to cover the commit and garbage
 * collection that follow the request.
 */
const AFTERMATH_MS = 700;
const GET = { key: Buffer.from("small") };
/** A timeout long enough that only a hang reaches it. */
const PATIENT = { timeoutMs: 600_000 };

type Work = readonly [name: string, run: () => Promise<unknown>];

export const longWorkScenario: Scenario = {
  name: "long work",
  async run(site) {
    const { isQuick } = site.options;
    const keysCount = isQuick ? 2000 : 300_000;
    const { clientPort: port } = await site.startMember();
    const small = await RawClient.connect({ port });
    const large = new CountingClient(port);
    try {
      await small.invoke("Lease/LeaseGrant", { ID: LEASE, TTL: 3600 }, PATIENT);
      await fill(small, { keyPrefix: PLAIN, keysCount, lease: 0n });
      await fill(small, { keyPrefix: LEASED, keysCount, lease: LEASE });
      const settle = () => sleep(isQuick ? 0 : AFTERMATH_MS);
      await longestGetMs(small, settle());
      const figures: Figure[] = [];
      for (const [name, run] of worksOf({ port, small, large, keysCount })) {
        const startMs = performance.now();
        const ended = run().then(() => performance.now() - startMs);
        const longestMs = await longestGetMs(small, ended.then(settle));
        figures.push(
          { name, value: await ended, unit: "ms", better: "less" },
          { name: `${name}, longest get`, value: longestMs, unit: "ms", better: "less" },
        );
      }
      return figures;
    } finally {
      small.close();
      large.close();
    }
  },
};

function worksOf(options: {
  port: number;
  small: RawClient;
  large: CountingClient;
  keysCount: number;
}): Work[] {
  const { port, small, large, keysCount } = options;
  const range = prefixRange(PLAIN);
  const leastBytes = keysCount * VALUE_BYTES;
  const sorted = etcdserverpb.encodeRangeRequest({
    ...range,
    sortTarget: etcdserverpb.SortTarget.MOD,
    sortOrder: etcdserverpb.SortOrder.DESCEND,
  });
  const txn = etcdserverpb.encodeTxnRequest({ success: [{ requestRange: range }] });
  const watch = etcdserverpb.encodeWatchRequest({ createRequest: { ...range, startRevision: 1 } });
  const compact = async (): Promise<void> => {
    const { header } = (await small.invoke("KV/Put", GET, PATIENT)) as etcdserverpb.PutResponse;
    await small.invoke("KV/Compact", { revision: header!.revision, physical: true }, PATIENT);
  };
  return [
    ["sorted range", () => large.call("KV/Range", sorted, leastBytes)],
    ["range in a transaction", () => large.call("KV/Txn", txn, leastBytes)],
    ["range as JSON", () => readJson(port, leastBytes)],
    ["watch catch-up", () => large.call("Watch/Watch", watch, leastBytes)],
    ["HashKV", () => small.invoke("Maintenance/HashKV", {}, PATIENT)],
    ["snapshot", () => large.call("Maintenance/Snapshot", new Uint8Array(0), 2 * leastBytes)],
    ["defragmentation", () => small.invoke("Maintenance/Defragment", {}, PATIENT)],
    ["deletion", () => small.invoke("KV/DeleteRange", range, PATIENT)],
    ["lease revocation", () => small.invoke("Lease/LeaseRevoke", { ID: LEASE }, PATIENT)],
    ["compaction", compact],
  ];
}

async function fill(
  client: RawClient,
  { keyPrefix, keysCount, lease }: { keyPrefix: string; keysCount: number; lease: bigint },
): Promise<void> {
  const value = Buffer.alloc(VALUE_BYTES, "v");
  const shape = { keyPrefix, keyBytes: KEY_BYTES };
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keysCount) {
      const success = Array.from({ length: TXN_PUTS }, () => ({
        requestPut: { key: keyOf(shape, next++), value, lease },
      }));
      await client.invoke("KV/Txn", { success }, PATIENT);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/**
 * Sends gets sequentially until `work` settles, and returns the highest latency. Rejects if `work`
 * rejects.
 */
async function longestGetMs(client: RawClient, work: Promise<unknown>): Promise<number> {
  const end = new AbortController();
  let longestMs = 0;
  const probe = async (): Promise<void> => {
    while (!end.signal.aborted) {
      const startMs = performance.now();
      await client.invoke("KV/Range", GET, PATIENT);
      longestMs = Math.max(longestMs, performance.now() - startMs);
      await sleep(1);
    }
  };
  await Promise.all([probe(), work.finally(() => end.abort())]);
  return longestMs;
}

async function readJson(port: number, leastBytes: number): Promise<void> {
  const { key, rangeEnd } = prefixRange(PLAIN);
  const outgoing = request({ host: "127.0.0.1", port, method: "POST", path: "/v3/kv/range" });
  outgoing.end(`{"key":"${key.toString("base64")}","range_end":"${rangeEnd.toString("base64")}"}`);
  const [response] = (await once(outgoing, "response")) as [IncomingMessage];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) bytes += chunk.length;
  if (bytes < leastBytes)
    throw new LoadError(`${bytes} bytes of JSON, status ${response.statusCode}`);
}
