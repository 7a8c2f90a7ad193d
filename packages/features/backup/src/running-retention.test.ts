/** Retention while the destination is full, and while `backup verify` or `backup list` reads the archive. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { fullDataName, manifestName } from "@kvorum/archive";
import { FaultWorld } from "@kvorum/testkit/faults";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { loadModel } from "./testing/simulation/model-state.ts";
import { Reader } from "./testing/simulation/reader.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";
import { checkListed, verifyListed } from "./verify/verify-listed.ts";
import { stateOf } from "./writer/status.ts";

/** Runs a cluster with steady writes for a minute. */
async function start(retentionMs: number) {
  const world = new FaultWorld(1);
  const settings = { ...SETTINGS, fullIntervalMs: 8000, retentionMs, keepDaily: 0 };
  const cluster = new ModelCluster(world, settings);
  const { members, store } = cluster;
  const destination = { maxObjects: Number.POSITIVE_INFINITY };
  const connect = store.connect.bind(store);
  store.connect = (process) => {
    const client = connect(process);
    return {
      ...client,
      create: (name, source) =>
        store.objects.size < destination.maxObjects
          ? client.create(name, source)
          : Promise.reject(new Error("ENOSPC")),
    };
  };
  for (const member of members) member.start();
  world.every([400, 600], () => cluster.write());
  await world.run(60_000);
  const status = () => members.find(({ backups }) => backups?.isWriter)!.backups!.status();
  const { archive } = new Reader(cluster);
  /** Lists the archive now, and returns functions that verify the first chain of that listing. */
  const list = async () => {
    const chains = await archive.chains();
    const context = { archive, load: loadModel, workDirectory: "" };
    const verify = () => verifyListed(context, chains[0]!, chains, () => world.nowMs);
    const check = () => checkListed(context, chains[0]!, chains, () => world.nowMs);
    return { chain: chains[0]!, verify, check };
  };
  return { world, cluster, store, destination, status, list };
}

test("a shorter retention frees a full destination, and the backups resume", async () => {
  const { world, cluster, store, destination, status } = await start(3_600_000);
  destination.maxObjects = store.objects.size;
  await world.run(10_000);
  assert.match(status().errors.segment!, /ENOSPC/);
  for (const member of cluster.members) member.process!.kill();
  Object.assign(cluster, { settings: { ...cluster.settings, retentionMs: 10_000 } });
  for (const member of cluster.members) member.start();
  const { lastIndex } = cluster;
  await world.run(30_000);
  assert.equal(stateOf(status()), "ok");
  assert.ok(status().archived!.index >= lastIndex);
});

test("a retention that fails during an outage is logged, and does not outlast it", async () => {
  const { world, store, status } = await start(20_000);
  const heal = store.startOutage();
  await world.run(20_000);
  assert.equal(world.trace.filter((line) => /could not remove expired/.test(line)).length, 1);
  assert.equal(status().errors.retention, undefined);
  heal();
});

test("objects that expire during a verification are not damage", async () => {
  const { world, store, list } = await start(20_000);
  const { chain, verify, check } = await list();
  await world.run(20_000);
  assert.ok(!store.objects.has(chain.segments[0]!.name));
  assert.deepEqual((await verify())!.problems, []);
  assert.deepEqual((await check())!.damage, []);

  const lost = [...store.objects.keys()].filter((name) => name.endsWith(".seg")).at(-3)!;
  store.lose(lost);
  assert.deepEqual(
    (await verify())!.problems.map(({ object }) => object),
    [lost],
  );
  assert.deepEqual(
    (await check())!.damage.map(({ object }) => object),
    [lost],
  );
});

test("an expired snapshot may be removed during a verification, but not the newest segment", async () => {
  const { world, cluster, store, list } = await start(20_000);
  for (const member of cluster.members) member.process!.kill();
  await world.run(60_000);
  const first = await list();
  const full = first.chain.fulls[0]!;
  store.lose(manifestName(full.chain, full.index));
  for (const part of ["db", "v2"] as const) store.lose(fullDataName(full, part));
  assert.deepEqual((await first.verify())!.problems, []);

  const { chain, verify } = await list();
  store.lose(chain.segments.at(-1)!.name);
  assert.equal((await verify())!.problems.length, 1);
});

test("a chain may vanish during a verification only if it has expired and another remains", async () => {
  const { world, cluster, store, list } = await start(20_000);
  const { chain, verify } = await list();
  const mount = store.unmount();
  await world.run(10_000);
  for (const member of cluster.members) member.process!.kill();
  for (const member of cluster.members) member.start();
  await world.run(4000);
  assert.notEqual((await list()).chain.name, chain.name);
  assert.ok(world.nowMs - chain.fulls.at(-1)!.timeMs < 20_000);
  assert.notDeepEqual((await verify())!.problems, []);
  await world.run(20_000);
  assert.equal(await verify(), null);
  mount();
  store.unmount();
  assert.notDeepEqual((await verify())!.problems, []);
});
