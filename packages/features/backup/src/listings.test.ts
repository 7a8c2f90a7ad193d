/** How much of the archive the members list, while they run and when they stop. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultWorld } from "@kvorum/testkit/faults";
import { LISTING_CHECK_INTERVALS } from "./limits.ts";
import { FLUSH_TIMEOUT_MS } from "./member/limits.ts";
import { Checks } from "./testing/simulation/checks.ts";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";

type Listed = { readonly name: string; readonly sizeBytes: number }[];

/** Runs a cluster with steady writes, until it has several snapshots. */
async function start(fullIntervalMs = 8000) {
  const world = new FaultWorld(1);
  const cluster = new ModelCluster(world, { ...SETTINGS, fullIntervalMs });
  const { store, members } = cluster;
  const listings = {
    fullCount: 0,
    fullDelayMs: 0,
    folderDelayMs: 0,
    /** The number of segments that partial listings have returned. */
    segmentsCount: 0,
    /** Changes the result of a request with `start-after`. */
    distort: (objects: Listed) => objects,
  };
  const connect = store.connect.bind(store);
  store.connect = (process) => {
    const client = connect(process);
    return {
      ...client,
      async list() {
        listings.fullCount++;
        await process.sleep(listings.fullDelayMs);
        return client.list();
      },
      async listFolder(folder, after) {
        if (listings.folderDelayMs > 0) await process.sleep(listings.folderDelayMs);
        const { objects, folders } = await client.listFolder(folder, after);
        listings.segmentsCount += objects.filter(({ name }) => name.endsWith(".seg")).length;
        return { objects: after === undefined ? objects : listings.distort(objects), folders };
      },
    };
  };
  for (const member of members) member.start();
  const stopWriting = world.every([400, 600], () => cluster.write());
  await world.run(48_000);
  // Two segments follow the newest snapshot.
  const isSegment = (name: string) => name.endsWith(".seg");
  while (![...store.objects.keys()].slice(-2).every(isSegment)) await world.run(10);
  listings.fullCount = 0;
  const writer = members.find(({ backups }) => backups!.isWriter)!;
  const segments = () => [...store.objects.keys()].filter(isSegment);
  const checks = new Checks(cluster);

  /** Stops a standby that alone can archive the last write. Returns how long that took. */
  async function stopStandby(): Promise<number> {
    stopWriting();
    writer.process!.kill();
    cluster.write();
    await world.run(100);
    listings.fullCount = 0;
    const startMs = world.nowMs;
    await world.finish(members.find((member) => member !== writer)!.stop());
    await checks.checkLatest("graceful stop", cluster.lastIndex, "");
    assert.doesNotMatch(world.trace.join("\n"), /before shutdown|cleanup failed/);
    return world.nowMs - startMs;
  }

  /** Loses an old segment, and makes the writer report that it has yet to search for holes. */
  async function makeHole(): Promise<void> {
    const status = writer.backups!.status.bind(writer.backups);
    writer.backups!.status = () => ({ ...status(), neededIndex: null });
    const count = segments().length;
    await world.run(10_000);
    store.lose(segments()[count + 1]!);
  }
  return { world, cluster, writer, listings, segments, checks, stopWriting, stopStandby, makeHole };
}

test("the writer's periodic checks share one listing", async () => {
  const { world, listings } = await start(3_600_000);
  await world.run(LISTING_CHECK_INTERVALS * SETTINGS.segmentIntervalMs);
  assert.equal(listings.fullCount, 1);
});

test("a stopping standby lists only the newest segments", async () => {
  const { listings, segments, stopStandby } = await start();
  await stopStandby();
  assert.equal(listings.fullCount, 0);
  assert.ok(listings.segmentsCount < segments().length / 2, `${listings.segmentsCount} segments`);
});

for (const [name, distort] of Object.entries<(objects: Listed) => Listed>({
  "an error": () => assert.fail("start-after is not implemented"),
  "an empty result": () => [],
  "a gap": (objects) => objects.toSpliced(-2, 1),
  "a late start": (objects) => objects.slice(-1),
})) {
  test(`a stopping standby lists all segments after ${name}`, async () => {
    const { listings, segments, stopStandby } = await start();
    listings.distort = distort;
    await stopStandby();
    assert.ok(listings.fullCount === 1 || listings.segmentsCount > segments().length);
  });
}

test("a stopping standby uses the full listing if each request is slow", async () => {
  const { listings, stopStandby } = await start();
  listings.fullDelayMs = listings.folderDelayMs = 4000;
  await stopStandby();
});

test("a stopping standby uses a slow partial listing if the full one is slower", async () => {
  const { listings, stopStandby } = await start();
  listings.folderDelayMs = 1000;
  listings.fullDelayMs = 12_000;
  await stopStandby();
});

test("a stopping standby fills a hole that the writer has not ruled out", async () => {
  const { checks, makeHole, stopStandby } = await start(4000);
  await makeHole();
  await assert.rejects(checks.checkCompleteness(false), /was never archived/);
  await stopStandby();
  await checks.checkCompleteness(false);
});

test("a slow search for holes follows the last writes, and does not reach the shutdown's limit", async () => {
  const { world, listings, makeHole, stopStandby } = await start(4000);
  await makeHole();
  listings.fullDelayMs = 12_000;
  assert.ok((await stopStandby()) < FLUSH_TIMEOUT_MS);
  assert.match(world.trace.join("\n"), /skipped the search for holes/);
});

for (const [name, isPartialFailing] of [
  ["does not wait for the full listing", false],
  ["reuses the full listing if the partial one fails", true],
] as const) {
  test(`a member that stops during its takeover ${name}`, async () => {
    const { world, cluster, writer, listings, checks, stopWriting } = await start();
    stopWriting();
    writer.process!.kill();
    cluster.write();
    listings.fullDelayMs = 12_000;
    if (isPartialFailing) listings.distort = () => assert.fail("start-after is not implemented");
    while (listings.fullCount === 0) await world.run(10);
    if (isPartialFailing) await world.run(9000);
    const successor = cluster.members.find(
      (member) => member !== writer && member.backups!.isWriter,
    )!;
    await world.finish(successor.stop());
    assert.doesNotMatch(world.trace.join("\n"), /before shutdown|cleanup failed/);
    await checks.checkLatest("graceful stop", cluster.lastIndex, "");
  });
}
