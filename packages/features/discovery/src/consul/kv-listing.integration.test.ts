import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import { skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { enableAuth } from "@kvorum/testkit/features";
import { listenConsulProxy } from "../commands/agent/consul-proxy.ts";
import { KV_ENTRY_OVERHEAD_BYTES } from "./limits.ts";
import { startWithConsul } from "./testing/consul-member.ts";

const VALUE = "x".repeat(1 << 20);
const NAMES = Array.from({ length: 20 }, (_, id) => `big/${10 + id}`);
const alice = "token=alice:secret";

async function startWithValues(t: TestContext, flags: readonly string[] = []) {
  const member = await startWithConsul(t, flags);
  for (const name of NAMES) await member.etcd.put(`consul/${name}`, VALUE);
  /** Resolves after the headers, without reading the body. */
  const open = async (path: string): Promise<IncomingMessage> =>
    (await once(get(`${member.consulUrl}/v1/kv/${path}`, { agent: false }), "response"))[0];
  return { ...member, open };
}

async function rootOf(t: TestContext, { etcd, url }: { etcd: Etcd; url: string }) {
  await enableAuth(etcd);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  return root;
}

function temporaryFile(t: TestContext, name: string, content: string): string {
  const directory = TemporaryDirectory.create({ name: "consul-listing" });
  t.after(() => directory.remove());
  writeFileSync(join(directory.path, name), content);
  return join(directory.path, name);
}

async function usageAt(url: string) {
  const report = await (await fetch(`${url}/api/v1/callers`)).json();
  return (report as { callers: [{ exceeded: number; sentBytes: number }] }).callers[0];
}

function assertEntries(entries: unknown, names = NAMES): void {
  const encoded = btoa(VALUE);
  const found = (entries as { Key: string; Value: string }[]).map(
    (one) => one.Value === encoded && one.Key,
  );
  assert.deepEqual(found, names);
}

test("a large listing is streamed at one revision, and stalled clients block no other", async (t) => {
  const { etcd, ok, open, send } = await startWithValues(t);
  // There are more clients than page slots.
  const stalled = await Promise.all(Array.from({ length: 17 }, () => open("big/?recurse")));
  const pretty = await ok("GET kv/big/?recurse&pretty");
  assert.ok(pretty.text === `${JSON.stringify(pretty.json, null, 4)}\n`);
  assert.deepEqual([pretty.headers["transfer-encoding"], pretty.index], ["chunked", 21]);
  assert.deepEqual((await ok("GET kv/big/?keys")).json, NAMES);
  for (const response of stalled) response.destroy();
  const started = await open("big/?recurse");
  await etcd.delete("consul/big/29");
  for (const name of ["28", "99"]) await etcd.put(`consul/big/${name}`, "new");
  assertEntries(await json(started));
  const { status, text } = await send("PUT txn", {
    body: [{ KV: { Verb: "get-tree", Key: "big/" } }],
  });
  assert.match(`${status} ${text}`, /^413 .*\?recurse/);
});

test("a listing of exactly 16 MiB is sent whole", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  const lease = await etcd.lease(600);
  for (const key of NAMES.slice(0, 16).map((name) => `consul/${name}`))
    await etcd.put(key, VALUE.slice(KV_ENTRY_OVERHEAD_BYTES + key.length), { lease });
  const { headers, text } = await ok("GET kv/?recurse");
  assert.equal(headers["content-length"], String(text.length));
});

test("listings below 16 MiB are streamed if they would exceed the limit on unsent output", async (t) => {
  const { etcd, open } = await startWithValues(t);
  // Each response has 13.3 MiB, and none is read until all have started.
  const responses = await Promise.all(Array.from({ length: 11 }, () => open("big/1?recurse")));
  const whole = responses.filter(({ headers }) => "content-length" in headers);
  const streams = responses.filter((response) => !whole.includes(response));
  for (const response of streams) assertEntries(await json(response), NAMES.slice(0, 10));
  await etcd.maintenance.compact((await etcd.put("other", "")).revision);
  for (const response of whole) assertEntries(await json(response), NAMES.slice(0, 10));
  assert.ok(whole.length >= 9);
  const later = await open("big/1?recurse");
  later.destroy();
  assert.ok("content-length" in later.headers);
});

test("a compaction makes a stream fail, also over HTTP/1.0 and through the agent", {
  skip: skipWithout("curl"),
}, async (t) => {
  const { consulUrl, etcd, port } = await startWithValues(t);
  const proxy = await listenConsulProxy({
    address: { host: "127.0.0.1", port: 0 },
    servers: [new URL(consulUrl)],
    node: { name: "host", address: "127.0.0.1" },
    ca: undefined,
    reload: async () => null,
    leave() {},
    log() {},
  });
  t.after(() => proxy.close());
  // The listing must not fit in the buffers of two connections.
  for (const name of NAMES) await etcd.put(`consul/more/${name}`, VALUE);
  const [PARTIAL_FILE, RECEIVE_ERROR] = [18, 56];
  for (const target of [port, proxy.port]) {
    for (const [version, code] of [
      ["--http1.1", PARTIAL_FILE],
      ["--http1.0", RECEIVE_ERROR],
    ] as const) {
      const curl = spawn("curl", [
        "-s",
        "--noproxy",
        "*",
        version,
        `http://127.0.0.1:${target}/v1/kv/?recurse`,
      ]);
      const closed = once(curl, "close");
      await once(curl.stdout, "readable");
      await etcd.maintenance.compact((await etcd.put("other", "")).revision);
      await curl.stdout.toArray();
      assert.equal((await closed)[0], code);
    }
  }
});

