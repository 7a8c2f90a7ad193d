/** One member of a shared directory has a shorter retention, which it applies to all chains. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { holesAt, parseLocation, parseName } from "@kvorum/archive";
import { FaultWorld } from "@kvorum/testkit/faults";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { Reader } from "./testing/simulation/reader.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";

const LISTING_CHECK_MS = 70_000;

/** Archives a day's last snapshot and a later one, and restarts a member with a shorter retention. */
async function shortenRetention() {
  const world = new FaultWorld(1);
  const settings = {
    ...SETTINGS,
    location: parseLocation("/backups"),
    fullIntervalMs: SETTINGS.retentionMs,
    keepDaily: 5,
    verifyIntervalMs: 10_000,
  };
  const cluster = new ModelCluster(world, settings);
  cluster.keepsWholeLog = true;
  const [first, second, shortened] = cluster.members;
  const others = [first!, second!];
  const heals = cluster.members.map(({ host }) => host.shiftClock(-86_400_000));
  for (const member of cluster.members) member.start();
  world.every([1000, 3000], () => cluster.write());
  const backUp = async (members = cluster.members) => {
    await world.run(10_000);
    for (const { backups } of members) await world.finish(backups!.backUpNow());
  };
  await backUp([first!]);
  for (const heal of heals) heal();
  await world.run(5000);
  await backUp();
  await world.run(40_000);

  const removed: string[] = [];
  cluster.store.onRemove = (name) => void removed.push(name);
  const statuses = () => others.map(({ backups }) => backups!.status());
  const chains = statuses().map(({ chain }) => chain);
  await world.finish(shortened!.stop());
  Object.assign(cluster, { settings: { ...settings, retentionMs: 30_000 } });
  shortened!.start();
  await world.run(5000);
  cluster.write();
  await world.run(2 * LISTING_CHECK_MS);
  return { world, cluster, shortened: shortened!, others, removed, chains, statuses, backUp };
}

test("objects that a shorter retention has removed are neither damage nor a hole", async () => {
  const { world, cluster, removed, chains, statuses } = await shortenRetention();
  const segments = removed.filter((name) => name.startsWith(chains[0]!) && name.endsWith(".seg"));
  assert.ok(segments.length > 0);
  assert.deepEqual(
    statuses().map(({ chain, errors, holes }) => ({ chain, errors, holes })),
    chains.map((chain) => ({ chain, errors: {}, holes: [] })),
  );
  assert.deepEqual(holesAt(await new Reader(cluster).archive.chains(), world.nowMs), []);
  const indexes = [...cluster.store.objects.keys()]
    .map((name) => parseName(name)!)
    .filter(({ chain, kind }) => chain === chains[0] && kind === "segment")
    .map(({ index }) => index);
  assert.ok(Math.min(...indexes) > parseName(segments.at(-1)!)!.index, "they were archived again");
});

test("the retention of a member that has stopped does not hide a later loss", async () => {
  const { world, cluster, shortened, others, chains, statuses, backUp } = await shortenRetention();
  await world.finish(shortened.stop());
  await backUp(others);
  const old = [...cluster.store.objects.keys()].filter((name) => name.startsWith(chains[0]!));
  await backUp(others);
  await backUp(others);
  await world.run(LISTING_CHECK_MS);
  for (const name of old) cluster.store.lose(name);
  const endMs = world.nowMs + LISTING_CHECK_MS;
  while (statuses()[0]!.errors.damage === undefined) {
    assert.ok(world.nowMs < endMs, "the loss was not reported");
    await world.run(500);
  }
});
