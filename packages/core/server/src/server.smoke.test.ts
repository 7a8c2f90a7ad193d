import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { freePorts, temporaryDirectory } from "@kvorum/base/testing";
import { GrpcChannel, GrpcError, systemClock, unreferencedTimers } from "@kvorum/http2";
import { etcdserverpb, GrpcStatus } from "@kvorum/proto";
import { MemoryFileSystem, memoryEngine } from "@kvorum/storage";
import { IoThreads } from "./listeners/threads/io-threads.ts";
import { skipThreads } from "./listeners/threads/testing/shared-threads.ts";
import { type RunningServer, startServer } from "./server.ts";
import { testConfig, testLogger } from "./testing/test-server.ts";

const kv = "/etcdserverpb.KV";

async function running(
  t: TestContext,
  dataDir: string,
  flags: readonly string[] = [],
): Promise<{ server: RunningServer; channel: GrpcChannel; stop: () => Promise<void> }> {
  const server = await startServer(testConfig({ dataDir, flags }), testLogger());
  const channel = await GrpcChannel.connect({
    host: "127.0.0.1",
    port: server.clientPorts[0]!,
    connectTimeoutMs: 5000,
  });
  let isStopped = false;
  const stop = async (): Promise<void> => {
    if (isStopped) return;
    isStopped = true;
    await channel.close();
    await server.stop();
  };
  t.after(stop);
  return { server, channel, stop };
}

async function put(channel: GrpcChannel, key: string, value: string): Promise<number> {
  const request = etcdserverpb.encodePutRequest({
    key: utf8ToBytes(key),
    value: utf8ToBytes(value),
  });
  const response = etcdserverpb.decodePutResponse(await channel.unary(`${kv}/Put`, request, {}));
  return response.header!.revision;
}

async function get(channel: GrpcChannel, key: string): Promise<etcdserverpb.RangeResponse> {
  const request = etcdserverpb.encodeRangeRequest({ key: utf8ToBytes(key) });
  return etcdserverpb.decodeRangeResponse(await channel.unary(`${kv}/Range`, request, {}));
}

test("a fresh member has etcd's ids, starts at revision 1 and writes revision 2 first", async (t) => {
  const { channel } = await running(t, temporaryDirectory(t));
  const empty = await get(channel, "a");
  assert.equal(empty.header?.clusterId, 0xcdf818194e3a8c32n);
  assert.equal(empty.header?.memberId, 0x8e9e05c52164694dn);
  assert.equal(empty.header?.revision, 1);
  assert.equal(await put(channel, "a", "1"), 2);
  const found = await get(channel, "a");
  assert.equal(Buffer.from(found.kvs[0]!.value).toString(), "1");
  assert.equal(found.kvs[0]!.createRevision, 2);
});

test("a member that fails partway through an entry applies all of it after a restart", async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await running(t, dataDir);
  await put(first.channel, "a", "0");
  const { backend } = first.server.member.replica.disk;
  const putRevision = backend.putRevision.bind(backend);
  backend.putRevision = (main, sub, tombstone, value) => {
    if (sub === 1) throw new RangeError("Array buffer allocation failed");
    putRevision(main, sub, tombstone, value);
  };
  const success = ["a", "b"].map((key) => ({ requestPut: { key: utf8ToBytes(key) } }));
  const txn = first.channel.unary(`${kv}/Txn`, etcdserverpb.encodeTxnRequest({ success }), {});
  await Promise.all([assert.rejects(txn, GrpcError), first.server.failure]);
  await first.stop();
  const second = await running(t, dataDir);
  const [a, b] = [await get(second.channel, "a"), await get(second.channel, "b")];
  assert.equal(a.header?.revision, 3);
  assert.deepEqual(
    [a, b].map(({ kvs }) => [kvs[0]!.version, kvs[0]!.modRevision]),
    [
      [2, 3],
      [1, 3],
    ],
  );
});

test("acknowledged writes survive a graceful shutdown and restart", async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await running(t, dataDir);
  for (let i = 0; i < 50; i++) await put(first.channel, `key-${i % 7}`, String(i));
  await first.stop();
  const second = await running(t, dataDir);
  const found = await get(second.channel, "key-0");
  assert.equal(found.header?.revision, 51);
  assert.equal(Buffer.from(found.kvs[0]!.value).toString(), "49");
  assert.equal(found.kvs[0]!.version, 8);
  assert.equal(await put(second.channel, "after", "x"), 52);
});