test("a stream has only readable keys, is audited, and fails if its permission is revoked", async (t) => {
  const log = temporaryFile(t, "audit.log", "");
  const policy = temporaryFile(t, "policy.yml", "rules: [{level: metadata}]");
  const member = await startWithValues(t, [
    `--audit-log-path=${log}`,
    `--audit-policy-file=${policy}`,
  ]);
  const root = await rootOf(t, member);
  await root.auth.grantPermission("alice", "read", { from: "consul/big/11", to: "consul/big/19" });
  await root.auth.grantPermission("alice", "read", { prefix: "consul/big/2" });
  const readable = NAMES.filter((name) => !/1[09]/.test(name));
  assertEntries((await member.ok(`GET kv/?recurse&${alice}`)).json, readable);
  const revoked = await member.open(`?recurse&${alice}`);
  await root.auth.revokePermission("alice", { prefix: "consul/big/2" });
  await assert.rejects(revoked.toArray(), { code: "ECONNRESET" });
  await member.server.stop();
  const pages = readFileSync(log, "utf8").match(/"user":"alice".*"api":"consul".*"bytes":\d{7}/g);
  assert.ok(pages!.length >= readable.length);
});

test("a rate limit slows a stream instead of failing it", async (t) => {
  const file = temporaryFile(t, "limits.yml", "mode: enforce");
  const { open, output, url } = await startWithValues(t, [`--limits-file=${file}`]);
  const streams = await Promise.all([1, 2, 3].map(() => open("big/?recurse")));
  writeFileSync(
    file,
    "{mode: enforce, callers: [{address: 127.0.0.1, read-bytes-per-second: 512KiB}]}",
  );
  await until(() => output.join("").includes("reloaded the limits"));
  const bodies = Promise.all(streams.map((stream) => json(stream)));
  await until(async () => (await usageAt(url)).exceeded > 0);
  writeFileSync(file, "mode: enforce");
  for (const body of await bodies) assertEntries(body);
});

test("a rate limit does not reject a listing that it admitted before the listing became a stream", async (t) => {
  const file = temporaryFile(t, "limits.yml", "mode: enforce");
  const { open, output, url } = await startWithValues(t, [`--limits-file=${file}`]);
  // These leave no memory for another whole response.
  const stalled = await Promise.all(Array.from({ length: 9 }, () => open("big/1?recurse")));
  writeFileSync(
    file,
    "{mode: enforce, callers: [{address: 127.0.0.1, read-bytes-per-second: 64KiB}]}",
  );
  await until(() => output.join("").includes("reloaded the limits"));
  const opening = open("big/1?recurse");
  await until(async () => (await usageAt(url)).exceeded > 0);
  writeFileSync(file, "mode: enforce");
  const response = await opening;
  for (const other of stalled) other.destroy();
  assert.equal(response.statusCode, 200);
  assert.ok(!("content-length" in response.headers));
  assertEntries(await json(response), NAMES.slice(0, 10));
});

test("folders count toward the rate limits, also in a blocking query", async (t) => {
  const file = temporaryFile(t, "limits.yml", "mode: enforce");
  const { etcd, ok, url } = await startWithConsul(t, [`--limits-file=${file}`]);
  await etcd.put(`consul/${"k".repeat(100_000)}/a`, "");
  for (const query of ["", "&index=1"]) await ok(`GET kv/?keys&separator=/${query}`);
  assert.equal(Math.round((await usageAt(url)).sentBytes / 100_000), 2);
});

test("a folder appears once if it has a live, readable key, and the index covers its keys", async (t) => {
  const member = await startWithConsul(t);
  const { etcd, ok } = member;
  for (const name of ["a", "a/", "a/1", "a/2", "a/3", "a0", "b/1", "c/1", "c/2", "é→1", "é→2"])
    await etcd.put(`consul/é/${name}`, "");
  const list = (query: string) => ok(encodeURI(`GET kv/é/?keys&${query}`).replace("%20", " "));
  const before = await list("separator=→");
  assert.deepEqual(before.json.slice(-2), ["é/c/2", "é/é→"]);
  for (const name of ["b/1", "c/2"]) await etcd.delete(`consul/é/${name}`);
  const after = await list("separator=/");
  assert.deepEqual(after.json, ["é/a", "é/a/", "é/a0", "é/c/", "é/é→1", "é/é→2"]);
  assert.equal(after.index, before.index + 2);
  const root = await rootOf(t, member);
  for (const name of ["a/1", "a/3", "b/", "c/2"])
    await root.auth.grantPermission("alice", "read", { prefix: `consul/é/${name}` });
  assert.deepEqual((await list(`separator=/&${alice}`)).json, ["é/a/"]);
});

test("keys and folders are streamed, and a large folder counts as one name", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  const names = Array.from(
    { length: 170 },
    (_, id) => `top/${100 + id}${"k".repeat(100_000)}${id % 5 ? "" : "/"}`,
  );
  for (const name of names)
    for (const leaf of name.endsWith("/") ? ["a", "b"] : [""])
      await etcd.put(`consul/${name}${leaf}`, "");
  const { headers, text } = await ok("GET kv/top/?keys&separator=/");
  assert.equal(headers["transfer-encoding"], "chunked");
  assert.ok(text === JSON.stringify(names));
  const top = await ok("GET kv/?keys&separator=/");
  assert.deepEqual([top.json, top.headers["content-length"]], [["top/"], "8"]);
});
