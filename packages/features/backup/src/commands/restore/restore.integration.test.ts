/** Tests `kvorum backup restore` with `--config-file`, `--replace` and snapshot files. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { isSameCluster } from "@kvorum/archive";
import { Etcd } from "@kvorum/library";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { backup, backupJson, waitForRevision } from "../testing/backup-commands.ts";

const IS_ROOT = process.getuid?.() === 0;

/** Prepares the hosts `a` and `b`. Their files have different tokens and member lists, as after a join. */
async function prepare(t: TestContext) {
  const directory = TemporaryDirectory.create({ name: "restore" });
  const path = (...names: string[]) => join(directory.path, ...names);
  const host = async (name: string, flags: readonly string[]) => {
    const member = await MemberProcess.prepare({
      command: kvorumServer()!,
      name,
      dataDirectory: path(name),
      flags: ["--unsafe-no-fsync", `--wal-dir=${path(`${name}-wal`)}`, ...flags],
    });
    const etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: 60_000 });
    t.after(() => {
      etcd.close();
      return member.dispose();
    });
    const settings = [
      `\ufeffname: ${name}`,
      `data-dir: ${member.dataDirectory}`,
      `wal-dir: ${path(`${name}-wal`)}`,
      `initial-advertise-peer-urls: ${member.peerUrl}`,
      `initial-cluster: ${name}=${member.peerUrl}`,
      `initial-cluster-token: token-${name}`,
      "enable-plain-api: true",
    ];
    fs.writeFileSync(path(`${name}.yml`), settings.join("\r\n"));
    const restore = ["restore", `--config-file=${path(`${name}.yml`)}`];
    return { member, etcd, restore, via: [`--endpoints=${member.clientUrl}`] };
  };
  const archive = [`--backup-url=file://${path("archive")}`, "--backup-segment-interval=100ms"];
  const [a, b] = [await host("a", archive), await host("b", [])];
  t.after(() => directory.remove());
  await a.member.start();
  await a.etcd.put("key", "old");
  await waitForRevision(a.via, 2);
  return { a, b, path, from: `--from=${path("archive")}` };
}

async function failure(...words: string[]): Promise<string> {
  const { exit, stderr } = await backup(...words);
  assert.notEqual(exit, 0);
  return stderr;
}

test("a restore takes the voters of the newest state, and keeps the old data", async (t) => {
  const { a, b, path, from } = await prepare(t);
  assert.match(await failure(...b.restore, from), /b=\S+ is not a voter.*\n.*--initial-cluster/);
  assert.deepEqual(fs.readdirSync(path("b")), []);
  const members = `a=${a.member.peerUrl},b=${b.member.peerUrl}`;
  await a.etcd.cluster.add([b.member.peerUrl]);
  b.member.flags = [
    ...b.member.flags,
    `--initial-cluster=${members}`,
    "--initial-cluster-state=existing",
  ];
  await b.member.start();
  await a.etcd.put("key", "new");
  await waitForRevision(a.via, 3);
  await backupJson("export", path("new.db"), from);
  await backupJson("export", path("old.db"), from, "--revision=2");
  assert.match(await failure(...a.restore, from, "--replace"), /a member is running/);
  await Promise.all([a.member.kill(), b.member.kill()]);

  assert.match(await failure(...a.restore, from), /holds data; add --replace/);
  fs.writeFileSync(path("bad.db"), fs.readFileSync(path("new.db")).subarray(4096));
  assert.match(
    await failure(...a.restore, `--from=${path("bad.db")}`, "--replace"),
    /corrupt.*unpack it/,
  );
  await backupJson(...a.restore, from, "--replace", "--dry-run");
  assert.deepEqual(
    fs.readdirSync(path("a")).filter((name) => /^(member|replaced)/.test(name)),
    ["member"],
  );

  const restoreBoth = async (...words: string[]) => {
    const first = await backupJson(...a.restore, "--replace", ...words);
    const second = await backupJson(...b.restore, "--replace", ...words);
    assert.deepEqual([first.members, first.clusterId], [members, second.clusterId]);
    await Promise.all([a.member.start(), b.member.start()]);
    const value = await b.etcd.get("key");
    await Promise.all([a.member.kill(), b.member.kill()]);
    assert.equal(first.revision + first.bumpRevision > 1e9, true);
    return { ...first, value };
  };
  const oldStore = fs.readFileSync(path("a/member/snap/kvorum.mdb"));
  const oldId = /of cluster (\w+)/.exec(
    (await backup(...a.restore, from, "--replace", "--dry-run")).stdout,
  )![1]!;
  const { replaced, clusterId, value } = await restoreBoth(from, "--revision=2");
  assert.equal(value, "old");
  assert.ok(isSameCluster(clusterId, oldId) && clusterId !== oldId);
  assert.ok(oldStore.equals(fs.readFileSync(join(replaced[0], "member/snap/kvorum.mdb"))));
  assert.match(fs.readdirSync(replaced[1]).join(), /\.wal/);

  const fromFile = await restoreBoth(`--from=${path("new.db")}`);
  assert.equal(fromFile.value, "new");
  assert.equal(fromFile.bumpRevision, 2e9, "clients have read another state at the same revision");
  const plan = await backup(...a.restore, `--from=${path("new.db")}`, "--replace", "--dry-run");
  assert.match(plan.stderr, /lists voters that the configuration does not: b=/);
  const other = [...b.restore, "--replace", `--from=${path("old.db")}`];
  const different = await backupJson(...other, `--initial-cluster=${members}`);
  assert.notEqual(different.clusterId, fromFile.clusterId);
  assert.match(await failure(...other, "--revision=2"), /needs an archive/);
});

