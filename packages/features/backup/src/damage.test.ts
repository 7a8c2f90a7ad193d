/** How the writer and `backup list` react to specific faults of the destination. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { manifestName, parseLocation, summarize } from "@kvorum/archive";
import { SketchedArchive } from "@kvorum/archive/testing";
import { FaultWorld } from "@kvorum/testkit/faults";
import { Checks } from "./testing/simulation/checks.ts";
import { ModelCluster } from "./testing/simulation/cluster.ts";
import { checkDetection, HARMS } from "./testing/simulation/detection.ts";
import { Reader } from "./testing/simulation/reader.ts";
import { SETTINGS } from "./testing/simulation/scenario.ts";
import { ChainAudit } from "./writer/chain-audit.ts";
import type { BackupSettings } from "./writer/protocol.ts";
import { stateOf } from "./writer/status.ts";

const INTERVAL_MS = SETTINGS.segmentIntervalMs;

/** Starts a cluster whose chains have one snapshot and three segments. */
async function start(settings: Partial<BackupSettings> = {}) {
  const world = new FaultWorld(1);
  const cluster = new ModelCluster(world, { ...SETTINGS, fullIntervalMs: 3_600_000, ...settings });
  const { members, store } = cluster;
  const run = (intervals: number) => world.run(intervals * INTERVAL_MS);
  const writer = () => members.find(({ backups }) => backups?.isWriter)!.backups!;
  const names = (suffix: string) =>
    [...store.objects.keys()].filter((name) => name.endsWith(suffix));
  async function write(intervals: number, count = 2): Promise<void> {
    for (let i = 0; i < intervals; i++) {
      for (let j = 0; j < count; j++) cluster.write();
      await run(1);
    }
  }
  async function restart(whileStopped: () => void): Promise<void> {
    for (const member of members) member.process?.kill();
    whileStopped();
    for (const member of members) member.start();
    await run(4.5);
  }
  await restart(() => {});
  await write(3);
  const takeFull = () => world.finish(writer().backUpNow());
  const { chain } = writer().status();
  return {
    world,
    cluster,
    store,
    checks: new Checks(cluster),
    chain: chain!,
    run,
    writer,
    names,
    write,
    restart,
    takeFull,
  };
}

for (const harm of HARMS) {
  test(`"${harm}" ends "ok" in time, and is repaired`, async () => {
    const { cluster, checks, run, writer } = await start({
      verifyIntervalMs: harm === "changed bytes" ? 20_000 : 0,
    });
    await checkDetection(cluster, harm);
    await run(6);
    assert.equal(stateOf(writer().status()), "ok");
    await checks.checkLatest("repair", cluster.lastIndex, "");
  });
}

for (const suffix of [".json", ".seg"]) {
  test(`the listing notices the loss of the first ${suffix} file before it has expired`, async () => {
    const { world, store, names, run, takeFull } = await start();
    await takeFull();
    await run(2);
    const [lost] = names(suffix);
    store.lose(lost!);
    await run(30);
    assert.match(world.trace.join("\n"), new RegExp(`is damaged.*${lost} is missing`));
  });
}

test("the writer reads one byte per interval, and one more per upload", async () => {
  const { store, restart, run, write } = await start();
  const lengths: number[] = [];
  const connect = store.connect.bind(store);
  store.connect = (process) => {
    const client = connect(process);
    return {
      ...client,
      read(name, offset, length) {
        lengths.push(length);
        return client.read(name, offset, length);
      },
    };
  };
  await restart(() => {});
  lengths.length = 0;
  await write(4);
  await run(6);
  assert.deepEqual(lengths, Array(10 + 4).fill(1));
});

