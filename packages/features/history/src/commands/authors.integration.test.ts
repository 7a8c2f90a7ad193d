import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import { HttpClient } from "@kvorum/net";
import { TemporaryDirectory, until } from "@kvorum/testkit";
import { basic, clusterFlags, enableAuth, runKvorum, startWithApi } from "@kvorum/testkit/features";

const history = (url: string, ...words: string[]) =>
  runKvorum(["history", "--authors", `--endpoints=${url}`, "--command-timeout=60s", ...words]);

test("--authors asks every member, and says why an author is missing", async (t) => {
  const directory = TemporaryDirectory.create({ name: "authors" });
  const logOf = (i: number) => join(directory.path, `${i}.log`);
  const ports = await freePorts(3);
  const members = await Promise.all(
    (await clusterFlags(3)).map((flags, i) =>
      startWithApi(t, {
        flags: [
          ...flags,
          `--listen-client-urls=http://127.0.0.1:${ports[i]}`,
          `--advertise-client-urls=http://127.0.0.1:${ports[i]}`,
          ...(i < 2 ? [`--audit-log-path=${logOf(i)}`] : []),
        ],
      }),
    ),
  );
  t.after(() => directory.remove());
  const { url, etcd } = members[0]!;
  await enableAuth(etcd);
  const headers = basic("alice", "secret");
  for (const { api } of members.slice(1))
    await until(
      async () => (await api.send("PUT /keys/alice/a", { headers, body: "x" })).status < 300,
    );
  await until(() => /alice\/a.*"OK"/.test(readFileSync(logOf(1), "utf8")));

  const asRoot = (...words: string[]) => history(url, "alice/a", "--user=root:pw", ...words);
  await until(async () => !(await asRoot()).stderr.includes("has not applied"));
  const { stdout, stderr } = await asRoot();
  assert.match(stdout, /AUTHOR\n3 .* unknown\n2 .* alice from 127\.0\.0\.1 via m1\n$/);
  assert.match(
    stderr,
    /^No author for revision 3:\n {2}m0 has no record\n {2}m1 has no record\n {2}m2 has no audit log/,
  );
  assert.match((await asRoot("--diff")).stdout, /Revision 2, .* by alice from .*: create/);
  const { changes } = JSON.parse((await asRoot("-w", "json")).stdout);
  assert.deepEqual([changes[0].author, changes[1].author.user], [null, "alice"]);

  const asAlice = await history(url, "alice/a", "--user=alice:secret");
  assert.match(asAlice.stderr, /revisions 3, 2:\n {2}m0 requires the root role/);

  const filler = { ts: new Date(Date.parse(changes[0].time.latest)), padding: "x".repeat(1 << 16) };
  appendFileSync(logOf(0), `${JSON.stringify(filler)}\n`.repeat(1100));
  await members[2]!.server.stop();
  assert.match(
    (await asRoot("--limit=1")).stderr,
    /m0 did not finish the search.*\n.*\n {2}m2 did not respond/,
  );
});

test("--authors uses the endpoint if the advertised URL does not lead to the member", async (t) => {
  const directory = TemporaryDirectory.create({ name: "authors" });
  const start = (name: string, ...flags: string[]) =>
    startWithApi(t, {
      flags: [`--name=${name}`, `--audit-log-path=${join(directory.path, name)}`, ...flags],
    });
  const other = await start("other");
  const { url, api } = await start("tunneled", `--advertise-client-urls=${other.url}`);
  t.after(() => directory.remove());
  await other.api.put("a", "x");
  await api.put("a", "x");
  await until(() => readFileSync(join(directory.path, "tunneled"), "utf8").includes("Put"));
  assert.match((await history(url, "a")).stdout, /\(anonymous\) from \S+ via tunneled\n$/);
});

test("--authors searches once for each revision, and says what it omits", async (t) => {
  const directory = TemporaryDirectory.create({ name: "authors" });
  const log = join(directory.path, "log");
  const [port] = await freePorts(1);
  const urls = ["listen", "advertise"].map(
    (use) => `--${use}-client-urls=http://127.0.0.1:${port}`,
  );
  const { url, etcd } = await startWithApi(t, { flags: [`--audit-log-path=${log}`, ...urls] });
  t.after(() => directory.remove());
  for (const key of ["k1", "k2", "k3"]) await etcd.put(key, "x");
  await etcd.deleteAll({ prefix: "k" });
  await until(() => readFileSync(log, "utf8").includes("DeleteRange"));
  const { mock } = t.mock.method(HttpClient.prototype, "send");
  const whole = await history(url, "k", "--prefix", "--limit=3");
  assert.equal(whole.stdout.match(/\(anonymous\)/g)?.length, 3);
  assert.equal(mock.calls.filter((call) => call.arguments[1]?.path?.includes("/audit?")).length, 1);
  assert.doesNotMatch(whole.stderr, /more keys/);
  const part = await history(url, "k", "--prefix", "--limit=2");
  assert.match(part.stderr, /Revision 5 changed more keys than the 2 shown/);
  await etcd.maintenance.compact(5);
  assert.match((await history(url, "k1")).stderr, /compacted.\n.*audit log/);
});