test("a restore omits learners, obeys flags, and resumes after an interruption", async (t) => {
  const { a, b, path, from } = await prepare(t);
  await a.etcd.cluster.add([b.member.peerUrl], { isLearner: true });
  await a.etcd.put("key", "new");
  await waitForRevision(a.via, 3);
  await a.member.kill();

  fs.mkdirSync(path("home"));
  if (IS_ROOT) fs.chownSync(path("home"), 999, 998);
  const elsewhere = [`--data-dir=${path("home/data")}`, `--wal-dir=${path("home/wal")}`];
  const { stderr } = await backup(...a.restore, from, ...elsewhere);
  assert.match(stderr, /Learners are not restored.*\n.*as member a of a=[^,]+\n/s);
  const written = fs.readdirSync(path("home"), { recursive: true, encoding: "utf8" });
  assert.ok(written.includes("data/member/snap/kvorum.mdb"));
  for (const name of IS_ROOT ? written : []) {
    const { uid, gid } = fs.statSync(path("home", name));
    assert.deepEqual([uid, gid], [999, 998], name);
  }

  await backupJson("export", path("file.db"), from);
  const clusterIdFrom = async (source: string) =>
    (await backupJson(...a.restore, source, ...elsewhere, "--replace")).clusterId;
  assert.ok(
    isSameCluster(await clusterIdFrom(`--from=${path("file.db")}`), await clusterIdFrom(from)),
  );

  // This is the state after a crash between the two renames.
  fs.renameSync(path("a/member"), path("a/replaced-1"));
  fs.mkdirSync(path("a/member.tmp/member/snap"), { recursive: true });
  fs.mkdirSync(path("a-wal/.restoring"));
  await failure(...a.restore, from, "--replace", "--revision=99");
  await assert.rejects(a.member.start());
  assert.match(a.member.output, /a restore has not been completed/);
  await backupJson(...a.restore, from, "--replace");
  await a.member.start();
  assert.equal(await a.etcd.get("key"), "new");
});

test("a second restore stays above the old revision, including writes that only the WAL has", async (t) => {
  const { a, path, from } = await prepare(t);
  await backupJson("export", path("early.db"), from);
  for (let i = 0; i < 3; i++) await a.etcd.put("key", "new");
  await waitForRevision(a.via, 5);
  await backupJson("export", path("late.db"), from);
  await a.member.kill();
  const words = (file: string) => [...a.restore, "--replace", `--from=${path(file)}`];
  assert.equal((await backupJson(...words("early.db"))).bumpRevision, 1e9);
  await a.member.start();
  await a.member.stop();
  const store = path("a/member/snap/kvorum.mdb");
  const beforeWrites = fs.readFileSync(store);
  await a.member.start();
  assert.ok((await fetch(`${a.member.clientUrl}/v2/keys/k?value=v`, { method: "PUT" })).ok);
  for (let i = 0; i < 5; i++) await a.etcd.put("key", "newer");
  await a.member.stop();
  const plan = await backup(...words("late.db"), "--dry-run");
  assert.match(plan.stderr, /has v2 keys/);
  assert.match(plan.stdout, /raised to 2000000005/);
  fs.writeFileSync(store, beforeWrites);

  const second = await backup(...words("late.db"));
  assert.match(second.stderr, /has v2 keys.*Pass --bump-revision 2000000000 on every other/s);
  assert.match(
    second.stderr,
    /already restored must be restored again with --bump-revision 2000000000/,
  );
  const repeated = await backup(...words("late.db"));
  assert.match(repeated.stderr, /raised to 2000000005/);
  assert.doesNotMatch(repeated.stderr, /Warning/);
  // This is the state after a crash between the two renames.
  fs.mkdirSync(path("a/replaced-9999999999999"));
  fs.renameSync(path("a/member"), path("a/replaced-9999999999999/member"));
  assert.equal((await backupJson(...words("late.db"))).bumpRevision, 2e9);

  const explicit = await backup(...words("late.db"), "--bump-revision=7");
  assert.match(explicit.stderr, /raised by 7 .*Warning: .* --bump-revision 2000000007/s);
  fs.writeFileSync(path("a/member/snap/db"), "garbage");
  const unreadable = await backup(...words("late.db"));
  assert.equal(unreadable.exit, 0);
  assert.match(unreadable.stderr, /Warning: cannot read all of the old data/);
});
