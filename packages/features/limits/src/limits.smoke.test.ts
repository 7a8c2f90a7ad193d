import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { Etcd } from "@kvorum/library";
import { etcdserverpb } from "@kvorum/proto";
import { enableAuth, runKvorum, startTestMember } from "@kvorum/testkit/features";
import { startLimitedMember } from "./testing/limited-member.ts";

const bytes = (text: string) => Buffer.from(text);
const put = (key: string, value = "") => ({ requestPut: { key: bytes(key), value: bytes(value) } });
const enforce = (prefixes: string) => `mode: enforce\nprefixes: [${prefixes}]\n`;
const TIMEOUTS = ["--dial-timeout=60s", "--command-timeout=60s"];

test("a writer without end stops exactly at its quota, and other prefixes keep working", async (t) => {
  const { etcd, report } = await startLimitedMember(t, enforce("{prefix: a/, max-bytes: 1MB}"), [
    "--quota-backend-bytes=8000000",
  ]);
  const value = "x".repeat(99_990);
  const results = await Promise.allSettled(
    Array.from({ length: 200 }, (_, i) => etcd.put(`a/${String(i).padStart(8, "0")}`, value)),
  );
  const rejected = results.filter((result) => result.status === "rejected");
  assert.equal(rejected.length, 190);
  assert.match(
    rejected[0]!.reason.message,
    /prefix quota exceeded: max-bytes for prefix "a\/" is 1000000/,
  );
  assert.deepEqual((await etcd.raw.maintenance.alarm({})).alarms, []);
  await etcd.put("b/1", value);
  await etcd.put("a/00000000", "y".repeat(99_990));
  await etcd.delete("a/00000001");
  await etcd.put("a/again", value);
  const { keys, bytes } = (await report()).prefixes[0]!;
  assert.deepEqual({ keys, bytes }, { keys: 10, bytes: 999_997 });
});

test("nested prefixes all apply, and a transaction is charged for its costlier branch", async (t) => {
  const file = enforce("{prefix: a/, max-keys: 3}, {prefix: a/b/, max-value-bytes: 2}");
  const { raw } = await startLimitedMember(t, file);
  await assert.rejects(raw.invoke("KV/Txn", { success: [put("a/b/1", "abc")] }), /max-value-bytes/);
  const four = [put("a/1"), put("a/2"), { requestTxn: { failure: [put("a/3"), put("a/b/4")] } }];
  await assert.rejects(raw.invoke("KV/Txn", { failure: four }), /status 8 .*max-keys/);
  await raw.invoke("KV/Txn", {
    success: [put("a/1"), put("a/2")],
    failure: [put("a/3"), put("a/4")],
  });
});

test("quotas apply through every API", async (t) => {
  const file = enforce("{prefix: /q/, max-keys: 2}, {prefix: consul/, max-keys: 0}");
  const { http, consulUrl, report } = await startLimitedMember(t, file);
  assert.match(await http("PUT", "/api/v1/keys//q/v3", "1"), /^201/);
  assert.match(await http("PUT", "/v2/keys/q/v2?value=1"), /^201/);
  const name = btoa("/q/x");
  for (const [status, method, path, body] of [
    [429, "POST", "/v3/kv/put", `{"key":"${name}"}`],
    [429, "POST", "/v3/lock/lock", `{"name":"${name}"}`],
    [429, "POST", "/v3/election/campaign", `{"name":"${name}"}`],
    [429, "PUT", "/v2/keys/q/x", new URLSearchParams({ value: "1" })],
    [429, "PUT", "/v2/keys/q/x?dir=true"],
    [429, "POST", "/v2/keys/q?value=1"],
    [507, "PUT", "/api/v1/keys//q/x", "1"],
    [507, "POST", "/api/v1/locks//q/x"],
    [507, "PUT", `${consulUrl}/v1/kv/x`, "1"],
  ] as const) {
    assert.match(
      await http(method, path, body),
      RegExp(`^${status} .*quota exceeded: max-keys`),
      path,
    );
  }
  assert.match(await http("PUT", "/v2/keys/q/v2?value=2"), /^200/);
  assert.match(await http("DELETE", "/v2/keys/q?recursive=true"), /^200/);
  await until(async () => (await report()).prefixes[0]!.keys === 1);
});

