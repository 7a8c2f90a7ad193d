/**
 * Flips a bit in a stored value while the member is stopped. The member must not serve the corrupt
 * value on any read path, and must exit with an error that names the record and the file. Guarantee
 * P10.
 */

import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { etcdserverpb } from "@kvorum/proto";
import { etcdMethod, HANG_LIMIT_MS, kvorumServer, MemberProcess, RawClient } from "@kvorum/testkit";
import { endOf, fatalLine } from "./process-exit.ts";

const command = kvorumServer();
const skip = command === null ? "packages/commands/etcd is not built" : false;

const KEY = Buffer.from("rotten");
const VALUE = Buffer.from("integrity".repeat(400));

/**
 * The read paths to test. Each one requests the corrupt value and returns the response bytes. The
 * response must not contain the value.
 */
const ways: readonly (readonly [
  name: string,
  sendRequest: (client: RawClient, port: number) => Promise<Uint8Array>,
])[] = [
  ["Range", (client) => call(client, "KV/Range", { key: KEY })],
  ["RangeStream", (client) => firstMessage(client, "KV/RangeStream", { key: KEY }, hasKeys)],
  [
    "a read-only Txn",
    (client) => call(client, "KV/Txn", { success: [{ requestRange: { key: KEY } }] }),
  ],
  ["HashKV", (client) => call(client, "Maintenance/HashKV", {})],
  [
    "a watch of the past",
    (client) =>
      firstMessage(
        client,
        "Watch/Watch",
        { createRequest: { key: KEY, startRevision: 2 } },
        hasEvents,
      ),
  ],
  ["the gateway", (_client, port) => post(port)],
  // This case must be last. The put stays in the Raft log, so every later startup fails until the
  // store file is repaired.
  ["Put with the previous value", (client) => call(client, "KV/Put", { key: KEY, prevKv: true })],
];

test("a flipped bit in the store is detected on every read path", { skip }, async (t) => {
  await using member = await MemberProcess.start({ command: command! });
  {
    using client = await RawClient.connect({ port: member.clientPort });
    await client.invoke("KV/Put", { key: KEY, value: VALUE });
    // Startup itself verifies the last record.
    await client.invoke("KV/Put", { key: Buffer.from("last") });
  }
  await member.stop();
  const path = join(member.dataDirectory, "member/snap/kvorum.mdb");
  const mark = `${path}.damaged`;
  const good = readFileSync(path);
  const at = good.indexOf(VALUE.subarray(0, 90));
  assert.ok(at > 0, "the value is not in the file");
  const rotten = Buffer.from(good);
  rotten[at + 40]! ^= 0x10;

  for (const [name, sendRequest] of ways) {
    await t.test(name, async () => {
      writeFileSync(path, rotten);
      rmSync(mark, { force: true });
      await member.start();
      using client = await RawClient.connect({ port: member.clientPort });
      const ended = endOf(member, HANG_LIMIT_MS);
      const got = Buffer.from(await sendRequest(client, member.clientPort));
      assert.ok(!got.includes(VALUE.subarray(0, 20)), "the value was served");
      assert.deepEqual((await ended).exit, { code: 1, signal: null });
      const reason = String(fatalLine(member.output).error);
      assert.match(reason, /does not match its checksum/);
      assert.ok(reason.includes(path), reason);
      assert.ok(existsSync(mark));
      if (name === "Range") await assert.rejects(member.start(), /does not match its checksum/);
    });
  }

  writeFileSync(path, good);
  await member.start();
  assert.ok(!existsSync(mark));
  using client = await RawClient.connect({ port: member.clientPort });
  const found = await client.invoke<etcdserverpb.RangeResponse>("KV/Range", { key: KEY });
  // The put that crashed the member may have been applied. Nothing else may have changed.
  const [kv] = found.kvs;
  assert.ok(kv !== undefined && (kv.version === 2 || VALUE.equals(kv.value)));
});

async function call(client: RawClient, name: string, request: object): Promise<Uint8Array> {
  const method = etcdMethod(name);
  const { body } = await client.call(method.path, method.request.encode(request), {
    timeoutMs: HANG_LIMIT_MS,
  });
  return body ?? new Uint8Array();
}

const hasKeys = (message: Uint8Array): boolean =>
  (etcdserverpb.decodeRangeStreamResponse(message).rangeResponse?.kvs.length ?? 0) > 0;
const hasEvents = (message: Uint8Array): boolean =>
  etcdserverpb.decodeWatchResponse(message).events.length > 0;

/**
 * Returns the first stream message that satisfies `isIt`, or empty bytes if the stream closes
 * first.
 */
function firstMessage(
  client: RawClient,
  name: string,
  request: object,
  isIt: (message: Uint8Array) => boolean,
): Promise<Uint8Array> {
  const method = etcdMethod(name);
  return new Promise((resolve) => {
    const stream = client.stream(method.path, {
      onMessage: (message) => {
        if (isIt(message)) resolve(message);
      },
      onEnd: () => resolve(new Uint8Array()),
    });
    stream.send(method.request.encode(request));
    if (!method.clientStreaming) stream.halfClose();
  });
}

function post(port: number): Promise<Uint8Array> {
  return new Promise((resolve) => {
    const request = httpRequest(
      { host: "127.0.0.1", port, path: "/v3/kv/range", method: "POST", agent: false },
      (response) => {
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => parts.push(part));
        response.on("close", () => {
          const { kvs = [] } = JSON.parse(Buffer.concat(parts).toString() || "{}") as {
            kvs?: { value: string }[];
          };
          resolve(Buffer.concat(kvs.map(({ value }) => Buffer.from(value, "base64"))));
        });
      },
    );
    request.on("error", () => resolve(new Uint8Array()));
    request.end(JSON.stringify({ key: KEY.toString("base64") }));
  });
}
