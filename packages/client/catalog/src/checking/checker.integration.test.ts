import assert from "node:assert/strict";
import { test } from "node:test";
import { testSeeds } from "@kvorum/base/testing";
import { encodeDefinition, parseDefinition } from "../model/definition.ts";
import { DEFAULT_LAYOUT } from "../model/keys.ts";
import { CheckerCluster, type Condition } from "../testing/checker-cluster.ts";
import { canCheck } from "./assignment.ts";

async function startListed(count: number, members = 1, seed = 1) {
  const cluster = new CheckerCluster(seed, members);
  const ids = Array.from({ length: count }, (_, at) => `i${at}`);
  for (const id of ids) cluster.register(id);
  await cluster.timeUntil(() => ids.every((id) => cluster.isListed(id)), 500);
  return { cluster, ids };
}

/** Collects the IDs of instances that are unlisted even though their target passes its check. */
function wronglyUnlisted(cluster: CheckerCluster): string[] {
  const ids: string[] = [];
  cluster.view.subscribe(({ instances }) => {
    for (const { previous, current } of instances)
      if (previous?.isListed && !current?.isListed && !cluster.targets.has(previous.id))
        ids.push(previous.id);
  });
  return ids;
}

test("a refused connection is unlisted within 6 s and a hanging target within 10 s, at any phase", async () => {
  for (const [fault, limitMs] of [
    ["critical", 6000],
    ["hanging", 10_000],
  ] as const) {
    for (let seed = 1; seed <= 25; seed++) {
      const { cluster } = await startListed(1, 1, seed);
      await cluster.time.advanceSettled((seed - 1) * 200);
      cluster.targets.set("i0", fault);
      await cluster.timeUntil(() => !cluster.isListed("i0"), limitMs);
    }
  }
});

test("one failed probe changes nothing, and a recovery takes two successes", async () => {
  const { cluster } = await startListed(1);
  const { revision, probeCount } = cluster;
  cluster.targets.set("i0", "critical");
  await cluster.timeUntil(() => cluster.probeCount > probeCount);
  cluster.targets.delete("i0");
  await cluster.time.advanceSettled(20_000);
  assert.equal(cluster.revision, revision);

  cluster.targets.set("i0", "critical");
  await cluster.timeUntil(() => !cluster.isListed("i0"));
  const before = cluster.probeCount;
  cluster.targets.delete("i0");
  await cluster.timeUntil(() => cluster.isListed("i0"));
  assert.equal(cluster.probeCount - before, 2);
});

test("steady states write nothing, even though the reasons change and checkers come and go", async () => {
  const { cluster } = await startListed(20, 3);
  cluster.targets.set("i0", "critical").set("i1", "warning");
  await cluster.time.advanceSettled(15_000);
  const { writeCount, probeCount } = cluster;
  cluster.members[0]!.fail("killed");
  await cluster.time.advanceSettled(30_000);
  cluster.members[0]!.heal();
  await cluster.time.advanceSettled(30_000);
  assert.ok(cluster.probeCount > probeCount + 200);
  assert.equal(cluster.writeCount, writeCount);
});

test("a flapping instance is held for 10 s, doubling, unless it is the last one", async () => {
  const { cluster } = await startListed(2);
  const holdMs = async (): Promise<number> => {
    cluster.targets.set("i0", "critical");
    await cluster.timeUntil(() => !cluster.isListed("i0"));
    cluster.targets.delete("i0");
    await cluster.timeUntil(
      () => cluster.view.local.instance("web", "i0")?.checks[0]?.state === "passing",
    );
    return await cluster.timeUntil(() => cluster.isListed("i0"));
  };
  const holds: number[] = [];
  for (let count = 0; count < 5; count++) holds.push(Math.round((await holdMs()) / 1000));
  assert.deepEqual(holds, [0, 0, 10, 20, 40]);

  cluster.time.after(20_000, () => cluster.targets.set("i1", "critical"));
  assert.ok((await holdMs()) < 20_000);
  assert.equal(cluster.isListed("i1"), false);

  cluster.targets.delete("i1");
  await cluster.time.advanceSettled(300_000);
  assert.equal(await holdMs(), 0);
});

test("a critical instance is deregistered, but not on the strength of a stale state", async () => {
  const cluster = new CheckerCluster(1, 1);
  for (const id of ["dead", "recovered"]) {
    cluster.targets.set(id, "critical");
    cluster.register(id, { deregisterAfterMs: 60_000 });
  }
  await cluster.time.advanceSettled(50_000);
  cluster.members[0]!.fail("killed");
  cluster.targets.delete("recovered");
  await cluster.time.advanceSettled(60_000);
  assert.equal(cluster.view.local.instances("web").length, 2);
  cluster.members[0]!.heal();
  await cluster.time.advanceSettled(10_000);
  assert.deepEqual(
    cluster.view.local.instances("web").map(({ id, isListed }) => [id, isListed]),
    [["recovered", true]],
  );
});

const DEFINITION = "kvorum/catalog/services/web/i0/definition";

test("an instance whose definition becomes invalid is unlisted until it is checked again", async () => {
  for (const value of ["{", '{"address":"a:1","checks":[{"type":"typo"}]}']) {
    const { cluster } = await startListed(2, 3);
    const { writeCount } = cluster;
    cluster.commit([[DEFINITION, value]]);
    const { state, reasons } = cluster.view.local.instance("web", "i0")!;
    assert.deepEqual([state, reasons], ["critical", ["the definition is invalid"]]);
    await cluster.timeUntil(() => !cluster.isListed("i0"), 500);
    await cluster.time.advanceSettled(10_000);
    assert.deepEqual([cluster.writeCount - writeCount, cluster.isListed("i1")], [1, true]);
    cluster.commit([["services/web/i0", "a:1"]]);
    await cluster.timeUntil(() => !cluster.isListed("i0"), 500);

    cluster.register("i0");
    assert.equal(cluster.view.local.instance("web", "i0")!.state, "critical");
    await cluster.timeUntil(() => cluster.isListed("i0"), 500);
  }
});