test("a watch from an old revision is complete after a restart", async (t) => {
  const dataDir = temporaryDirectory(t);
  const first = await running(t, dataDir);
  for (let i = 0; i < 20; i++) await put(first.channel, "w", String(i));
  await first.stop();
  const second = await running(t, dataDir);
  const stream = second.channel.stream("/etcdserverpb.Watch/Watch", {});
  stream.send(
    etcdserverpb.encodeWatchRequest({
      createRequest: { key: utf8ToBytes("w"), startRevision: 2 },
    }),
  );
  const revisions: number[] = [];
  for await (const bytes of stream) {
    const response = etcdserverpb.decodeWatchResponse(bytes);
    for (const event of response.events) revisions.push(event.kv!.modRevision);
    if (revisions.length >= 20) break;
  }
  assert.deepEqual(
    revisions,
    Array.from({ length: 20 }, (_, i) => i + 2),
  );
});

test("errors use etcd's status codes and messages", async (t) => {
  const { channel } = await running(t, temporaryDirectory(t));
  const cases: [string, Uint8Array, number, string][] = [
    [
      "/Put",
      etcdserverpb.encodePutRequest({}),
      GrpcStatus.InvalidArgument,
      "etcdserver: key is not provided",
    ],
    [
      "/Range",
      etcdserverpb.encodeRangeRequest({ key: utf8ToBytes("a"), revision: 100 }),
      GrpcStatus.OutOfRange,
      "etcdserver: mvcc: required revision is a future revision",
    ],
    [
      "/Put",
      etcdserverpb.encodePutRequest({ key: utf8ToBytes("a"), lease: 99n }),
      GrpcStatus.NotFound,
      "etcdserver: requested lease not found",
    ],
    [
      "/Put",
      etcdserverpb.encodePutRequest({ key: utf8ToBytes("a"), value: new Uint8Array(1_600_000) }),
      GrpcStatus.InvalidArgument,
      "etcdserver: request is too large",
    ],
  ];
  for (const [method, request, status, message] of cases) {
    await assert.rejects(channel.unary(kv + method, request, {}), (error) => {
      assert.ok(error instanceof GrpcError);
      assert.deepEqual([error.status, error.message], [status, message]);
      return true;
    });
  }
});

test("a port in use is detected before discovery starts", async (t) => {
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(0, "127.0.0.1", resolve));
  t.after(() => taken.close());
  const url = `http://127.0.0.1:${(taken.address() as AddressInfo).port}`;
  const flags = [`--listen-client-urls=${url}`, "--discovery=http://127.0.0.1:1/token"];
  const config = testConfig({ dataDir: temporaryDirectory(t), flags });
  const discover = (): never => assert.fail("the token has been used");
  const ports = { clock: systemClock, timers: unreferencedTimers, discover };
  await assert.rejects(startServer(config, testLogger(), ports), { code: "EADDRINUSE" });
});

test("a second member cannot use the directory of a running one", async (t) => {
  const dataDir = temporaryDirectory(t);
  await running(t, dataDir);
  await assert.rejects(startServer(testConfig({ dataDir }), testLogger()), /lock/);
});

test("a member calls awaitingLeader once, and only if it has to wait for a leader", async (t) => {
  const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const waiting: string[] = [];
  const start = (name: string, flags: readonly string[]): Promise<RunningServer> => {
    const config = testConfig({
      dataDir: temporaryDirectory(t),
      flags: [`--name=${name}`, ...flags],
    });
    return startServer(config, testLogger(), {
      clock: systemClock,
      timers: unreferencedTimers,
      storage: storageInMemory(),
      awaitingLeader: () => void waiting.push(name),
    });
  };
  const flagsOf = (url: string): string[] => [
    `--listen-peer-urls=${url}`,
    `--initial-advertise-peer-urls=${url}`,
    `--initial-cluster=a=${urls[0]},b=${urls[1]}`,
  ];
  // After a slow sync, even a sole voter waits for its vote. The WAL times its syncs with this clock.
  const frozenMs = performance.now();
  const now = t.mock.method(performance, "now", () => frozenMs);
  const alone = await start("alone", []);
  now.mock.restore();
  const pair = await Promise.all([start("a", flagsOf(urls[0]!)), start("b", flagsOf(urls[1]!))]);
  await Promise.all([alone, ...pair].map((server) => server.stop()));
  assert.deepEqual(waiting.sort(), ["a", "b"]);
});

function storageInMemory() {
  const fileSystem = new MemoryFileSystem();
  return { fileSystem, engine: memoryEngine({ fileSystem, timers: unreferencedTimers }) };
}

test("the death of an I/O thread stops the member", { skip: skipThreads }, async (t) => {
  const start = t.mock.method(IoThreads.prototype, "start").mock;
  const { server, channel } = await running(t, temporaryDirectory(t), ["--io-threads=1"]);
  assert.equal(await put(channel, "a", "1"), 2);
  const [host] = (start.calls[0]!.this as IoThreads).hosts;
  assert.equal(host!.connectionsCount, 1);
  await host!.worker.terminate();
  assert.match(String(await server.failure), /an I\/O thread exited/);
});
