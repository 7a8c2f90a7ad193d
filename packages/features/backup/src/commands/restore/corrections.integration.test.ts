import assert from "node:assert/strict";
import { cpSync, globSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { addRecord, readRecords } from "@kvorum/feature-kit/command";
import { Etcd, Mutex } from "@kvorum/library";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { backup, backupJson, restoreFlags, waitForRevision } from "../testing/backup-commands.ts";

/** A restore with another token creates another cluster, whose chains are not evidence. */
const TOKEN = "--initial-cluster-token=corrections";

test("a restore keeps the revocations and handovers in the rest of the archive", async () => {
  using directory = TemporaryDirectory.create({ name: "corrections" });
  const archive = join(directory.path, "archive");
  const flags = [`--backup-url=${archive}`, "--backup-segment-interval=1s", TOKEN];
  await using member = await MemberProcess.start({ command: kvorumServer()!, flags });
  using etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: 60_000 });
  const endpoints = `--endpoints=${member.clientUrl}`;
  /** Archives the log up to a new revision, and a full snapshot. */
  const backUp = async () => {
    const { revision } = await etcd.put("marker", "");
    await waitForRevision([endpoints], revision);
    await backupJson("now", endpoints);
    return revision;
  };
  const takeOver = async (key: string, holder: string) => {
    await etcd.delete(key);
    const { ID } = await etcd.raw.lease.grant({ TTL: 600 });
    await etcd.raw.kv.put({ key: Buffer.from(key), value: Buffer.from(holder), lease: ID });
  };
  await backupJson("now", endpoints);
  for (const key of ["leader", "other"]) await takeOver(key, "old");
  const lock = await new Mutex(etcd, "lock").acquire();
  const revision = await backUp();
  await takeOver("leader", "new");
  await lock.release();
  await (await new Mutex(etcd, "lock").acquire()).release();
  await addRecord(etcd.client, "revocations", "first");
  await etcd.raw.kv.compact({ revision: (await etcd.put("marker", "")).revision });
  await backUp();
  await member.stop();

  const restore = (from: string, ...words: string[]) => [
    ...["restore", `--from=${from}`, `--revision=${revision}`, "--replace"],
    ...restoreFlags(member),
    TOKEN,
    ...words,
  ];
  const keysOf = ({ corrections }: { corrections: { key: string }[] }) =>
    corrections.map(({ key }) => key.replace(/\/.*/, "/"));

  // Without the later log, the next snapshot is the evidence. It no longer shows the lock's second holder.
  const damaged = join(directory.path, "damaged");
  cpSync(archive, damaged, { recursive: true });
  const exact = await backupJson(...restore(archive, "--exact"));
  for (const path of globSync(join(damaged, "*/log/*.seg")))
    if (Number.parseInt(/(\w+)-\w+\.seg$/.exec(path)![1]!, 16) > exact.index) rmSync(path);
  const partial = await backup(...restore(damaged, "--dry-run"));
  assert.match(partial.stderr, /Warning: cannot check every write from index/);
  assert.match(
    partial.stdout,
    /--exact.*\n.*key first stays revoked\n.*key leader is omitted.*\n$/,
  );

  const first = await backupJson(...restore(archive));
  assert.deepEqual([keysOf(exact), keysOf(first)], [[], ["first", "leader", "lock/"]]);
  assert.notEqual(first.clusterId, exact.clusterId);
  await member.start();
  assert.deepEqual([await etcd.get("leader"), await etcd.get("other")], [null, "old"]);
  assert.deepEqual(await readRecords(etcd.client, "revocations"), ["first"]);
  assert.equal((await etcd.put("marker", "")).revision, revision + first.bumpRevision + 1);
  await takeOver("other", "new");
  await addRecord(etcd.client, "revocations", "second");
  await backUp();
  await member.stop();

  // A host that is restored while the others already run gets their cluster ID.
  const late = await backupJson(...restore(archive, `--bump-revision=${first.bumpRevision}`));
  assert.equal(late.clusterId, first.clusterId);
  const second = await backupJson(...restore(archive));
  assert.deepEqual(keysOf(second), ["first", "second", "leader", "lock/", "other"]);
});
