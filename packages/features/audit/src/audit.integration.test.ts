import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { renameSync, statSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Etcd, type KeyRange } from "@kvorum/library";
import { decide, enableAuth, startTestMember } from "@kvorum/testkit/features";
import { HMAC_KEY, startAuditedMember, summaries } from "./testing/audited-member.ts";

const basic = (pair: string) => ({
  authorization: `Basic ${Buffer.from(pair).toString("base64")}`,
});
const FORM = { "content-type": "application/x-www-form-urlencoded" };

async function send(method: string, url: string, body?: unknown, headers = {}): Promise<string> {
  const text = typeof body === "object" ? JSON.stringify(body) : (body as string | undefined);
  return await (await fetch(url, { method, body: text ?? null, headers })).text();
}

function client(t: TestContext, url: string, user: string, password: string): Etcd {
  const etcd = new Etcd({ endpoints: url, user, password });
  t.after(() => etcd.close());
  return etcd;
}

async function firstChange(etcd: Etcd, range: KeyRange | string): Promise<void> {
  for await (const _change of etcd.watch(range, { from: 1 })) return;
}

test("a record says who did what, from where and with which result", async (t) => {
  const { etcd, url, text, records, logPath } = await startAuditedMember(t);
  await enableAuth(etcd);
  const alice = client(t, url, "alice", "secret");
  await alice.put("alice/a", "1");
  await records();
  await alice.raw.kv.deleteRange({ key: "alice/", rangeEnd: "alice0" });
  await records();

  const { ts, seq, remote, agent, index, duration_ms, ...rest } = JSON.parse(
    text().split("\n").at(-3)!,
  );
  assert.deepEqual(rest, {
    member: "default",
    user: "alice",
    auth: "token",
    api: "grpc",
    method: "DeleteRange",
    verb: "write",
    key: "alice/",
    range_end: "alice0",
    count: 1,
    code: "OK",
    revision: 3,
    bytes: 16,
  });
  assert.equal(new Date(ts).toISOString(), ts);
  assert.equal(seq, text().split("\n").length - 2);
  assert.match(remote, /^127\.0\.0\.1:\d+$/);
  assert.ok(agent.length > 0 && index > 10 && duration_ms >= 0);
  assert.equal(statSync(logPath).mode & 0o777, 0o600);
});

test("every API is logged with its user, and reads only if they are denied", async (t) => {
  const { etcd, url, records } = await startAuditedMember(t);
  await enableAuth(etcd);
  assert.deepEqual(summaries(await records(), "method", "target", "key"), [
    "UserAdd root",
    "RoleAdd root",
    "UserGrantRole root",
    "UserAdd alice",
    "RoleAdd alice",
    "RoleGrantPermission alice alice/",
    "UserGrantRole alice",
    "AuthEnable",
  ]);
  const login = { name: "alice", password: "secret" };
  const { token } = JSON.parse(await send("POST", `${url}/v3/auth/authenticate`, login));
  await send("POST", `${url}/v3/auth/authenticate`, { name: "alice", password: "wrong" });
  await send("POST", `${url}/v3/kv/put`, { key: btoa("alice/g") }, { authorization: token });
  await send("POST", `${url}/v3/kv/range`, { key: btoa("alice/g") }, { authorization: token });
  await send("POST", `${url}/v3/kv/range`, { key: btoa("other") }, { authorization: token });
  await send("PUT", `${url}/api/v1/keys/alice/p`, "1", basic("alice:secret"));
  await send("GET", `${url}/api/v1/keys/other`, undefined, basic("alice:secret"));
  await send("GET", `${url}/api/v1/keys/a`, undefined, basic("alice:wrong"));
  await send("GET", `${url}/api/v1/audit`, undefined, { authorization: `Bearer ${token}` });
  await send("PUT", `${url}/v2/keys/dir/k?value=1`, undefined, basic("root:pw"));
  await send("GET", `${url}/v2/keys/dir/k`, undefined, basic("root:pw"));
  await send("DELETE", `${url}/v2/keys/dir?recursive=true`, undefined, basic("root:pw"));
  await send("GET", `${url}/v2/keys/dir`, undefined, basic("root:wrong"));
  await send("PUT", `${url}/v2/auth/users/bob`, { user: "bob", password: "p" }, basic("root:pw"));
  const fields = [
    "api",
    "user",
    "auth",
    "claimed_user",
    "method",
    "target",
    "key",
    "code",
    "denied",
  ];
  assert.deepEqual(summaries(await records(), ...fields), [
    "gateway alice basic Authenticate OK",
    "gateway none alice Authenticate InvalidArgument true",
    "gateway alice token Put alice/g OK",
    "gateway alice token Range other PermissionDenied true",
    "plain-api alice basic Put alice/p OK",
    "plain-api alice basic Range other PermissionDenied true",
    "plain-api none alice GET /api/v1/keys/a Unauthenticated true",
    "plain-api alice token GET /api/v1/audit PermissionDenied true",
    "v2 root basic PUT /v2/keys /dir/k OK",
    "v2 root basic DELETE /v2/keys /dir OK",
    "v2 none root GET /v2/keys /dir PermissionDenied true",
    "v2 root basic PUT /v2/auth/users bob OK",
  ]);
});