test("an instance whose definition has a later version is left to that release", async () => {
  const { cluster } = await startListed(1, 3);
  const { writeCount } = cluster;
  cluster.commit([[DEFINITION, '{"version":4,"address":"a:1","checks":[{"type":"new"}]}']]);
  await cluster.time.advanceSettled(30_000);
  const { isListed, reasons } = cluster.view.local.instance("web", "i0")!;
  assert.deepEqual([cluster.writeCount, isListed], [writeCount, true]);
  assert.deepEqual(reasons, ["only a later release can check this instance"]);
  assert.match(cluster.view.unreadable.get(DEFINITION)!, /version 4; upgrade/);
});

test("a checker that cannot reach its targets resigns before it unlists any", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster } = await startListed(60, 3, seed);
    const wrong = wronglyUnlisted(cluster);
    await cluster.time.advanceSettled(seed * 3000);
    cluster.members[0]!.fail("blind");
    await cluster.time.advanceSettled(80_000);
    assert.deepEqual(wrong, [], `seed ${seed}`);
    assert.equal(cluster.members[0]!.resignations, 2);
  }
});

test("if all targets really fail, the last checker unlists them within 12 s", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, ids } = await startListed(60, 3, seed);
    for (const id of ids) cluster.targets.set(id, "critical");
    await cluster.timeUntil(() => !ids.some((id) => cluster.isListed(id)), 12_000);
    assert.equal(cluster.view.checkers.size, 1);
  }
});

const seeds = testSeeds("1-15");

test(`member faults never unlist a healthy instance, nor keep a dead one (seeds ${seeds[0]}-${seeds.at(-1)})`, async () => {
  const faults: readonly Condition[] = ["killed", "paused", "partitioned"];
  for (const seed of seeds) {
    const { cluster, ids } = await startListed(8 + (seed % 3) * 16, 3, seed);
    const { random, time } = cluster;
    const wrong = wronglyUnlisted(cluster);
    for (const id of ids.slice(0, 6)) {
      const member = cluster.members[random.below(3)]!;
      const [fault, electionMs] = [faults[random.below(3)]!, random.below(2) * 2000];
      // Many faults are over before the lease expires, so the member's late writes are not fenced.
      const faultMs = random.below(14_000);
      member.fail(fault, electionMs);
      time.after(faultMs, () => member.heal());
      await time.advanceSettled(random.below(5000));
      cluster.targets.set(id, "critical");
      const limitMs = 6000 + 5000 + electionMs;
      await assert.doesNotReject(
        cluster.timeUntil(() => !cluster.isListed(id), limitMs),
        `seed ${seed}: ${fault}`,
      );
      await time.advanceSettled(faultMs);
      await cluster.timeUntil(() => cluster.view.checkers.size === 3);
      await time.advanceSettled(3000);
    }
    assert.deepEqual(wrong, [], `seed ${seed}`);
  }
});

test("a check's deregistration delay applies only while that check is critical", async () => {
  const cluster = new CheckerCluster(1, 1);
  const checks = [
    { type: "tcp", deregisterAfterMs: 60_000 },
    { type: "ttl", ttlSeconds: 10 },
  ] as const;
  cluster.register("i0", { checks });
  await cluster.time.advanceSettled(120_000);
  assert.ok(cluster.keys.has(DEFINITION));
  cluster.targets.set("i0", "critical");
  const elapsedMs = await cluster.timeUntil(() => !cluster.keys.has(DEFINITION));
  assert.ok(elapsedMs >= 60_000 && elapsedMs <= 67_000, `${elapsedMs} ms`);
});

test("retryIntervalMs spaces the failures, and failuresBeforeWarning reports them earlier", async () => {
  const cluster = new CheckerCluster(1, 1);
  const thresholds = { failuresBeforeWarning: 2, failuresBeforeCritical: 4 };
  cluster.register("i0", { checks: [{ type: "tcp", retryIntervalMs: 5000, ...thresholds }] });
  await cluster.timeUntil(() => cluster.isListed("i0"));
  cluster.targets.set("i0", "critical");
  await cluster.timeUntil(() => cluster.view.local.instance("web", "i0")!.state === "warning");
  const elapsedMs = await cluster.timeUntil(() => !cluster.isListed("i0"));
  assert.ok(Math.abs(elapsedMs - 10_000) <= 100, `${elapsedMs} ms`);
});

test("a member of an earlier release is not assigned an instance that it cannot read", () => {
  const record = { name: "m", canProbe: true, ...DEFAULT_LAYOUT };
  const withMethod = (method: string) =>
    parseDefinition({ address: "a:1", checks: [{ type: "http", url: "/", method }] });
  const web = { service: "web", id: "1" };
  assert.equal(canCheck(record, web, withMethod("GET")), true);
  assert.equal(canCheck(record, web, withMethod("POST")), false);
  assert.equal(canCheck({ ...record, definitionVersion: 2 }, web, withMethod("POST")), true);
  assert.doesNotMatch(encodeDefinition(withMethod("GET")), /version/);
  assert.match(encodeDefinition(withMethod("POST")), /^{"version":2,/);
});
