/** Tests the sources of `kvorum backup undelete`. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import * as fs from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { Etcd } from "@kvorum/library";
import {
  kvorumServer,
  MemberProcess,
  referenceServer,
  repositoryRoot,
  type ServerCommand,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { kv } from "@kvorum/transport";
import { backup, backupJson, waitForRevision } from "./testing/backup-commands.ts";

const FIXTURE_KEY = join(repositoryRoot, "packages/features/backup/fixtures/v1/identity.txt");
/** The public key of another private key than that one. */
const RECIPIENT = "age1846x45yu94rg92xpm2gxtj2x6tg8upqn3hmdjlz279m2jpkc3glqq88kar";

async function start(
  t: TestContext,
  command: ServerCommand,
  flagsFor = (_path: string): string[] => [],
) {
  const directory = TemporaryDirectory.create({ name: "undelete" });
  const path = join(directory.path, "backup");
  const member = await MemberProcess.start({ command, flags: flagsFor(path) });
  const etcd = new Etcd({ endpoints: member.clientUrl, timeoutMs: 60_000 });
  t.after(async () => {
    etcd.close();
    await member.dispose();
    directory.remove();
  });
  const via = [`--endpoints=${member.clientUrl}`];
  return { member, etcd, path, via, undelete: ["undelete", "key", ...via, `--from=${path}`] };
}

/** Archives `key`, and deletes it. */
async function archiveKey(t: TestContext, ...flags: string[]) {
  const site = await start(t, kvorumServer()!, (path) => [
    `--backup-url=${path}`,
    "--backup-segment-interval=100ms",
    "--backup-verify-interval=0",
    ...flags,
  ]);
  await waitForRevision(site.via, 1);
  await site.etcd.put("key", "original");
  const { archived } = await waitForRevision(site.via, 2);
  await site.etcd.delete("key");
  return { ...site, undelete: [...site.undelete, `--time=${archived!.time}`] };
}

const FALLBACK = /Warning: cannot replay the archive: .*\nUsing the cluster's history/;

test("--time reads the archive, although a rebuilt cluster has the same ID and revision", async (t) => {
  const { member, etcd, path, undelete, via } = await archiveKey(t);
  await member.stop();
  fs.rmSync(join(member.dataDirectory, "member"), { recursive: true });
  member.flags = [];
  await member.start();
  await etcd.put("key", "rebuilt");
  await etcd.delete("key");
  const failsToReplay = async () => {
    const { exit, stderr } = await backup(...undelete, `--work-dir=${path}/absent`, "--apply");
    assert.match(stderr, /may have another history.*--revision 2 /);
    assert.deepEqual([exit === 0, await etcd.get("key")], [false, null]);
  };
  await failsToReplay();
  await member.stop();
  member.flags = [`--backup-url=${path}-new`, "--backup-segment-interval=100ms"];
  await member.start();
  await waitForRevision(via, 3);
  await failsToReplay();
  await backupJson(...undelete, "--apply");
  assert.equal(await etcd.get("key"), "original");
});

test("--time falls back to the cluster's history if the replay fails", async (t) => {
  const { etcd, path, undelete: fromOriginal, via } = await archiveKey(t);
  assert.match((await backup(...fromOriginal, `--work-dir=${path}/absent`)).stderr, FALLBACK);
  await waitForRevision(via, 3);
  const copy = `${path}-copy`;
  fs.cpSync(path, copy, { recursive: true, filter: (name) => !name.endsWith(".tmp") });
  for (const name of fs.readdirSync(copy, { recursive: true, encoding: "utf8" }))
    if (name.endsWith(".db.gz")) fs.writeFileSync(join(copy, name), "x", { flag: "r+" });
  const undelete = [...fromOriginal, `--from=${copy}`];
  const { stdout, stderr } = await backup(...undelete);
  assert.match(stderr, FALLBACK);
  assert.match(stdout, /revision 2 of the cluster's history.*1 to create/s);

  await etcd.client.unary(kv.compact, { revision: 3 });
  const failed = await backup(...undelete);
  assert.notEqual(failed.exit, 0);
  assert.match(failed.stderr, /Error: .*\.db\.gz/);
});

test("--time falls back to the cluster's history without the right private key", async (t) => {
  const { etcd, undelete } = await archiveKey(t, `--backup-age-recipient=${RECIPIENT}`);
  assert.match((await backup(...undelete)).stderr, FALLBACK);
  const wrongKey = `--backup-age-identity-file=${FIXTURE_KEY}`;
  assert.match((await backup(...undelete, wrongKey, "--apply")).stderr, FALLBACK);
  assert.equal(await etcd.get("key"), "original");
});

for (const [name, command] of [
  ["Kvorum", kvorumServer()],
  ["Go etcd", referenceServer()],
] as const) {
  test(`--from reads a snapshot file of ${name}, and writes to that server`, {
    skip: command === null && "needs Go etcd",
  }, async (t) => {
    const { etcd, path, via, undelete } = await start(t, command!);
    await etcd.put("key", "saved");
    const save = [...via, "--dial-timeout=60s", "snapshot", "save", path];
    await promisify(execFile)(join(repositoryRoot, "bin/etcdctl"), save);
    await etcd.delete("key");
    assert.match(
      (await backup(...undelete)).stdout,
      /Source: revision 2 of .*cannot be checked.*1 to create/s,
    );
    assert.match((await backup(...undelete, "--revision=2")).stderr, /needs an archive/);
    await backupJson(...undelete, "--apply");
    assert.equal(await etcd.get("key"), "saved");

    const restore = ["backup", "restore", `--from=${path}`, `--data-dir=${path}.etcd`, "--dry-run"];
    const warned = await runKvorum([...restore, ...via]);
    assert.match(warned.stderr, /Warning: --endpoints .* does not change a running cluster/);
    assert.equal(warned.exit, 0);
    const env = { ETCDCTL_ENDPOINTS: "127.0.0.1:1" };
    assert.equal((await runKvorum(restore, { env })).stderr, "");

    fs.writeFileSync(path, "x", { flag: "r+" });
    assert.match((await backup(...undelete)).stderr, /no valid checksum/);
  });
}
