/** Tests Kvorum and Go leasing proxies in front of a cluster of real members. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { test } from "node:test";
import { utf8ToBytes as bytes, bytesToUtf8 } from "@kvorum/base";
import { boundToThisProcess } from "@kvorum/base/testing";
import type { mvccpb } from "@kvorum/proto";
import { freePorts, kvorumServer, referenceServer, withCluster } from "@kvorum/testkit";
import { type Client, ClientError, kv, WatchConnection } from "@kvorum/transport";
import { connect, type RunningProxy, startProxy } from "./testing/running-proxy.ts";

const program = kvorumServer();
const skip = program === null ? "the etcd command is not built" : false;
const go = referenceServer();
const PREFIX = "owners/";
const KEYS = ["a", "b", "c"];

async function startGoProxy(
  endpoint: string,
): Promise<{ readonly port: number; readonly child: ChildProcess }> {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const [command, ...args] = boundToThisProcess([
    ...go!.argv,
    "grpc-proxy",
    "start",
    "--endpoints",
    new URL(endpoint).host,
    "--listen-addr",
    address,
    "--advertise-client-url",
    address,
    `--experimental-leasing-prefix=${PREFIX}`,
  ]);
  return { port: port!, child: spawn(command, args, { stdio: "ignore" }) };
}

async function read(client: Client, key: string): Promise<string | null> {
  const { kvs } = await client.unary(kv.range, { key: bytes(key) });
  return kvs[0] === undefined ? null : bytesToUtf8(kvs[0].value);
}

async function write(client: Client, key: string, value: string): Promise<void> {
  await client.unary(kv.put, { key: bytes(key), value: bytes(value) });
}

/** Reads `key` repeatedly until the proxy owns the key and serves it locally. */
async function own({ proxy }: RunningProxy, client: Client, key: string): Promise<void> {
  const { leasing } = proxy;
  const before = leasing!.localResponsesCount;
  while (leasing!.localResponsesCount === before) await read(client, key);
}

test("owned keys are read locally and can be written through any proxy", {
  skip,
}, async () => {
  await withCluster({ programs: [program!] }, async ({ members: [member] }) => {
    const options = { leasingPrefix: PREFIX, namespace: "n/" };
    const one = await startProxy([member!.clientUrl], options);
    const two = await startProxy([member!.clientUrl], options);
    const [clientOne, clientTwo] = [connect(one.port), connect(two.port)];
    const direct = connect(Number(new URL(member!.clientUrl).port));
    try {
      await write(clientOne, "k", "1");
      await own(one, clientOne, "k");
      assert.equal(await read(direct, `n/${PREFIX}k`), "");
      member!.pause();
      assert.equal(await read(clientOne, "k"), "1");
      member!.resume();
      await write(clientOne, "k", "2");
      assert.equal(
        await read(direct, `n/${PREFIX}k`),
        "",
        "the proxy keeps ownership after its own write",
      );
      await write(clientTwo, "k", "3");
      assert.equal(await read(clientOne, "k"), "3");
      assert.equal(await read(direct, `n/${PREFIX}k`), null);
      await own(two, clientTwo, "k");
      await clientOne.unary(kv.deleteRange, { key: bytes("\0"), rangeEnd: bytes("\0") });
      assert.equal(await read(clientTwo, "k"), null);
      await own(one, clientOne, "k");
      await one.close();
      assert.equal(await read(direct, `n/${PREFIX}k`), null, "ownership is released on close");
    } finally {
      for (const client of [clientOne, clientTwo, direct]) client.close();
      for (const running of [one, two]) await running.close();
    }
  });
});

interface Seen {
  readonly key: string;
  readonly kv: mvccpb.KeyValue | null;
  /** The cluster's revision before the request was sent. */
  readonly sinceRevision: number;
}

test("clients of Go and Kvorum proxies see a single history", {
  skip: skip || (go === null ? "not on PATH: etcd" : false),
}, async () => {
  await withCluster({ programs: [program!, program!, program!] }, async ({ members }) => {
    const urls = members.map(({ clientUrl }) => clientUrl);
    const own = [
      await startProxy(urls, { leasingPrefix: PREFIX }),
      await startProxy(urls, { leasingPrefix: PREFIX }),
    ];
    const goProxy = await startGoProxy(urls[0]!);
    const clients = [...own.map(({ port }) => port), goProxy.port].map(connect);
    const direct = connect(Number(new URL(urls[0]!).port));
    const seen: Seen[] = [];
    let revision = 0;
    let valuesCount = 0;
    const see = (header: { readonly revision: number } | null): void => {
      revision = Math.max(revision, header!.revision);
    };
    const work = async (client: Client, i: number): Promise<void> => {
      const WRITES = 20;
      for (let writes = 0; writes < WRITES;) {
        const key = KEYS[(writes + i) % KEYS.length]!;
        for (let reads = 0; reads < 8; reads++) {
          const sinceRevision = revision;
          const { kvs, header } = await client.unary(kv.range, { key: bytes(key) });
          seen.push({ key, kv: kvs[0] ?? null, sinceRevision });
          see(header);
        }
        writes++;
        if (writes % 10 === 0) {
          see((await client.unary(kv.deleteRange, { key: bytes(key) })).header);
        } else {
          const value = bytes(String(++valuesCount));
          see((await client.unary(kv.put, { key: bytes(key), value })).header);
        }
      }
    };
    try {
      await Promise.all(clients.map(work));
      const versions = await historyOf(direct, revision);
      for (const { key, kv: found, sinceRevision } of seen) {
        const states = versions.get(key)!;
        const first = states.findLastIndex((state) => state.revision <= sinceRevision);
        const isTrue = states
          .slice(Math.max(first, 0))
          .some(({ modRevision }) => modRevision === (found?.modRevision ?? 0));
        assert.ok(isTrue, `${key} was not ${found?.modRevision} after ${sinceRevision}`);
      }
      assert.ok(own.some(({ proxy }) => proxy.leasing!.localResponsesCount > 0));
    } finally {
      for (const client of [...clients, direct]) client.close();
      for (const running of own) await running.close();
      goProxy.child.kill();
    }
  });
});

/**
 * Returns each key's changes: the revision of the change, and the resulting modRevision (0 if the
 * key is absent).
 */
async function historyOf(
  client: Client,
  untilRevision: number,
): Promise<ReadonlyMap<string, readonly { revision: number; modRevision: number }[]>> {
  const versions = new Map(KEYS.map((key) => [key, [{ revision: 0, modRevision: 0 }]]));
  const connection = new WatchConnection(client, { requireLeader: false });
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), startRevision: 1 };
  // A sentinel write whose event marks the end of the history.
  const { header } = await client.unary(kv.put, { key: bytes("end") });
  assert.ok(header!.revision > untilRevision);
  try {
    for await (const { events } of connection.watch(all)) {
      for (const { type, kv: pair } of events) {
        const { key, modRevision: revision } = pair!;
        if (revision === header!.revision) return versions;
        versions.get(bytesToUtf8(key))?.push({ revision, modRevision: type === 0 ? revision : 0 });
      }
    }
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    throw new Error("the history has an end", { cause: error });
  } finally {
    connection.close();
  }
  throw new Error("the watch ended");
}
