import assert from "node:assert/strict";
import { test } from "node:test";
import type { TimeJson } from "@kvorum/feature-kit";
import { until } from "@kvorum/testkit";
import { basic, enableAuth, runKvorum, startWithApi } from "@kvorum/testkit/features";

async function history(url: string, ...words: string[]) {
  const result = await runKvorum(["history", `--endpoints=${url}`, ...words]);
  assert.equal(result.exit, 0, result.stderr);
  return result;
}

async function listed(url: string, ...words: string[]): Promise<string> {
  const { changes } = JSON.parse((await history(url, "-w", "json", ...words)).stdout);
  return changes
    .map((one: { [field: string]: unknown }) =>
      [one["revision"], one["type"], one["key"], one["time"] === null ? "" : "timed"]
        .join(" ")
        .trim(),
    )
    .join(", ");
}

test("the plain API reports times, and accepts them in place of revisions", async (t) => {
  const { api } = await startWithApi(t);
  const get = (path: string) => api.send(`GET ${path}`);
  const startedMs = Date.now();
  await api.put("a", "old");
  const writtenMs = Date.now();
  const timeOf = async (revision: number): Promise<TimeJson> =>
    (await get(`/revisions/${revision}`)).json.time;
  // The interval stops growing at the next sample.
  await until(async () => Date.parse((await timeOf(2)).latest) < Date.now() - 400);
  const time = await timeOf(2);
  assert.ok(Date.parse(time.earliest!) <= writtenMs && startedMs <= Date.parse(time.latest));
  const between = new Date(Date.parse(time.latest) + 1).toISOString();
  await api.put("a", "new");
  await api.send("DELETE /keys/a");

  const { text, headers } = await get(`/keys/a?at=${between.replace("Z", "+00:00")}`);
  assert.deepEqual(
    [text, headers["kvorum-time"], headers["kvorum-possible-revisions"], headers["last-modified"]],
    ["old", `${time.earliest}/${time.latest}`, "2-2", undefined],
  );
  const entry = (await get("/keys/a?revision=2&format=json&times=true")).json;
  assert.deepEqual([entry.time, entry.createTime], [time, time]);
  assert.deepEqual((await get(`/range?at=${between}&times=true`)).json.entries[0].time, time);
  const revisions = async (path: string) =>
    (await get(path)).json.changes.map(({ revision }: { revision: number }) => revision);
  for (const path of ["/history?key=a", "/timeline?prefix=a"]) {
    assert.deepEqual(await revisions(`${path}&since=${between}`), [4, 3]);
    assert.deepEqual(await revisions(`${path}&until=${between}`), [2]);
    const { changes } = (await get(path)).json;
    assert.ok(changes[0].time.earliest > between);
    assert.deepEqual(changes[2].time, time);
  }
  assert.deepEqual(await revisions(`/changes?key=a&since=${between}`), [3, 4]);
  assert.equal((await (await api.watch(t, `key=a&since=${between}`))())!.id, "2");
  assert.ok((await get("/deletions")).json.deletions[0].time.earliest > between);
  assert.deepEqual((await get(`/deletions?until=${between}`)).json.deletions, []);
  assert.deepEqual((await get("/range?at=24h")).json.entries, []);

  await api.send("POST /rpc/kv/compaction", { body: { revision: 4 } });
  assert.deepEqual(await timeOf(2), time);
  for (const [path, code] of Object.entries({
    [`/keys/a?at=${between}`]: "Compacted",
    "/keys/a?at=2999-01-01T00:00Z": "BadRequest",
    "/keys/a?at=yesterday": "BadRequest",
    "/keys/a?at=1s&revision=2": "BadRequest",
    "/revisions/x": "BadRequest",
    "/revisions/5": "RevisionNotFound",
  }))
    assert.equal((await get(path)).json.code, code, path);
});