for (const url of ["s3://bucket", "/backups"]) {
  test(`${url}: entries that were uploaded under a missing mount are archived again`, async () => {
    const { store, checks, run, write } = await start({ location: parseLocation(url) });
    let mount = (): void => assert.fail("nothing was uploaded");
    store.onCreate = () => {
      store.onCreate = () => {};
      mount = store.unmount();
    };
    // These writes fill several WAL segments, which the members purge as soon as they may.
    await write(3, 20);
    assert.equal(checks.okWriters(), null);
    mount();
    await run(10);
    await checks.checkCompleteness(false);
  });
}

for (const position of ["a gap", "the next chain"]) {
  test(`the list reports a corrupt segment before ${position}, and the hole that it leaves`, async () => {
    const { cluster, store, checks, names, restart, write } = await start();
    await write(4, 20);
    const segments = names(".seg");
    const corrupt = segments[1]!;
    // The new chain starts at the end of the old one, whose first segments the logs no longer have.
    await restart(() => store.lose(segments[2]!));
    if (position === "the next chain") {
      for (const name of segments.slice(1)) store.lose(name);
    }
    // A segment that fills a hole can end after the first snapshot of the next chain.
    await write(1);
    const name =
      position === "a gap"
        ? corrupt
        : corrupt.replace(/\w+\.seg$/, names(".seg").at(-1)!.slice(-20));
    store.objects.set(name, Buffer.from("corrupt"));
    const { archive } = new Reader(cluster);
    const [listed] = await summarize(archive, await archive.chains(), 0);
    assert.match(listed!.problems.join(), new RegExp(`${name} is corrupt`));
    assert.equal(listed!.ranges[0]!.to.index, (await archive.header(segments[0]!)).last);
    await checks.checkCompleteness(true);
  });
}

for (const suffix of [".json", ".db.gz", ".seg"]) {
  test(`old unreadable ${suffix} files are reported, and the chain continues`, async () => {
    const { cluster, chain, names, restart, takeFull, write, writer } = await start({
      verifyIntervalMs: 40_000,
    });
    const old = names(suffix);
    await takeFull();
    await restart(() => old.forEach(cluster.deny, cluster));
    await write(2);
    const status = writer().status();
    assert.deepEqual([stateOf(status), status.chain, names(".damaged")], ["ok", chain, []]);
    assert.ok(status.unreadable!.includes(`${old.at(-1)} is unreadable: 403`));
    const reader = new Reader(cluster, cluster.unreadable);
    const { index } = await reader.restore(await reader.archive.chains(), { kind: "latest" }, "");
    assert.equal(index, cluster.lastIndex);
  });

  test(`an unreadable ${suffix} file that the latest state needs starts a new chain`, async () => {
    const { cluster, chain, names, restart, writer } = await start();
    await restart(() => cluster.deny(names(suffix).at(-1)!));
    assert.notEqual(writer().status().chain, chain);
    assert.deepEqual([stateOf(writer().status()), names(".damaged")], ["ok", []]);
  });
}

test("a new chain records that an unreadable chain was ahead of the cluster", async () => {
  const { cluster, store, names, restart } = await start();
  const ahead = "20200101T000000Z-00000001";
  await restart(() => {
    store.objects.clear();
    store.objects.set(manifestName(ahead, 1000), Buffer.alloc(1));
    cluster.deny(manifestName(ahead, 1000));
  });
  assert.deepEqual(JSON.parse(`${store.objects.get(names(".json").at(-1)!)}`).chainsAhead, [ahead]);
});

test("objects that retention has removed are not reported as lost", async () => {
  const { world, chain, names, run, takeFull, write, writer } = await start({
    retentionMs: 5 * INTERVAL_MS,
  });
  const [first] = names(".seg");
  await takeFull();
  await write(7);
  await takeFull();
  await run(35);
  assert.ok(!names(".seg").includes(first!));
  assert.doesNotMatch(world.trace.join("\n"), /is damaged/);
  assert.equal(writer().status().chain, chain);
});

test("verification starts a new chain if the newest snapshot has become unreadable", async () => {
  const { cluster, chain, names, run, writer } = await start({
    verifyIntervalMs: 10 * INTERVAL_MS,
  });
  cluster.deny(names(".db.gz")[0]!);
  await run(15);
  assert.notEqual(writer().status().chain, chain);
  assert.equal(stateOf(writer().status()), "ok");
});