test("a transaction lists the branch that ran, or both if it failed", async (t) => {
  const { etcd, records } = await startAuditedMember(t);
  await etcd.put("a", "1");
  await records();
  const put = (key: string, lease = 0n) => ({ requestPut: { key, lease } });
  const nested = { success: [{ requestDeleteRange: { key: "a" } }], failure: [put("unused")] };
  await etcd.raw.kv.txn({
    compare: [{ key: "a", version: 7 }],
    success: [put("skipped")],
    failure: [put("b"), { requestTxn: nested }, { requestRange: { key: "none" } }],
  });
  await etcd.raw.kv.txn({ success: [{ requestRange: { key: "b" } }] });
  await assert.rejects(etcd.raw.kv.txn({ success: [put("c", 255n)], failure: [put("d")] }));
  const [ran, failed, ...others] = await records();
  assert.deepEqual(others, []);
  assert.equal(ran!["succeeded"], false);
  assert.deepEqual(ran!["ops"], [
    { op: "put", key: "b" },
    { op: "txn", succeeded: true, ops: [{ op: "delete", key: "a", count: 1 }] },
    { op: "range", key: "none", count: 0 },
  ]);
  assert.deepEqual(
    [failed!["ops"], failed!["failure_ops"], failed!["error"]],
    [
      [{ op: "put", key: "c", lease: "ff" }],
      [{ op: "put", key: "d" }],
      "etcdserver: requested lease not found",
    ],
  );
});

test("a write whose response is sent in parts is logged with its branch and its deleted keys", async (t) => {
  const { etcd, records } = await startAuditedMember(t);
  for (let i = 0; i < 6; i++) await etcd.put(`k${i}`, "v".repeat(1 << 20));
  await records();
  const range = { key: "k", rangeEnd: "l" };
  const { responses } = await etcd.raw.kv.txn({
    success: [{ requestDeleteRange: { ...range, prevKv: true } }, { requestRange: range }],
  });
  assert.equal(responses[0]!.responseDeleteRange!.prevKvs.length, 6);
  const [record] = await records();
  const counts = (record!["ops"] as { count?: number }[]).map(({ count }) => count);
  assert.deepEqual([record!["succeeded"], counts], [true, [6, undefined]]);
});

test("each watch is logged when it is created or denied", async (t) => {
  const { etcd, url, records } = await startAuditedMember(t);
  await enableAuth(etcd);
  const alice = client(t, url, "alice", "secret");
  await alice.put("alice/a", "1");
  await records();
  await firstChange(alice, { prefix: "alice/" });
  await assert.rejects(firstChange(alice, "other"), /permission denied/);
  const stop = new AbortController();
  t.after(() => stop.abort());
  await fetch(`${url}/v2/keys/w?wait=true`, { headers: basic("root:pw"), signal: stop.signal });
  assert.deepEqual(summaries(await records(), "user", "verb", "key", "range_end", "code"), [
    "alice watch alice/ alice0 OK",
    "alice watch other PermissionDenied",
    "root watch /w OK",
  ]);
});

