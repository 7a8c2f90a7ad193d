/**
 * Tests automatic maintenance with real processes and files. KVORUM_SPACE_SOAK=1 adds a run of
 * about three minutes, which uses three members and the default limit on how often the alarm may be
 * disarmed.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type Cluster,
  type ClusterMember,
  clusterProgram,
  clusterPrograms,
  HANG_LIMIT_MS,
  isHealthy,
  messageOf,
  pause,
  skipWithoutPrograms,
  until,
  withCluster,
} from "@kvorum/testkit";

const QUOTA_BYTES = 8 << 20;
const QUOTA = `--quota-backend-bytes=${QUOTA_BYTES}`;
const RECOVERY = ["--auto-defrag", "--auto-space-recovery", "--auto-space-min-history=0s"];
const VALUE_BYTES = 64 << 10;
const KEYS = 8;

const key = (count: number) => Buffer.from(`hot/${count % KEYS}`);
const value = (count: number) => Buffer.alloc(VALUE_BYTES, `${count},`);
const waitFor = (what: string, condition: () => Promise<boolean>) =>
  until(condition, { limitMs: HANG_LIMIT_MS, what });

async function invoke<Response>(member: ClusterMember, method: string, request: object) {
  return await (await member.control()).invoke<Response>(method, request);
}

/** Returns false if the put is rejected for lack of space. */
async function put(member: ClusterMember, count: number): Promise<boolean> {
  try {
    await invoke(member, "KV/Put", { key: key(count), value: value(count) });
    return true;
  } catch (error) {
    if (!/database space exceeded/.test(messageOf(error))) throw error;
    return false;
  }
}

/** The workload: rewrites a few keys without ever compacting, and retries rejected puts. */
async function rewriteKeys(member: ClusterMember, bytes: number, delayMs: number): Promise<void> {
  const total = bytes / VALUE_BYTES;
  for (let count = 0; count < total; count++) {
    await waitFor("free space", () => put(member, count));
    await pause(delayMs);
  }
  for (let count = total - KEYS; count < total; count++) {
    const { kvs } = await invoke<etcdserverpb.RangeResponse>(member, "KV/Range", {
      key: key(count),
    });
    assert.ok(value(count).equals(kvs[0]!.value));
  }
}

/**
 * Writes through `writer` until the store file of `member` exceeds the fraction `share` of the
 * quota.
 */
async function fill(writer: ClusterMember, member: ClusterMember, share: number): Promise<void> {
  for (let count = 0; (await member.status()).dbSize <= share * QUOTA_BYTES; count++) {
    assert.ok(await put(writer, count));
    await pause(20);
  }
}

/** The automatic defragmentations that `member` has finished, according to its log. */
function defragmentations(member: ClusterMember) {
  const times = (event: string) =>
    member.output
      .split("\n")
      .filter((line) => line.includes(`maintenance ${event}"`) && line.includes('"defragment"'))
      .map((line) => Date.parse((JSON.parse(line) as { ts: string }).ts));
  const starts = times("started");
  return times("finished").map((endMs, at) => ({ member, startMs: starts[at]!, endMs }));
}

/** Returns the members in the order of their defragmentations, which must not overlap. */
function defragOrder(cluster: Cluster): ClusterMember[] {
  const runs = cluster.members
    .flatMap(defragmentations)
    .sort((a, b) => a.startMs - b.startMs || a.endMs - b.endMs);
  for (const [at, run] of runs.slice(1).entries()) {
    assert.ok(run.startMs >= runs[at]!.endMs, `${run.member.name} and ${runs[at]!.member.name}`);
  }
  return runs.map(({ member }) => member);
}

test("the workload drives Go etcd into NOSPACE, which outlasts compaction and a restart", {
  skip: skipWithoutPrograms(["go"]),
}, async () => {
  await withCluster({ programs: clusterPrograms(["go"]), flags: [QUOTA] }, async ({ members }) => {
    const member = members[0]!;
    let count = 0;
    while (await put(member, count)) assert.ok(++count * VALUE_BYTES < 10 * QUOTA_BYTES);
    const revision = (await member.status()).header!.revision;
    await invoke(member, "KV/Compact", { revision, physical: true });
    await member.stop();
    member.launch();
    await member.serving();
    assert.equal(await put(member, count), false);
  });
});