for (const hasPlainApi of [true, false]) {
  test(`kvorum history lists changes with --enable-plain-api=${hasPlainApi}`, async (t) => {
    const { url, etcd } = await startWithApi(t, { flags: [`--enable-plain-api=${hasPlainApi}`] });
    await etcd.put("alice/a", "x\none");
    await etcd.put("alice/b", "\x1b[2J");
    await etcd.put("alice/a", "x\ntwo");
    await etcd.delete("alice/a");
    await etcd.put("bob/a", "hidden");
    const all = "5 delete alice/a timed, 4 update alice/a timed, 2 create alice/a timed";
    assert.equal(await listed(url, "alice/a"), all);
    assert.equal(await listed(url, "alice/a", "--since=1h"), all);
    await until(async () => (await listed(url, "alice/a", "--since=10ms")) === "");
    assert.equal((await history(url, "missing")).stderr, "No changes.\n");
    assert.match(
      (await history(url, "alice", "--since=2 days ago")).stderr,
      /^No changes since 1969-12-30T00:00:00.000Z.\nAdd --prefix to include 1 other key with/,
    );
    const limited = await history(url, "--prefix", "", "--limit=2");
    assert.match(
      limited.stdout,
      /^REVISION +TIME.*\n6 +20\S+ \S+ to .*create +6 B +bob\/a\n5 .*\n$/,
    );
    assert.match(limited.stderr, /Only the newest 2 changes/);
    const { stdout } = await history(url, "--prefix", "alice/", "--diff");
    assert.match(stdout, /update alice\/a\n {3}x\n {2}-one\n {2}\+two\n.*\+\\x1b\[2J/s);

    await etcd.maintenance.compact(3);
    assert.equal(await listed(url, "alice/a"), all);
    const compacted = await history(url, "alice/a", "--diff");
    assert.match(compacted.stdout, /create alice\/a\n {2}\+x\n {2}\+one\n/);
    assert.match(compacted.stderr, /up to revision 3 has been compacted/);

    await enableAuth(etcd);
    assert.equal(await listed(url, "alice/a", "--user=root:pw"), all);
    const alice = "--user=alice:secret";
    assert.equal(
      await listed(url, "alice/a", alice),
      hasPlainApi ? all : all.replaceAll(" timed", ""),
    );
    if (!hasPlainApi)
      assert.match(
        (await history(url, "alice/a", alice)).stderr,
        /No times: they need the root role/,
      );
    const denied = await runKvorum(["history", `--endpoints=${url}`, alice, "bob/a"]);
    assert.deepEqual([denied.exit, denied.stdout], [1, ""]);
    assert.match(denied.stderr, /permission denied/);
  });
}

test("only root may look up the time of any revision", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await api.put("bob/a", "x");
  await enableAuth(etcd);
  const status = async (headers: Record<string, string>) =>
    (await api.send("GET /revisions/2", { headers })).status;
  assert.deepEqual(
    [await status(basic("alice", "secret")), await status(basic("root", "pw"))],
    [403, 200],
  );
  for (const headers of [basic("alice", "secret"), {}]) {
    for (const path of [
      "keys/bob/a?at",
      "range?prefix=bob/&at",
      "changes?key=bob/a&since",
      "watch?key=bob/a&since",
    ]) {
      const denied = await api.send(`GET /${path}=1s`, { headers });
      assert.ok([401, 403].includes(denied.status), path);
      assert.equal(denied.headers["kvorum-possible-revisions"], undefined, path);
    }
  }
});

test("with the flag off there are no times, and the command says why", async (t) => {
  const { api, url } = await startWithApi(t, { flags: ["--enable-revision-times=false"] });
  await api.put("a", "x");
  assert.equal((await api.send("GET /history/a")).json.changes[0].time, undefined);
  assert.equal((await api.send("GET /keys/a?at=1s")).json.code, "TimeUnknown");
  const { stdout, stderr } = await history(url, "a", "--since=1h");
  assert.match(stdout, /^REVISION +CHANGE +SIZE +KEY\n2 +create/);
  assert.match(stderr, /No times, so --since is ignored: .*--enable-revision-times=false/);
});

test("invalid arguments are rejected before connecting", async () => {
  for (const [word, message] of [
    ["--since=noon", /--since "noon" is neither a time/],
    ["--limit=10001", /--limit must be from 1 to 10000/],
  ] as const)
    assert.match((await runKvorum(["history", "a", word])).stderr, message);
});
