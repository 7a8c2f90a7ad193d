/** Each sync of the WAL has a test here that fails without it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPowerLosses } from "../testing/power-losses.ts";
import { SimulatedDisk } from "../testing/simulated-file-system.ts";
import {
  asyncSync,
  content,
  create,
  directory,
  entries,
  firstSegment,
  freshDisk,
  longLog,
  metadata,
  names,
  open,
  save,
  state,
} from "../testing/wal-fixture.ts";
import { LockedLog } from "./locked-log.ts";
import { replaceLog } from "./replace-log.ts";
import { SegmentPreparer } from "./segment-preparer.ts";
import type { Wal } from "./wal.ts";

const segments = (disk: SimulatedDisk) => names(disk).filter((name) => name.endsWith(".wal"));
const SYNCS = { "sync()": async (wal: Wal) => wal.sync(), "syncAsync()": asyncSync };

test("a new log and its parent directories are durable when create() returns", () => {
  const disk = new SimulatedDisk();
  create(disk);
  disk.powerLoss(() => false);
  assert.deepEqual(open(disk).metadata, metadata);
});

for (const [name, sync] of Object.entries(SYNCS)) {
  test(`${name} makes the entries and the segments of a cut durable`, async () => {
    for (let count = 1; count <= 10; count++) {
      const disk = freshDisk();
      const wal = create(disk);
      for (let index = 1; index <= count; index++) {
        wal.append({ entries: entries(index, index, 1000), hardState: null });
        await sync(wal);
      }
      assert.equal(segments(disk).length, 1 + Math.floor(count / 4));
      assert.deepEqual(wal.synced.lastEntry, { index: count, term: 1 });
      const unsynced = disk.unsyncedChanges().filter(({ path }) => path.endsWith(".wal"));
      assert.deepEqual(unsynced, []);
      disk.powerLoss(() => false);
      assert.equal(open(disk).entries.length, count);
    }
  });

  test(`${name} fails the log if any step of a cut fails`, async () => {
    for (let step = 0; ; step++) {
      const disk = freshDisk();
      const wal = create(disk);
      wal.append({ entries: entries(1, 5, 1000), hardState: null });
      let left = step;
      disk.fault = () => (left-- === 0 ? { systemCode: "EIO" } : null);
      const error = await sync(wal).catch((thrown: unknown) => thrown);
      disk.fault = null;
      if (left >= 0) return assert.equal(segments(disk).length, 2);
      assert.ok(error instanceof Error, `step ${step}`);
      assert.equal(wal.failure, error);
      assert.equal(wal.synced.lastEntry.index, 0);
    }
  });
}

test("close() makes a deferred commit index durable", () => {
  for (const isWritten of [false, true]) {
    const disk = freshDisk();
    const wal = create(disk);
    save(wal, entries(1, 3), state(1));
    save(wal, [], state(3));
    if (isWritten) wal.writeCommitIndex();
    wal.close();
    disk.powerLoss(() => false);
    assert.equal(open(disk).hardState?.commit, 3);
  }
});

test("open() makes the entries of a failed sync durable, also on a full disk", () => {
  for (const isFull of [false, true]) {
    const disk = freshDisk();
    const wal = create(disk);
    disk.fault = (operation) => (operation === "sync" ? { systemCode: "EIO" } : null);
    assert.throws(() => save(wal, entries(1, 3), state(1)));
    disk.fault = null;
    disk.processExit();
    if (isFull) disk.capacityBytes = disk.usedBytes;
    assert.equal(open(disk).entries.length, 3);
    disk.powerLoss(() => false);
    assert.equal(open(disk).entries.length, 3);
  }
});

test("a repair truncates a torn segment durably, and only after its backup is durable", () => {
  let torn: Uint8Array;
  return checkPowerLosses({
    prepare: (disk) => {
      const wal = create(disk);
      save(wal, entries(1, 1, 1500), null);
      wal.close();
      const file = disk.fileSystem().open(`${directory}/${firstSegment}`, "write");
      file.write(1024, new Uint8Array(1024));
      torn = content(disk, firstSegment);
    },
    run: (disk) => LockedLog.open({ fileSystem: disk.fileSystem(), directory }).close(),
    check: (disk, isComplete) => {
      if (content(disk, firstSegment).length === torn.length) assert.ok(!isComplete);
      else assert.deepEqual(content(disk, `${firstSegment}.broken`), torn);
    },
  });
});

test("a preallocated segment leaves nothing for the log's next sync to flush", async () => {
  const disk = freshDisk();
  const preparer = new SegmentPreparer({ fileSystem: disk.fileSystem(), directory: "/data" });
  preparer.advance({ allowedBytes: 4096, roomBytes: 4096 });
  await new Promise(setImmediate);
  assert.equal(preparer.take()?.sizeBytes(), 4096);
  assert.deepEqual(
    disk.unsyncedChanges().filter(({ kind }) => kind !== "name"),
    [],
  );
});

test("an abandoned segment's descriptor is not freed for reuse while zeros are written to it", async () => {
  const fileSystem = freshDisk().fileSystem();
  const openFile = fileSystem.open.bind(fileSystem);
  let closes = 0;
  fileSystem.open = (path, mode) =>
    Object.assign(openFile(path, mode), { close: () => void closes++ });
  const preparer = new SegmentPreparer({ fileSystem, directory: "/data" });
  preparer.advance({ allowedBytes: 4096, roomBytes: 4096 });
  assert.deepEqual([preparer.take(), closes], [null, 0]);
  await new Promise(setImmediate);
  assert.equal(closes, 1);
});

for (const [name, build] of Object.entries({ "one segment": create, "many segments": longLog })) {
  test(`replaceLog() of ${name} can be repeated after a power loss at any step`, () => {
    const snapshot = { index: 500, term: 2, confState: null };
    const run = (disk: SimulatedDisk) =>
      replaceLog({ fileSystem: disk.fileSystem(), directory, metadata, snapshot });
    let oldBytes = 0;
    return checkPowerLosses({
      prepare: (disk) => {
        build(disk).close();
        disk.fileSystem().open(`${directory}/notes`, "create").close();
        oldBytes = content(disk, firstSegment).length;
      },
      run,
      check: (disk, isComplete) => {
        const found = segments(disk);
        assert.ok(found.length > 0, "a member without a segment would bootstrap a cluster");
        if (found[0] === firstSegment && content(disk, firstSegment).length !== oldBytes)
          assert.ok(found.length <= 2, "only the last old segment may follow the new one");
        if (!isComplete) run(disk);
        assert.deepEqual(names(disk), [firstSegment, "notes"]);
        assert.deepEqual(open(disk, snapshot).hardState, state(500, 2, 0n));
      },
    });
  });
}