test("expiries and automatic compactions are logged as system", async (t) => {
  const flags = ["--heartbeat-interval=10", "--election-timeout=100"];
  const { etcd, url, text, records } = await startAuditedMember(t, {
    flags: [...flags, "--auto-compaction-retention=500ms"],
  });
  await etcd.put("a", "1");
  await etcd.raw.lease.grant({ ID: 0xabn, TTL: 1 });
  await etcd.raw.lease.grant({ ID: 0xcdn, TTL: 600 });
  await etcd.raw.lease.revoke({ ID: 0xcdn });
  await send("PUT", `${url}/v2/keys/k?ttl=1`);
  await until(() => ["LeaseExpire", "V2Expire", "Compact"].every((name) => text().includes(name)));
  const lines = summaries(await records(), "user", "auth", "method", "lease");
  assert.deepEqual([...new Set(lines)].sort(), [
    "none LeaseGrant ab",
    "none LeaseGrant cd",
    "none LeaseRevoke cd",
    "none PUT /v2/keys",
    "none Put",
    "system internal Compact",
    "system internal LeaseExpire ab",
    "system internal V2Expire",
  ]);
});

test("no value, password or token is logged, at any level and through any API", async (t) => {
  const policy = "rules: [{level: digest}]";
  const { etcd, url, text, records } = await startAuditedMember(t, {
    policy,
    flags: ["--audit-applied"],
  });
  const secret = "SECRETSECRET";
  const ignore = () => {};
  await etcd.put("k", secret);
  await etcd.raw.kv.put({ key: "k", value: secret, prevKv: true });
  await etcd.raw.kv.put({ key: "k", value: secret, ignoreValue: true }).catch(ignore);
  await etcd.get("k");
  await firstChange(etcd, "k");
  await etcd.raw.kv.txn({
    compare: [{ key: "k", target: 3, value: secret }],
    success: [{ requestPut: { key: "k", value: secret } }, { requestRange: { key: "k" } }],
  });
  await etcd.raw.kv.deleteRange({ key: "k", prevKv: true });
  await send("POST", `${url}/v3/kv/put`, { key: btoa("k"), value: btoa(secret) });
  await send("POST", `${url}/v3/kv/put`, `{"key": "${secret}!`);
  const campaign = { name: btoa("e"), value: btoa(secret) };
  const { leader } = JSON.parse(await send("POST", `${url}/v3/election/campaign`, campaign));
  await send("POST", `${url}/v3/election/proclaim`, { leader, value: btoa(secret) });
  await send("POST", `${url}/v3/cluster/member/add`, { peerURLs: [`ftp://u:${secret}@h:1`] });
  await send("PUT", `${url}/api/v1/keys/k`, secret);
  await send("PUT", `${url}/v2/keys/k?value=${secret}`);
  await send("PUT", `${url}/v2/keys/k`, `value=${secret}&prevValue=${secret}x`, FORM);
  await send("DELETE", `${url}/v2/keys/k?prevValue=${secret}x`);
  await send("PUT", `${url}/v2/keys/k?ttl=${secret}&value=%zz${secret}`);
  await send("PUT", `${url}/v2/auth/users/u`, { user: "u", password: secret });
  await etcd.auth.addUser("bob", secret);
  await etcd.raw.auth.userChangePassword({ name: "bob", password: secret });
  await etcd.raw.auth.userAdd({ name: "eve", hashedPassword: btoa(secret) }).catch(ignore);
  await enableAuth(etcd);
  const login = { name: "bob", password: secret };
  const { token } = JSON.parse(await send("POST", `${url}/v3/auth/authenticate`, login));
  await send("POST", `${url}/v3/auth/authenticate`, { name: "root", password: secret });
  const credentials = [token, secret, `Bearer ${secret}`, `Bearer ${token}`];
  const headers = credentials.map((authorization) => ({ authorization }));
  for (const header of [
    ...headers,
    basic(`bob:${secret}`),
    basic(`root:${secret}`),
    basic(secret),
  ]) {
    await send("POST", `${url}/v3/kv/put`, { key: btoa("k"), value: btoa(secret) }, header);
    await send("PUT", `${url}/api/v1/keys/k`, secret, header);
    await send("PUT", `${url}/v2/keys/k?value=${secret}`, undefined, header);
  }
  await send("PUT", `${url}/api/v1/keys/k?token=${secret}`, "", { origin: "http://other.test" });

  const all = await records();
  const encodings = [0, 1, 2].map((shift) => btoa(`${" ".repeat(shift)}${secret}`).slice(4, 12));
  for (const leak of [secret, ...encodings, Buffer.from(secret).toString("hex"), "$2", token]) {
    assert.ok(!text().includes(leak), `the log contains ${leak}`);
  }
  const digest = createHmac("sha256", HMAC_KEY).update(secret).digest("hex");
  const digested = all.filter((record) => JSON.stringify(record).includes(digest));
  assert.deepEqual([...new Set(summaries(digested, "api", "method"))].sort(), [
    "gateway Campaign",
    "gateway Proclaim",
    "gateway Put",
    "grpc Put",
    "grpc Txn",
    "plain-api Put",
    "raft PUT /v2/keys",
    "raft Put",
    "raft Txn",
    "v2 PUT /v2/keys",
  ]);
  assert.ok(all.every((record) => record["verb"] !== "auth" || !("bytes" in record)));
});