test("a snapshot that is truncated after its upload was read back is replaced", async () => {
  const { store, chain, names, run, takeFull, writer } = await start();
  store.onCreate = (name) => {
    if (name.startsWith(chain) && name.endsWith(".json"))
      store.objects.set(names(".db.gz").at(-1)!, Buffer.alloc(0));
  };
  await assert.rejects(takeFull(), /no intact chain/);
  await run(2);
  assert.notEqual(writer().status().chain, chain);
  assert.equal(stateOf(writer().status()), "ok");
});

test("an unreadable snapshot at the requested index is not reported as damage", async () => {
  const { world, cluster, chain, names, run, takeFull, writer } = await start();
  await takeFull();
  await run(2);
  cluster.deny(names(".db.gz").at(-1)!);
  await takeFull();
  assert.notEqual(writer().status().chain, chain);
  assert.doesNotMatch(world.trace.join("\n"), /is damaged/);
});

test("an unreadable segment that a snapshot has replaced does not retain the log", async () => {
  const { cluster, store, chain, names, run, takeFull, write, writer } = await start();
  store.onCreate = (name) => {
    if (name.endsWith(".json")) cluster.deny(names(".seg").at(-1)!);
  };
  await takeFull();
  await write(3);
  await run(2);
  const status = writer().status();
  assert.deepEqual([status.chain, status.neededIndex], [chain, cluster.lastIndex]);
});

test("the log of an upload is retained if the next probe does not find it", async () => {
  const { store, names, run, writer } = await start();
  const { neededIndex } = writer().status();
  store.lose(names(".seg").at(-1)!);
  await run(1);
  const status = writer().status();
  assert.deepEqual([stateOf(status), status.neededIndex], ["damaged", neededIndex]);
});

test("a failed probe is repeated for the objects that it has found", async () => {
  const sketch = new SketchedArchive();
  sketch.startChain();
  const { objects } = sketch.destination;
  const audit = new ChainAudit(sketch.archive);
  const segments = [sketch.segment(1, 1), sketch.segment(1, 1), sketch.segment(1, 1)] as const;
  for (const name of segments) audit.addSegment(name, objects.get(name)!.length);
  const probe = async () => (await audit.probe(segments[2])).map(({ object }) => object);
  objects.delete(segments[0]);
  assert.deepEqual(await probe(), [segments[0]]);
  objects.delete(segments[1]);
  assert.deepEqual(await probe(), segments.slice(0, 2));
});

test("the loss of the only snapshot is noticed if it precedes the first search for holes", async () => {
  const { world, cluster, store, checks, names, write } = await start({ verifyIntervalMs: 0 });
  const { members } = cluster;
  for (const member of members) member.process?.kill();
  for (const member of members) member.start();
  const hasResumed = () => world.trace.some((line) => line.includes("resumed the backup chain"));
  for (let ms = 0; ms < 10 * INTERVAL_MS && !hasResumed(); ms++) await world.run(1);
  assert.ok(hasResumed());
  for (const name of names(".db.gz")) store.objects.delete(name);
  await write(60);
  await checks.checkLatest("repair", cluster.lastIndex - 4, "");
});

test("a new chain replaces a corrupt snapshot even if its damage mark is rejected", async () => {
  const { store, chain, names, restart, takeFull } = await start();
  const connect = store.connect.bind(store);
  store.connect = (process) => {
    const destination = connect(process);
    return {
      ...destination,
      create: (name, source) =>
        name.endsWith(".damaged")
          ? Promise.reject(new Error("access denied"))
          : destination.create(name, source),
    };
  };
  await restart(() => {});
  await takeFull();
  store.corrupt(names(".db.gz").at(-1)!);
  await takeFull();
  assert.ok(!names(".json").at(-1)!.startsWith(chain));
});