test("a quota error does not reveal a key to a user who may not write it", async (t) => {
  const file = enforce("{prefix: alice/, max-keys: 0}, {prefix: bob/, max-keys: 0}");
  const { etcd, url, raw } = await startLimitedMember(t, file);
  await enableAuth(etcd);
  using alice = new Etcd({ endpoints: url, user: "alice", password: "secret" });
  await assert.rejects(alice.put("alice/a", ""), /quota exceeded/);
  await assert.rejects(alice.put("bob/a", ""), /permission denied/);
  await assert.rejects(raw.invoke("KV/Put", { key: bytes("bob/a") }), /user name is empty/);
});

test("rates apply through every API, and essential requests pass", async (t) => {
  const file =
    'mode: enforce\ncallers: [{user: "*", writes-per-second: 0.001, reads-per-second: 0.001}]';
  const { http, consulUrl, raw, etcd, rewrite, report } = await startLimitedMember(t, "mode: warn");
  for (const key of ["a", "b", "c", "consul/a"]) await etcd.put(key, "");
  await http("PUT", "/v2/keys/held?value=me&ttl=600");
  const session = /"ID": ?"(.*?)"/.exec(await http("PUT", `${consulUrl}/v1/session/create`))![1];
  assert.match(await http("PUT", `${consulUrl}/v1/kv/held?acquire=${session}`), /^200 true/);
  await http("PUT", `${consulUrl}/v1/kv/too?acquire=${session}`);
  // Each response is also the request that releases it.
  const held = (await http("POST", "/v3/lock/lock", '{"name":"bA=="}')).slice(4);
  const elected = (await http("POST", "/v3/election/campaign", '{"name":"ZQ=="}')).slice(4);
  const { lease } = JSON.parse((await http("POST", "/api/v1/locks/plain?ttl=600")).slice(4));
  rewrite(file);
  await until(async () => (await report()).mode === "enforce");
  const { ID } = await raw.invoke<etcdserverpb.LeaseGrantResponse>("Lease/LeaseGrant", {
    TTL: 600,
  });
  await raw.invoke("KV/Range", { key: bytes("a") });
  const limited = [
    ["writes", "POST", "/v3/kv/put", '{"key":"YQ=="}'],
    ["writes", "POST", "/v3/lock/lock", '{"name":"YQ=="}'],
    ["writes", "PUT", "/v2/keys/a?value=1"],
    ["writes", "GET", "/new"],
    ["writes", "PUT", "/api/v1/keys/a", "1"],
    ["writes", "PUT", `${consulUrl}/v1/kv/a`, "1"],
    ["writes", "POST", "/v3/kv/deleterange", '{"key":"eg=="}'],
    ["reads", "GET", "/v2/keys/a"],
    ["reads", "GET", "/api/v1/keys/a"],
    ["reads", "GET", `${consulUrl}/v1/catalog/services`],
  ] as const;
  await Promise.all([
    assert.rejects(
      raw.invoke("KV/Put", { key: bytes("a") }),
      /status 8 etcdserver: too many requests$/,
    ),
    ...limited.map(async ([kind, method, path, body]) => {
      const pattern = RegExp(`^429 .*too many requests.*${kind}-per-second for address`, "s");
      assert.match(await http(method, path, body), pattern, path);
    }),
  ]);
  const key = bytes("a");
  await raw.invoke("KV/DeleteRange", { key });
  await raw.invoke("KV/Txn", {
    success: [{ requestDeleteRange: { key: bytes("b") } }],
    failure: [{ requestRange: { key } }],
  });
  await raw.invoke("KV/Range", { key: bytes("health") });
  await raw.invoke("KV/Compact", { revision: 1 });
  await raw.invoke("Auth/UserAdd", { name: "a", password: "b" });
  for (const [method, path, body] of [
    ["POST", "/v3/lease/keepalive", `{"ID":"${ID}"}`],
    ["POST", `/api/v1/leases/${ID.toString(16)}/renew`],
    ["DELETE", `/api/v1/leases/${ID.toString(16)}`],
    ["DELETE", `${consulUrl}/v1/kv/a`],
    ["PUT", `${consulUrl}/v1/kv/held?release=${session}`],
    ["PUT", `${consulUrl}/v1/txn`, `[{"KV":{"Verb":"unlock","Key":"too","Session":"${session}"}}]`],
    ["PUT", `${consulUrl}/v1/session/destroy/${session}`],
    ["DELETE", "/api/v1/keys/c"],
    ["DELETE", `/api/v1/locks/plain?lease=${lease}`],
    ["POST", "/v3/lock/unlock", held],
    ["POST", "/v3/election/resign", elected],
    ["PUT", "/v2/keys/held?refresh=true&ttl=600"],
    ["PUT", "/v2/keys/held?value=me&prevValue=me&ttl=600"],
    ["DELETE", "/v2/keys/held?prevValue=me"],
    ["GET", "/health"],
    ["GET", "/api/v1/cluster"],
  ] as const) {
    assert.match(await http(method, path, body), /^20[04] /, path);
  }
});

