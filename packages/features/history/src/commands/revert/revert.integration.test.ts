import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { Etcd } from "@kvorum/library";
import { clusterPrograms, MemberProcess, skipWithoutPrograms, until } from "@kvorum/testkit";
import { enableAuth, printedCommand, runKvorum, startWithApi } from "@kvorum/testkit/features";
import { kv, lease as leases } from "@kvorum/transport";

const env = { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" };

const kvorum = (words: readonly string[]) =>
  runKvorum(words, {
    terminal: Object.assign(new ScriptedTerminal({ env }), { wallMs: Date.now }),
  });

function fixture(url: string, { client }: Etcd) {
  const latin1 = (text: string) => Buffer.from(text, "latin1");
  return {
    revert: (...words: string[]) => kvorum(["revert", `--endpoints=${url}`, ...words]),
    follow: ({ stdout }: { stdout: string }) => kvorum(printedCommand(stdout)),
    put: async (key: string, value: string, lease = 0n) =>
      (await client.unary(kv.put, { key: latin1(key), value: latin1(value), lease })).header!
        .revision,
    async state(): Promise<Record<string, string>> {
      const { kvs } = await client.unary(kv.range, { key: latin1("\0"), rangeEnd: latin1("\0") });
      const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
      return Object.fromEntries(kvs.map(({ key, value }) => [text(key), text(value)]));
    },
  };
}

async function start(t: TestContext, ...flags: string[]) {
  const member = await startWithApi(t, { flags });
  return { ...member, ...fixture(member.url, member.etcd) };
}

async function revertsAndUndoes(url: string, etcd: Etcd): Promise<void> {
  const { revert, follow, put, state } = fixture(url, etcd);
  await put("app/binary", "\xff\0\r\n");
  await put("app/deleted", "");
  const revision = await put("app/json", '{"a":1,"b":2}');
  const good = await state();
  await put("app/binary", "x");
  await put("app/json", '{"a":1,"b":3}');
  await etcd.delete("app/deleted");
  await put("app/new", "x");
  const planRevision = await put("other", "x");
  const bad = await state();

  const selection = ["app/", "--prefix", `--revision=${revision}`];
  const plan = await revert(...selection);
  assert.match(plan.stdout, /revert app\/json\n {2}\(13 bytes -> 13 bytes\)\n/);
  const shown = await revert(...selection, "--show-secrets");
  assert.match(shown.stdout, /revert app\/json\n.*\n.*\n {2}- {2}"b": 3\n {2}\+ {2}"b": 2\n/);
  assert.match(plan.stdout, /skip \(created since; see --delete-new\) app\/new\n/);
  assert.ok(plan.stdout.includes(`--revision ${revision} --plan-revision ${planRevision} --apply`));
  assert.deepEqual(await state(), bad);

  const applied = await follow(plan);
  assert.equal(applied.exit, 0, applied.stderr);
  assert.deepEqual(await state(), { ...good, "app/new": "x", other: "x" });
  assert.equal(await put("other", "x"), planRevision + 2);
  assert.match((await follow(plan)).stdout, /Already reverted: 3 keys.\nWrote 0 keys.\n$/);
  await follow(applied);
  assert.deepEqual(await state(), bad);

  const deleting = await follow(await revert(...selection, "--delete-new"));
  assert.deepEqual(await state(), { ...good, other: "x" });
  await follow(deleting);
  assert.deepEqual(await state(), bad);
}

test("a revert restores values byte for byte in one transaction, and can be undone", async (t) => {
  const { url, etcd } = await start(t);
  await revertsAndUndoes(url, etcd);
});

test("a revert by revision works against Go etcd", {
  skip: skipWithoutPrograms(["go"]),
}, async (t) => {
  await using member = await MemberProcess.start({ command: clusterPrograms(["go"])[0]! });
  const etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: 60_000 });
  t.after(() => etcd.close());
  await revertsAndUndoes(member.clientUrl, etcd);
  const { stderr } = await fixture(member.clientUrl, etcd).revert("a", "--time=1s");
  assert.match(stderr, /use --revision: the endpoint is Go etcd/);
});

test("a change after the plan is a conflict, and nothing is written", async (t) => {
  const { revert, follow, put, state } = await start(t);
  for (const value of ["good", "bad"]) for (const key of ["a", "b"]) await put(key, value);
  const plan = await revert("", "--prefix", "--revision=3");
  await put("b", "later");
  const { exit, stdout, stderr } = await follow(plan);
  assert.equal(exit, 1);
  assert.match(stdout, /Conflict: .* b\nWrote 0 keys.\n$/);
  const newPlan = await follow({ stdout: stderr });
  assert.match(newPlan.stdout, /revert b\n {2}\(5 bytes -> 4 bytes\)\n/);
  assert.deepEqual(await state(), { a: "bad", b: "later" });
});