test("with --auto-space-recovery the workload writes ten times the quota", async () => {
  // At full speed this small quota fills within a second, so most rounds raise the alarm.
  const flags = [QUOTA, ...RECOVERY, "--auto-space-max-disarms=1000"];
  await withCluster({ programs: clusterPrograms(["kvorum"]), flags }, ({ members }) =>
    rewriteKeys(members[0]!, 10 * QUOTA_BYTES, 0),
  );
});

test("a restart with --auto-space-recovery clears NOSPACE while auth is enabled", async () => {
  const programs = clusterPrograms(["kvorum"]);
  await withCluster({ programs, flags: [QUOTA, "--bcrypt-cost=4"] }, async ({ members }) => {
    const member = members[0]!;
    for (let count = 0; await put(member, count);) count++;
    await invoke(member, "Auth/UserAdd", { name: "root", password: "pw" });
    await invoke(member, "Auth/UserGrantRole", { user: "root", role: "root" });
    await invoke(member, "Auth/AuthEnable", {});
    await member.stop();
    member.flags = [QUOTA, ...RECOVERY, "--audit-log-path=-"];
    member.launch();
    await waitFor("the disarm", async () => /finished".*"disarm"/.test(member.output));
    assert.equal(defragmentations(member).length, 1);
    for (const method of ["Compact", "Defragment", "Alarm"]) {
      const record = new RegExp(`"user":"system".*"method":"[^"]*${method}"`);
      await waitFor(`the audit record of ${method}`, async () => record.test(member.output));
    }
    assert.ok(await isHealthy(member.place.clientPort, HANG_LIMIT_MS));
  });
});

test("three members take ten times the quota with the default limit on disarms", {
  skip: process.env["KVORUM_SPACE_SOAK"] === undefined && "set KVORUM_SPACE_SOAK=1",
}, async (t) => {
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum"]);
  await withCluster({ programs, flags: [QUOTA, ...RECOVERY] }, async (cluster) => {
    await rewriteKeys(cluster.members[0]!, 10 * QUOTA_BYTES, 100);
    await cluster.agreement();
    const alarms = cluster.members.map(({ output }) => output.split("raising alarm").length - 1);
    t.diagnostic(`${defragOrder(cluster).length} defragmentations, alarms: ${alarms}`);
  });
});

test("members defragment one at a time, the leader last, and leave a Go member alone", {
  skip: skipWithoutPrograms(["go"]),
}, async () => {
  const kvorum = clusterProgram("kvorum");
  assert.ok(typeof kvorum !== "string");
  const automatic = { ...kvorum, argv: [...kvorum.argv, QUOTA, "--auto-defrag"] as const };
  const programs = [automatic, automatic, ...clusterPrograms(["go"])];
  await withCluster({ programs, flags: ["--strict-reconfig-check=false"] }, async (cluster) => {
    const [leader, follower, go] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    await cluster.moveLeader(leader);
    const learner = await cluster.addMember(automatic, { isLearner: true });
    await waitFor("the learner", async () => learner.output.includes("ready to serve client"));
    for (const member of [leader, follower, learner]) await fill(leader, member, 0.8);

    // While a voter is down, the free space is not reclaimed.
    await go.kill();
    const revision = (await leader.status()).header!.revision;
    await invoke(leader, "KV/Compact", { revision, physical: true });
    await waitFor("the blockers", async () =>
      [leader, follower, learner].every(({ output }) => output.includes('"reason":"unhealthy"')),
    );
    assert.deepEqual(defragOrder(cluster), []);

    go.launch();
    await waitFor("three defragmentations", async () => defragOrder(cluster).length === 3);
    assert.equal(defragOrder(cluster).at(-1), leader);
    for (const member of [leader, follower, learner]) {
      assert.ok((await member.status()).dbSize < QUOTA_BYTES / 4, member.name);
    }
    await go.serving();
    assert.ok((await go.status()).dbSize > QUOTA_BYTES / 2);
    assert.doesNotMatch(go.output, /defragment/);
  });
});