test("a user who is over a rate can delete a locked Consul key", async (t) => {
  const file = "mode: enforce\ncallers: [{user: alice, writes-per-second: 0.001}]";
  const { etcd, url, consulUrl, http } = await startLimitedMember(t, file);
  const session = /"ID": ?"(.*?)"/.exec(await http("PUT", `${consulUrl}/v1/session/create`))![1];
  assert.match(await http("PUT", `${consulUrl}/v1/kv/held?acquire=${session}`), /^200 true/);
  await enableAuth(etcd);
  using root = new Etcd({ endpoints: url, user: "root", password: "pw" });
  await root.auth.grantPermission("alice", "read and write", { prefix: "consul/" });
  const headers = { authorization: `Basic ${btoa("alice:secret")}` };
  const send = async (method: string, key: string) =>
    (await fetch(`${consulUrl}/v1/kv/${key}`, { method, headers })).status;
  assert.deepEqual(
    [await send("PUT", "a"), await send("PUT", "b"), await send("DELETE", "held")],
    [200, 429, 200],
  );
});

test("a request over the rate waits and then succeeds, and each user has a separate budget", async (t) => {
  const file = "mode: enforce\ncallers: [{user: alice, writes-per-second: 50}]";
  const { etcd, url, http } = await startLimitedMember(t, file);
  await enableAuth(etcd);
  using alice = new Etcd({ endpoints: url, user: "alice", password: "secret" });
  using root = new Etcd({ endpoints: url, user: "root", password: "pw" });
  await Promise.all(Array.from({ length: 500 }, (_, i) => root.put(`root/${i}`, "")));
  await alice.raw.kv.txn({ success: Array.from({ length: 60 }, (_, i) => put(`alice/${i}`)) });
  await Promise.all(Array.from({ length: 20 }, (_, i) => alice.put(`alice/late/${i}`, `${i}`)));
  assert.equal(await root.get("alice/late/19"), "19");
  assert.match(
    await http("GET", "/metrics"),
    /^kvorum_limit_delayed_total\{limit="writes-per-second"\} [1-9]/m,
  );
});

test("a large response delays the caller's next reads", async (t) => {
  const file = 'mode: enforce\ncallers: [{user: "*", read-bytes-per-second: 1000}]';
  const { etcd, http } = await startLimitedMember(t, file);
  await etcd.put("large", "x".repeat(1_000_000));
  assert.equal((await etcd.get("large"))?.length, 1_000_000);
  assert.match(await http("GET", "/api/v1/keys/small"), /^429 .*read-bytes-per-second/);
  await etcd.put("small", "");
});