test("a large revert is not atomic, and its undo spares other clients' writes", async (t) => {
  const { etcd, revert, follow, put, state } = await start(t);
  const fill = async (size: number, value: string) =>
    Math.max(...(await Promise.all(Array.from({ length: size }, (_, i) => put(`k${i}`, value)))));
  const selection = ["k", "--prefix", `--revision=${await fill(200, "good")}`];
  await fill(128, "bad");
  assert.doesNotMatch((await revert(...selection)).stdout, /not atomic/);
  await fill(200, "bad");
  const plan = await revert(...selection);
  assert.match(plan.stdout, /revert 72 more keys.*not atomic: it takes 2 transactions/s);
  await put("k0", "later");
  const applied = await follow(plan);
  assert.deepEqual([applied.exit, /Wrote \d+/.exec(applied.stdout)![0]], [1, "Wrote 199"]);
  assert.match((await follow(plan)).stdout, /Already reverted: 199 keys/);
  await put("k1", "later");
  await put("k-new", "later");
  assert.equal((await follow(applied)).exit, 1);
  const changed = Object.entries(await state()).filter(([, value]) => value !== "bad");
  assert.deepEqual(Object.fromEntries(changed), { "k-new": "later", k0: "later", k1: "later" });

  await put("large/a", "x".repeat(1 << 20));
  const revision = await put("large/b", "x".repeat(1 << 20));
  await etcd.deleteAll({ prefix: "large/" });
  const large = await revert("large/", "--prefix", `--revision=${revision}`, "--apply", "-w=json");
  const { atomic, written } = JSON.parse(large.stdout);
  assert.deepEqual([atomic, written], [false, 2]);
});

test("keys with leases, and Consul's sessions and locked keys, are skipped and named", async (t) => {
  const { output, etcd, revert, put, state } = await start(
    t,
    "--listen-consul-urls=http://127.0.0.1:0",
  );
  const address = () => /"serving HTTP","address":"([^"]+)"/.exec(output.join(""))?.[1];
  await until(() => address() !== undefined);
  const lease = (await etcd.client.unary(leases.grant, { TTL: 600 })).ID;
  const consul = async (path: string, body = "{}") =>
    (await fetch(`http://${address()}/v1/${path}`, { method: "PUT", body })).json();
  const { ID } = (await consul("session/create", '{"Checks":[]}')) as { ID: string };
  assert.equal(await consul(`kv/lock?acquire=${ID}`), true);
  await put("had", "old", lease);
  const revision = await put("has", "old");
  await put("had", "new");
  await put("has", "new", lease);
  await consul(`session/destroy/${ID}`);
  const before = await state();
  const { stdout } = await revert("", "--prefix", `--revision=${revision}`, "--apply");
  for (const line of ["lease) had", "lease) has", "session) consul/lock", `sessions/${ID}`])
    assert.ok(stdout.includes(`${line}\n`), stdout);
  assert.deepEqual(await state(), before);
});

test("a time selects the certain state, also without the root role", async (t) => {
  const { api, etcd, revert, follow, put, state } = await start(t);
  await put("alice/a", "good");
  const latestMs = async () => Date.parse((await api.send("GET /revisions/2")).json.time.latest);
  await until(async () => (await latestMs()) < Date.now() - 400);
  const time = `--time=${new Date((await latestMs()) + 1).toISOString()}`;
  await put("alice/a", "bad");
  await follow(await follow(await revert("alice/a", time)));
  assert.deepEqual(await state(), { "alice/a": "bad" });
  await enableAuth(etcd);
  const { stdout } = await revert("alice/a", time, "--user=alice:secret");
  assert.match(stdout, /--revision 2 --plan-revision 5 --apply .*--user=alice\n$/);
});

for (const kind of ["created", "changed", "deleted"]) {
  test(`a revert keeps a ${kind} key that is written after the plan`, async (t) => {
    const { etcd, revert, follow, put, state } = await start(t);
    const revision = await put(kind === "created" ? "other" : "a", "good");
    await (kind === "deleted" ? etcd.delete("a") : put("a", "bad"));
    const plan = await revert("a", `--revision=${revision}`, "--delete-new");
    await put("a", "newer");
    assert.notEqual((await follow(plan)).exit, 0);
    assert.equal((await state())["a"], "newer");
  });
}