test("user text cannot forge or break a record", async (t) => {
  const { etcd, url, text, records } = await startAuditedMember(t, { existingLog: '{"ts":"torn' });
  const forged = '"}\n{"user":"root","method":"Forged"}\r\u001b[2K\u0085\u2028\u202e\\';
  await etcd.put(forged, "");
  await etcd.put(Uint8Array.of(0xff, 0x0a), "");
  await etcd.put("k".repeat(100_000), "");
  await etcd.auth.addUser(forged, "p");
  await etcd.raw.auth.userGrantRole({ user: "x", role: forged }).catch(() => {});
  await etcd.raw.auth.authenticate({ name: forged }).catch(() => {});
  await send("PUT", `${url}/v2/keys/${encodeURIComponent(forged)}`, "", {
    "user-agent": '","user":"root',
  });
  await send("DELETE", `${url}/v2/${encodeURIComponent(forged)}`);

  const all = await records();
  assert.deepEqual(summaries(all, "user"), Array(8).fill(""));
  assert.deepEqual(
    [all[0]!["key"], all[3]!["target"], all[4]!["params"], all[5]!["claimed_user"], all[6]!["key"]],
    [forged, forged, { role: forged }, forged, `/${forged}`],
  );
  assert.equal(all[7]!["method"], `DELETE /v2/${forged}`);
  assert.equal(all[1]!["key_base64"], "/wo=");
  assert.deepEqual([all[2]!["key"], all[2]!["truncated"]], ["k".repeat(4096), true]);
  assert.match(text(), /^\{"ts":"torn\n[\n -~]*$/);
});

test("the policy file is reloaded, and an invalid edit keeps the previous policy", async (t) => {
  const { etcd, url, policyPath, records, output, text } = await startAuditedMember(t, {
    policy: "rules:\n  - {prefixes: [quiet/], level: none}\n",
  });
  const exercise = async () => {
    await etcd.put("quiet/a", "1");
    await etcd.put("b", "1");
    await etcd.get("b");
    return summaries(await records(), "method", "key", "count");
  };
  assert.deepEqual(await exercise(), ["Put b"]);
  // Replace the file atomically, so that a poll never reads it while it is empty.
  const edit = (policy: string) => {
    writeFileSync(`${policyPath}.new`, policy);
    renameSync(`${policyPath}.new`, policyPath);
  };
  edit("rules:\n  - {verbs: [read], level: metadata}\n");
  await until(() => text().includes("PolicyChange"));
  assert.deepEqual(await exercise(), ["PolicyChange", "Put quiet/a", "Put b", "Range b 1"]);
  edit("rules:\n  - {verb: [read], level: none}\n");
  await until(() =>
    /keeping the previous audit policy.*rule 1: unknown field/.test(output.join("")),
  );
  assert.deepEqual(await exercise(), ["Put quiet/a", "Put b", "Range b 1"]);
  assert.match(await send("GET", `${url}/metrics`), /^kvorum_audit_policy_invalid 1$/m);
});

test("on a full disk, strict mode rejects audited requests and drop mode serves them", async (t) => {
  if (statSync("/dev/full", { throwIfNoEntry: false }) === undefined)
    return t.skip("needs /dev/full");
  const start = async (mode: string) => {
    const flags = ["--audit-log-path=/dev/full", `--audit-mode=${mode}`];
    const member = await startTestMember(t, { flags });
    await until(() => member.output.join("").includes("no space left on device"));
    return member;
  };
  const dropping = await start("drop");
  await dropping.etcd.put("a", "1");
  assert.equal((await fetch(`${dropping.url}/readyz`)).status, 200);

  const { etcd, url } = await start("strict");
  await assert.rejects(etcd.put("a", "1"), /the audit log cannot be written/);
  assert.equal((await fetch(`${url}/v2/keys/a`, { method: "PUT" })).status, 503);
  assert.equal((await fetch(`${url}/api/v1/keys/a`, { method: "PUT", body: "1" })).status, 503);
  const watch = { create_request: { key: btoa("a") } };
  assert.match(await send("POST", `${url}/v3/watch`, watch), /the audit log cannot be written/);
  const forwarded = `${url}/api/v1/rpc/maintenance/defragment?member=1`;
  assert.match(await send("POST", forwarded), /the audit log cannot be written/);
  assert.equal(await etcd.get("a"), null);
  assert.equal((await fetch(`${url}/v2/keys/a`)).status, 404);
  assert.match(await send("GET", `${url}/readyz`), /\[-\]audit failed/);
  const metrics = await send("GET", `${url}/metrics`);
  assert.match(metrics, /^kvorum_audit_rejected_total 5$/m);
  assert.match(metrics, /^etcd_debugging_mvcc_watch_stream_total 0$/m);
});

test("invalid settings prevent startup with a message that names the flag", async (t) => {
  for (const [flags, message] of [
    [["--audit-applied"], /--audit-applied requires --audit-log-path/],
    [["--audit-log-path=-", "--audit-mode=block"], /--audit-mode must be/],
    [["--audit-log-path=-", "--audit-log-rotation-config-json={"], /rotation-config-json: /],
  ] as const) {
    const { decision, output } = decide({ flags });
    assert.equal(decision.action, "exit");
    assert.match(output.join(""), message);
  }
  for (const [flags, message] of [
    [["--audit-log-path=/missing/a.log"], /--audit-log-path: open \/missing\/a.log: no such file/],
    [["--audit-log-path=-", "--audit-policy-file=/missing"], /--audit-policy-file .*no such file/],
    [["--audit-log-path=-", "--audit-hmac-key-file=/dev/null"], /shorter than 16 bytes/],
  ] as const) {
    await assert.rejects(startTestMember(t, { flags }), message);
  }
});

test("the search route pages backward through rotated files, with filters", async (t) => {
  const { etcd, url, records } = await startAuditedMember(t, {
    flags: ['--audit-log-rotation-config-json={"maxsize": 1}'],
  });
  await etcd.put("app/first", "");
  await Promise.all(Array.from({ length: 400 }, (_, i) => etcd.put(`${i}`.padEnd(4000, "x"), "")));
  await etcd.raw.kv.deleteRange({ key: "a", rangeEnd: "b" });
  await etcd.raw.kv
    .txn({ success: [{ requestPut: { key: "app/last", lease: 1n } }] })
    .catch(() => {});
  await records();
  const all = async (query: string) => {
    const found: { seq: number; method: string }[] = [];
    for (let cursor = ""; ;) {
      const page = JSON.parse(await send("GET", `${url}/api/v1/audit?${query}${cursor}`));
      found.push(...page.records);
      if (page.next === null) return found;
      cursor = `&cursor=${page.next}`;
    }
  };
  assert.deepEqual(
    (await all("limit=37")).map(({ seq }) => seq),
    Array.from({ length: 405 }, (_, i) => 405 - i),
  );
  assert.deepEqual(summaries(await all("prefix=app/&limit=1"), "method"), [
    "Txn",
    "DeleteRange",
    "Put",
  ]);
  assert.deepEqual(summaries(await all("prefix=app/&failed=true"), "method"), ["Txn"]);
  assert.deepEqual(await all("user=nobody"), []);
});