test("a watch over the limit is canceled alone, and closed watches are released", async (t) => {
  const file = 'mode: enforce\ncallers: [{user: "*", max-watches: 2, reads-per-second: 2}]';
  const { etcd, raw, http, report } = await startLimitedMember(t, file);
  const responses: etcdserverpb.WatchResponse[] = [];
  const stream = raw.stream("/etcdserverpb.Watch/Watch", {
    onMessage: (message) => responses.push(etcdserverpb.decodeWatchResponse(message)),
    onEnd() {},
  });
  const create = { createRequest: { key: bytes("a") } };
  for (const request of [create, create, create, { cancelRequest: { watchId: 0n } }, create]) {
    stream.send(etcdserverpb.encodeWatchRequest(request));
  }
  await until(() => responses.length === 5);
  assert.deepEqual(
    responses.map(({ watchId }) => watchId),
    [0n, 1n, -1n, 0n, 2n],
  );
  assert.match(responses[2]!.cancelReason, /ResourceExhausted.*max-watches for address/);
  assert.match(await http("GET", "/v2/keys/a?wait=true"), /^429 .*max-watches/);
  await etcd.put("a", "");
  await until(() => responses.length === 7);
  stream.cancel();
  const watches = async (count: number) => (await report()).callers[0]!.watches === count;
  await until(() => watches(0));
  const v2Watch = http("GET", "/v2/keys/a?wait=true");
  await until(() => watches(1));
  await http("PUT", "/v2/keys/a?value=1");
  await v2Watch;
  await until(() => watches(0));
});

test("a waiting lock is reported, but max-watches does not reject it", async (t) => {
  const file = 'mode: enforce\ncallers: [{user: "*", max-watches: 0}]';
  const { etcd, http, report } = await startLimitedMember(t, file);
  for (const path of ["/v3/lock/lock", "/v3/election/campaign"]) {
    const lease = await etcd.lease(600);
    assert.match(await http("POST", path, `{"name":"YQ==","lease":"${lease.id}"}`), /^200/);
    const waiting = http("POST", path, '{"name":"YQ=="}');
    await until(async () => (await report()).callers[0]!.watches === 1);
    await lease.release();
    assert.match(await waiting, /^200/);
    await etcd.deleteAll({});
  }
});

test("a command outlasts rejections, and top and doctor show what the limits do", async (t) => {
  const { etcd, url, rewrite, report, http, api } = await startLimitedMember(t, "mode: warn");
  await etcd.put("a", "1");
  await etcd.delete("a");
  rewrite('mode: enforce\ncallers: [{user: "*", writes-per-second: 0.001}, {user: 192.0.2.1}]');
  await until(async () => (await report()).mode === "enforce");
  await etcd.put("b", "");
  const via = [`--endpoints=${url}`, ...TIMEOUTS];
  const undelete = runKvorum([
    "backup",
    "undelete",
    "--prefix=a",
    "--revision=2",
    "--apply",
    ...via,
  ]);
  await until(async () => (await report()).callers[0]!.exceeded > 0);
  const { stdout } = await runKvorum(["top", ...via]);
  assert.match(stdout, /line 2: the user "192.0.2.1" is an address/);
  assert.match(stdout, /^127.0.0.1 .* \d\.\d \(writes-per-second\)/m);
  rewrite(enforce("{prefix: a, max-keys: 1}"));
  assert.equal((await undelete).exit, 0);
  assert.equal(await etcd.get("a"), "1");
  rewrite("mode: on");
  await until(async () => /^kvorum_limits_file_invalid 1/m.test(await http("GET", "/metrics")));
  const { text } = await api.send("GET /doctor?window=1s");
  assert.match(text, /limits file of default is invalid.*prefix quota is full/s);
});