test("printed commands survive any key, and a compaction points to the backup", async (t) => {
  const { etcd, revert, follow, put, state } = await start(t);
  const key = "-a b'$(c)\n\x1b";
  await put(key, "good");
  await put(`${key}-backup`, "new");
  await put(key, "bad");
  await follow(await revert("--revision=2", "--delete-new", "--", key));
  assert.deepEqual(await state(), { [key]: "good", [`${key}-backup`]: "new" });
  assert.match((await revert("--revision=5", "--", key)).stderr, /before it, use --revision 4/);
  assert.match((await revert("--revision=2", "--", "-a")).stderr, /Add --prefix/);

  await etcd.maintenance.compact(4);
  const { exit, stderr } = await revert("--revision=2", "--", key);
  const words = printedCommand(stderr).filter((word) => !word.startsWith("--endpoints"));
  const undelete = "backup undelete --revision 2 --overwrite --from ARCHIVE --".split(" ");
  assert.deepEqual([exit, words], [1, [...undelete, key]]);
});

test("the version that a compaction has kept is listed, and can be restored", async (t) => {
  const { url, etcd, api, revert, follow, put, state } = await start(t);
  const lost = await put("h/k", "first");
  const kept = await put("h/k", "good");
  await put("other", "1");
  await etcd.maintenance.compact(await put("other", "2"));
  const bad = await put("h/k", "bad");
  const revisionsBefore = async (before: number) => {
    const { json } = await api.send(`GET /history/h/k?before=${before}`);
    return json.changes.map(({ revision }: { revision: number }) => revision);
  };
  assert.deepEqual(await revisionsBefore(bad + 1), [bad, kept]);
  assert.deepEqual(await revisionsBefore(kept + 1), [kept]);
  assert.deepEqual(await revisionsBefore(kept), []);
  const { stdout } = await kvorum(["history", `--endpoints=${url}`, "h/k", "--diff"]);
  assert.match(stdout, RegExp(`Revision ${kept}.*\\+good`, "s"));

  for (const words of [
    ["h/k", `--revision=${lost}`],
    ["h/", "--prefix", `--revision=${kept}`],
  ])
    assert.match((await revert(...words)).stderr, /does not reach back/);
  const applied = await follow(await revert("h/k", `--revision=${kept}`));
  assert.equal((await state())["h/k"], "good", applied.stderr);
  assert.match((await revert("h/k", `--revision=${kept}`)).stdout, /nothing to write/);
});

test("the command that finishes an interrupted revert precedes the first write", async (t) => {
  const { url, etcd, follow, put, state } = await start(t);
  for (const key of ["a", "b"]) await put(key, "good");
  await etcd.delete("a");
  const terminal = new ScriptedTerminal({ env });
  const writeError = terminal.writeError.bind(terminal);
  terminal.writeError = (text) => {
    writeError(text);
    terminal.interrupt();
  };
  const words = ["revert", "", "--prefix", "--revision=3", "--apply", `--endpoints=${url}`];
  const { exit, stderr } = await runKvorum(words, { terminal });
  assert.deepEqual([exit, await state()], [5, { b: "good" }]);
  await put("b", "later");
  assert.equal((await follow({ stdout: stderr })).exit, 0);
  assert.deepEqual(await state(), { a: "good", b: "later" });
});

test("the plan of an undo skips the keys that were written again", async (t) => {
  const { etcd, revert, follow, put, state } = await start(t);
  for (const key of ["k1", "k2", "k3"]) await put(key, "old");
  await etcd.deleteAll({ prefix: "k" });
  await put("k1", "newer");
  const unplanned = await revert("k", "--prefix", "--undo=5", "--apply");
  assert.deepEqual([unplanned.exit, await state()], [1, { k1: "newer" }]);
  const plan = await follow({ stdout: unplanned.stderr });
  assert.match(plan.stdout, /skip \(written again since\) k1\n.*2 to create.*--plan-revision 6/s);
  await put("k2", "after the plan");
  const stale = await follow(plan);
  assert.match(stale.stdout, /Conflict: .* k2\nWrote 0 keys/);
  assert.equal((await follow(await follow({ stdout: stale.stderr }))).exit, 0);
  assert.deepEqual(await state(), { k1: "newer", k2: "after the plan", k3: "old" });
  assert.match((await revert("k", "--undo=5", "--plan-revision=4")).stderr, /must not precede/);

  await etcd.maintenance.compact(7);
  const words = printedCommand((await revert("k", "--prefix", "--undo=5")).stderr);
  assert.equal(words.slice(0, -1).join(" "), "backup undelete KEY --revision 4 --from ARCHIVE");
});

test("invalid arguments are rejected", async (t) => {
  const { revert } = await start(t);
  for (const [words, message] of [
    ["a", /pass --revision or --time/],
    ["a --revision=1 --time=1h", /cannot be combined/],
    ["a --revision=0", /at least 1/],
    ["a --revision=9", /in the future/],
    ["a --time=2026-01-01T00:00", /no time zone/],
    ["a --undo=5,3", /ascending/],
    [" --revision=1", /the key is empty/],
  ] as const)
    assert.match((await revert(...words.split(" "))).stderr, message);
});
