import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { attempt, IS_WINDOWS, Member, run, startMember } from "./support.mjs";

test("a member serves HTTP, excludes a second member, and warns only on Windows", async (t) => {
  const member = await startMember(t);
  const get = async (path) => (await fetch(member.url + path)).text();
  assert.match(await get("/console/"), /<script/);
  assert.match(await get("/metrics"), /^etcd_server_has_leader 1/m);
  const warnings = member.process.output.match(/supported for development only/g) ?? [];
  assert.equal(warnings.length, IS_WINDOWS ? 1 : 0);
  const second = await Member.create(t);
  second.dataDir = member.dataDir;
  assert.equal(await second.spawn().exited, 1);
  assert.match(second.process.output, /another member is running/);
});

test("a member keeps its keys through a WAL rollover, a defragmentation and kills", async (t) => {
  const member = await startMember(t);
  await member.fill(300, 10_000);
  await member.fill(300, 10_000);
  const revision = await member.fill(300, 10_000);
  assert.ok(readdirSync(`${member.dataDir}/member/wal`).some((name) => /^0+1-.*wal$/.test(name)));
  await member.kill();
  const { maintenance } = (await member.start()).client;
  const values = await run(
    "etcdctl",
    member.endpoint,
    "get",
    "k/",
    "--prefix",
    "--print-value-only",
  );
  assert.equal(values.length, 300 * 10_001);

  await maintenance.compact(revision, { physical: true });
  const before = await maintenance.status();
  await maintenance.defragment();
  assert.ok((await maintenance.status()).sizeBytes < before.sizeBytes / 2);
  await member.client.put("k/last", "1");
  await member.kill();
  assert.equal(await (await member.start()).count(), 301);
});

test("a member keeps serving while another program has its store open", async (t) => {
  const member = await startMember(t);
  const descriptor = openSync(`${member.dataDir}/member/snap/kvorum.mdb`, "r");
  const { output } = await attempt("etcdctl", member.endpoint, "defrag");
  assert.match(output, IS_WINDOWS ? /another program has the database file open/ : /Finished/);
  await member.fill(1);
  closeSync(descriptor);
  await member.client.maintenance.defragment();
  assert.equal(await member.count(), 1);
});

if (process.platform === "linux") {
  test("a member serves gRPC through I/O threads, and HTTP/1.1 on the same port", async (t) => {
    const member = await startMember(t, "--io-threads=2");
    await member.fill(20, 100_000);
    assert.equal(await member.count(), 20);
  });
}

if (IS_WINDOWS) {
  test("what cannot work on Windows fails with a message that says so", async () => {
    for (const args of [
      ["etcd", "--listen-peer-urls=unix://peer:1"],
      ["etcd", "--socket-reuse-port"],
      ["etcd", "--io-threads=1"],
      ["etcd", "--log-outputs=systemd/journal"],
      ["etcdctl", "--endpoints=unix://client:1", "get", "key"],
      ["init", "a=192.0.2.1"],
    ]) {
      const { code, output } = await attempt("kvorum", ...args);
      assert.notEqual(code, 0);
      assert.match(output, /on Windows/);
    }
  });
}
