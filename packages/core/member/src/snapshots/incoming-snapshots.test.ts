import assert from "node:assert/strict";
import { test } from "node:test";
import { SnapshotRejected } from "@kvorum/peer";
import { Histogram } from "@kvorum/telemetry";
import { exportDatabase } from "../disk/database-export.ts";
import { FileJobs } from "../disk/file-jobs.ts";
import { StoreReplacement } from "../disk/store-replacement.ts";
import { IncomingSnapshots } from "./incoming-snapshots.ts";
import {
  SNAP_DIRECTORY,
  type SnapshotFixture,
  silentLogger,
  snapshotFixture,
  snapshotMessage,
  soonTimers,
} from "./testing/snapshot-fixture.ts";

/** The database of a leader that has applied `index` puts. */
async function leaderDatabase(index: number): Promise<Uint8Array> {
  const leader = snapshotFixture();
  for (let i = 1; i <= index; i++) leader.put(i, `k${i}`, "v");
  const database = await exportDatabase(leader.disk, { timers: soonTimers });
  assert.equal(database.index, index);
  assert.equal(database.term, 3);
  assert.deepEqual(database.confState.voters, [0xan]);
  assert.deepEqual(database.membership.removedIds, [0xdn]);
  const bytes = database.read(0, database.sizeBytes).slice();
  database.close();
  assert.deepEqual(leader.fileSystem.list(SNAP_DIRECTORY), []);
  return bytes;
}

function receiver(site: SnapshotFixture, takes: boolean) {
  const log: string[] = [];
  const files = new FileJobs();
  const replacement = new StoreReplacement({
    disk: site.disk,
    logger: silentLogger,
    failed: (error) => log.push(`failed: ${error}`),
  });
  const incoming = new IncomingSnapshots({
    snapshotArriving: () => async (install) => install(),
    disk: site.disk,
    files,
    replacement,
    engine: site.engine,
    timers: soonTimers,
    hashSeed: 0,
    logger: silentLogger,
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    metrics: { snapDbFsyncDuration: new Histogram([]), snapDbSaveDuration: new Histogram([]) },
    loop: {
      isReplacingStore: false,
      takeSnapshot: ({ snapshot }, arrived) => {
        log.push("offered");
        if (!takes) return false;
        replacement.save(snapshot!);
        replacement.install(snapshot!, arrived, () => log.push("installed"));
        return true;
      },
    },
  });
  return { incoming, log, files };
}

test("a snapshot that raft accepts replaces the store, and only its .snap file remains", async () => {
  const database = await leaderDatabase(40);
  const site = snapshotFixture();
  site.put(1, "old", "v");
  const { incoming, log } = receiver(site, true);
  const sink = incoming.open(snapshotMessage(40), null);
  for (let at = 0; at < database.length; at += 5000) sink.write(database.subarray(at, at + 5000));
  await sink.finish();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(log, ["offered", "installed"]);
  assert.equal(site.disk.store.appliedIndex, 40);
  assert.equal(site.disk.store.revision, 41);
  assert.deepEqual(site.disk.store.confState?.voters, [0xan, 0xbn]);
  assert.ok(site.disk.store.members.isRemoved(0xdn));
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), [
    "0000000000000003-0000000000000028.snap",
  ]);
});

test("a received database and its checksums are durable before the store is built", async () => {
  const database = await leaderDatabase(5);
  const fixture = snapshotFixture();
  const { simulated, engine } = fixture;
  simulated.powerLoss(() => true);
  const build: typeof engine.build = (options) => {
    assert.equal(fixture.fileSystem.list(SNAP_DIRECTORY).length, 2);
    assert.deepEqual(simulated.unsyncedChanges(), []);
    return engine.build(options);
  };
  const { incoming, log } = receiver({ ...fixture, engine: { ...engine, build } }, false);
  const sink = incoming.open(snapshotMessage(5), null);
  sink.write(database);
  await sink.finish();
  assert.deepEqual(log, ["offered"]);
});

test("a snapshot that raft ignores leaves no files, and another can be received", async () => {
  const database = await leaderDatabase(5);
  const site = snapshotFixture();
  site.put(1, "old", "v");
  const { incoming, log } = receiver(site, false);
  for (let i = 0; i < 2; i++) {
    const sink = incoming.open(snapshotMessage(5), null);
    sink.write(database);
    await sink.finish();
  }
  assert.deepEqual(log, ["offered", "offered"]);
  assert.equal(site.disk.store.revision, 2);
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
});

test("a database that is truncated, corrupt or ahead of its message never reaches raft", async () => {
  const database = await leaderDatabase(30);
  const site = snapshotFixture();
  const { incoming, log } = receiver(site, true);
  const damaged = database.slice();
  damaged[4096 * 2 + 9] = damaged[4096 * 2 + 9]! ^ 0x40;
  for (const [bytes, index] of [
    [database.subarray(0, database.length - 4096), 30],
    [damaged, 30],
    [new Uint8Array(0), 30],
    [database, 29],
  ] as const) {
    const sink = incoming.open(snapshotMessage(index), null);
    sink.write(bytes);
    await assert.rejects(sink.finish());
    assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
  }
  assert.deepEqual(log, []);
});

test("a sync that fails while the last bytes arrive aborts the snapshot", async () => {
  const site = snapshotFixture();
  const { incoming, log, files } = receiver(site, true);
  const open = site.fileSystem.open.bind(site.fileSystem);
  const syncs: ((error: Error | null) => void)[] = [];
  site.fileSystem.open = (path, mode) => {
    const file = open(path, mode);
    file.syncAsync = (callback) => syncs.push(callback);
    return file;
  };
  const sink = incoming.open(snapshotMessage(9), null);
  sink.write(new Uint8Array(16 << 20));
  assert.equal(syncs.length, 1);
  const finished = assert.rejects(sink.finish(), /lost a page/);
  files.stop();
  let hasEnded = false;
  const ended = files.ended().then(() => {
    hasEnded = true;
  });
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(hasEnded, false, "shutdown waits for the pending file sync");
  // A later sync succeeds, because the OS reports a failed page write only once.
  for (const later of syncs.splice(1)) later(null);
  syncs[0]!(new Error("lost a page"));
  await finished;
  await ended;
  assert.deepEqual(log, []);
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
});

test("open() accepts one snapshot at a time, and abort() allows the next", () => {
  const site = snapshotFixture();
  const { incoming } = receiver(site, true);
  const sink = incoming.open(snapshotMessage(9), null);
  assert.throws(() => incoming.open(snapshotMessage(9), null), SnapshotRejected);
  sink.write(new Uint8Array(100));
  sink.abort();
  assert.deepEqual(site.fileSystem.list(SNAP_DIRECTORY), []);
  incoming.open(snapshotMessage(9), null).abort();
  assert.throws(
    () => incoming.open({ ...snapshotMessage(9), snapshot: null }, null),
    SnapshotRejected,
  );
});

test("a duplicate snapshot is rejected until the previous one is durable", async (t) => {
  const site = snapshotFixture();
  const { incoming, log } = receiver(site, true);
  const flush = t.mock.method(site.disk.backend, "flush", () => {});
  const sink = incoming.open(snapshotMessage(40), null);
  sink.write(await leaderDatabase(40));
  await sink.finish();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(log, ["offered", "installed"]);
  assert.throws(() => incoming.open(snapshotMessage(40), null), SnapshotRejected);
  flush.mock.calls[0]!.arguments[0]!(null);
  incoming.open(snapshotMessage(40), null).abort();
});
