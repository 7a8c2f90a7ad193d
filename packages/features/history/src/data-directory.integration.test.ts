/** The times of real member processes: crashes, rollbacks, restores, and Go etcd. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { TimeJson } from "@kvorum/feature-kit";
import { Etcd } from "@kvorum/library";
import {
  buildRelease,
  clusterPrograms,
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  type ServerCommand,
  skipWithoutPrograms,
  skipWithoutRelease,
  until,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";

const FILE = "member/kvorum.times.0";

async function start(t: TestContext, command: ServerCommand, dataDirectory?: string) {
  const member = await MemberProcess.start({ command, ...(dataDirectory && { dataDirectory }) });
  t.after(() => member.dispose());
  return member;
}

/** Returns the times between which the write was committed. */
async function put({ clientUrl }: MemberProcess, key = "a"): Promise<readonly [number, number]> {
  const etcd = new Etcd(clientUrl);
  const sentMs = Date.now();
  await etcd.put(key, "x").finally(() => etcd.close());
  return [sentMs, Date.now()];
}

/** Returns the times of the key's changes, oldest first. */
async function history({ clientUrl }: MemberProcess) {
  const { stdout, stderr } = await runKvorum([
    "history",
    "a",
    "-wjson",
    `--endpoints=${clientUrl}`,
  ]);
  const changes: { time: TimeJson | null }[] = JSON.parse(stdout).changes;
  return { times: changes.map(({ time }) => time).reverse(), stderr };
}

async function assertKnown(member: MemberProcess, writes: (readonly [number, number])[]) {
  const { times } = await history(member);
  assert.equal(times.length, writes.length);
  for (const [i, [sentMs, doneMs]] of writes.entries()) {
    const { earliest, latest } = times[i]!;
    assert.ok(Date.parse(earliest!) <= doneMs && sentMs <= Date.parse(latest), `write ${i}`);
  }
  return times;
}

function run(command: string, ...words: string[]): void {
  execFileSync(process.execPath, [join(repositoryRoot, "bin", command), ...words], {
    stdio: "pipe",
  });
}

test("times survive a crash, and a restore starts without them", async (t) => {
  const member = await start(t, kvorumServer()!);
  const { dataDirectory } = member;
  const writes = [await put(member)];
  const snapshot = join(dataDirectory, "../snapshot.db");
  run("etcdctl", `--endpoints=${member.clientUrl}`, "snapshot", "save", snapshot);
  await until(() => Boolean(statSync(join(dataDirectory, FILE), { throwIfNoEntry: false })?.size));
  writes.push(await put(member));
  await member.kill();
  await member.start();
  await assertKnown(member, writes);
  await member.stop();

  // Even a file that is copied into a restored member with the same IDs is not used.
  const kept = join(dataDirectory, "../times");
  copyFileSync(join(dataDirectory, "member/kvorum.times.1"), kept);
  rmSync(dataDirectory, { recursive: true });
  const { name, peerUrl } = member;
  run(
    "etcdutl",
    "snapshot",
    "restore",
    snapshot,
    `--data-dir=${dataDirectory}`,
    `--name=${name}`,

    `--initial-cluster=${name}=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    "--initial-cluster-token=kvorum-test",
  );
  assert.ok(!existsSync(join(dataDirectory, FILE)));
  copyFileSync(kept, join(dataDirectory, FILE));
  await member.start();
  assert.equal((await history(member)).times[0]!.earliest, null);
  assert.match(member.output, /it is ahead of the store/);
});

test("the writes during a rollback lie between the times around it", {
  skip: skipWithoutRelease(),
}, async (t) => {
  const member = await start(t, kvorumServer()!);
  const writes = [await put(member)];
  await member.stop();
  const released = await start(t, (await buildRelease()).server, member.dataDirectory);
  writes.push(await put(released));
  assert.equal((await history(released)).times.length, 2);
  await released.stop();
  const upgradedMs = Date.now();
  await member.start();
  writes.push(await put(member));
  const [first, , third] = await assertKnown(member, writes);
  assert.ok(Date.parse(first!.latest) < upgradedMs && upgradedMs < Date.parse(third!.earliest!));
});

test("against Go etcd, the command lists revisions and says why", {
  skip: skipWithoutPrograms(["go"]),
}, async (t) => {
  const member = await start(t, clusterPrograms(["go"])[0]!);
  for (const key of ["a", "a", "b"]) await put(member, key);
  const { times, stderr } = await history(member);
  assert.deepEqual(times, [null, null]);
  assert.match(stderr, /No times: the endpoint is Go etcd/);
});