test("warn mode only counts, and an invalid file keeps the limits", async (t) => {
  const rules =
    'prefixes: [{prefix: a, max-keys: 1}]\ncallers: [{user: "*", writes-per-second: 0.001}]';
  const { etcd, http, output, report, rewrite } = await startLimitedMember(t, rules);
  for (const key of ["a1", "a2"]) await etcd.put(key, "");
  assert.equal((await report()).callers[0]!.exceeded, 2);
  assert.match(await http("GET", "/metrics"), /^kvorum_prefix_quota_used_ratio\{prefix="a"\} 2$/m);
  assert.match(output.join(""), /a request exceeded a limit.*writes-per-second/);

  rewrite(enforce("{prefix: a, max-keys: 2}"));
  await until(async () => (await report()).mode === "enforce");
  rewrite("mode: enforce\nprefixes:\n  - {prefix: a, max-key: 5}\n");
  await until(() => /keeping the previous limits.*line 3: unknown field/.test(output.join("")));
  assert.match(await http("GET", "/metrics"), /^kvorum_limits_file_invalid 1$/m);
  await assert.rejects(etcd.put("a3", ""), /max-keys for prefix "a" is 2/);
  await assert.rejects(startLimitedMember(t, "mode: on"), /--limits-file .*line 1: "mode"/);
});

test("kvorum top shows each caller's requests, watches and leases", async (t) => {
  const { etcd, url } = await startTestMember(t, { flags: ["--usage-tracking"] });
  await enableAuth(etcd);
  using alice = new Etcd({ endpoints: url, user: "alice", password: "secret" });
  const { ID } = await alice.raw.lease.grant({ TTL: 600 });
  await alice.put("alice/a", "x".repeat(5000));
  const top = ["top", `--endpoints=${url}`, ...TIMEOUTS];
  const usage = async () => {
    const { stdout } = await runKvorum([...top, "--user=root:pw", "-w", "json"]);
    return JSON.parse(stdout).callers.find(({ name }: { name: string }) => name === "alice");
  };
  const { requests, leases, receivedBytes } = await usage();
  assert.deepEqual([requests, leases, Math.floor(receivedBytes / 1000)], [2, 1, 5]);
  await alice.raw.lease.revoke({ ID });
  await until(async () => (await usage()).leases === 0);
  assert.match((await runKvorum([...top, "--user=alice:secret"])).stderr, /permission denied/);

  const terminal = new ScriptedTerminal();
  terminal.isOutputInteractive = true;
  const live = runKvorum([...top, "--user=root:pw", "--interval=100ms"], { terminal });
  await until(() => terminal.stdout.split("CALLER").length > 2);
  terminal.interrupt();
  assert.match((await live).stdout, /^alice +\d+\.\d /m);
});

test("kvorum top says how to turn tracking on", async (t) => {
  const { url } = await startTestMember(t);
  const { exit, stderr } = await runKvorum(["top", `--endpoints=${url}`, ...TIMEOUTS]);
  assert.deepEqual([exit, /--usage-tracking/.test(stderr)], [1, true]);
});

test("doctor names the caller with most of the watches", async (t) => {
  const { url, raw, api } = await startLimitedMember(t, "mode: warn");
  let created = 0;
  const stream = raw.stream("/etcdserverpb.Watch/Watch", {
    onMessage: () => created++,
    onEnd() {},
  });
  const create = etcdserverpb.encodeWatchRequest({ createRequest: { key: bytes("a") } });
  for (let i = 0; i < 10_000; i++) stream.send(create);
  await until(() => created === 10_000);
  const [command, route] = await Promise.all([
    runKvorum(["doctor", `--endpoints=${url}`, "--window=1s", ...TIMEOUTS]),
    api.send("GET /doctor?window=1s"),
  ]);
  for (const text of [command.stdout, route.text])
    assert.match(text, /127\.0\.0\.1.{1,2} dominates/);
});
