import assert from "node:assert/strict";
import { test } from "node:test";
import { CorruptionError, SeededRandom } from "@kvorum/base";
import type { raftpb, walpb } from "@kvorum/proto";
import type { StorageError } from "../errors.ts";
import { SimulatedDisk } from "../testing/simulated-file-system.ts";
import {
  asyncSync,
  content,
  create,
  directory,
  entries,
  entry,
  firstSegment,
  freshDisk,
  longLog,
  metadata,
  names,
  open,
  records,
  save,
  segmentBytes,
  shape,
  state,
} from "../testing/wal-fixture.ts";
import { readWalSnapshots } from "./locked-log.ts";
import { purgeSegments } from "./purge-segments.ts";
import type { Repair } from "./repair.ts";
import { listSegments } from "./segment-name.ts";
import { Wal } from "./wal.ts";

test("Wal.create() leaves a complete WAL or none after a power loss", () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new SeededRandom(seed);
    const disk = freshDisk();
    let countdown = random.below(12);
    disk.fault = () => (countdown-- === 0 ? { systemCode: "EIO" } : null);
    let created = true;
    try {
      create(disk);
    } catch {
      created = false;
    }
    disk.fault = null;
    disk.powerLossAtRandom(random, { kept: 1, of: 2 });
    if (created) assert.equal(open(disk).entries.length, 0, `seed ${seed}`);
    else if (Wal.exists({ fileSystem: disk.fileSystem(), directory })) open(disk).wal.close();
    else create(disk).close();
  }
});

test("Wal.create() accepts an empty directory and rejects a non-empty one", () => {
  const disk = freshDisk();
  const fileSystem = disk.fileSystem();
  fileSystem.makeDirectory(directory);
  const wal = create(disk);
  assert.throws(() => create(disk), { code: "exists" });
  wal.close();
  const other = freshDisk();
  other.fileSystem().makeDirectory(directory);
  other.fileSystem().open(`${directory}/precious`, "create").close();
  assert.throws(() => create(other), { code: "unusable" });
  assert.deepEqual(names(other), ["precious"]);
});

test("Wal.open() returns the metadata, hard state and entries", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(2));
  save(wal, [{ Type: 2, Term: 2, Index: 4, Data: null }], state(3, 2));
  wal.close();
  const opened = open(disk);
  assert.deepEqual(opened.metadata, metadata);
  assert.deepEqual(opened.hardState, state(3, 2));
  assert.equal(shape(opened.entries), "1/1 2/1 3/1 4/2");
  assert.deepEqual(opened.entries[1], entry(2));
  assert.deepEqual(opened.entries[3], { Type: 2, Term: 2, Index: 4, Data: null });
});

test("Wal.open() lets a later entry replace the entry at its index and all following ones", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 4), state(1));
  save(wal, entries(5, 7), null);
  save(wal, [entry(6, 2)], null);
  wal.close();
  assert.equal(shape(open(disk).entries), "1/1 2/1 3/1 4/1 5/1 6/2");
});

test("Wal.open() rejects a gap, a missing snapshot record and a term mismatch", () => {
  const disk = freshDisk();
  let wal = create(disk);
  save(wal, entries(1, 3), state(3));
  wal.saveSnapshot({ index: 2, term: 1, confState: null });
  wal.sync();
  wal.close();
  assert.throws(() => open(disk, { index: 3, term: 1 }), /wal: snapshot not found/);
  assert.throws(() => open(disk, { index: 2, term: 9 }), /wal: snapshot mismatch/);
  wal = open(disk, { index: 2, term: 1 }).wal;
  save(wal, [entry(9)], null);
  wal.close();
  assert.throws(
    () => open(disk, { index: 2, term: 1 }),
    (error: unknown) =>
      error instanceof CorruptionError &&
      /slice bounds out of range/.test(error.message) &&
      error.file.endsWith(firstSegment) &&
      error.offset > 0,
  );
});

test("after saveCommitIndex() and the sync that it requests, the commit index survives a power loss", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(1));
  save(wal, [], state(3));
  wal.saveCommitIndex();
  assert.equal(wal.needsSync, true);
  wal.sync();
  disk.powerLossAtRandom(new SeededRandom(1), { kept: 0, of: 1 });
  assert.deepEqual(open(disk).hardState, state(3));
});

test("a commit index change alone needs no sync and is written with the next batch", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(0));
  const syncs = (): number => disk.counts.get("sync") ?? 0;
  const before = syncs();
  save(wal, [], state(2));
  save(wal, [], state(3));
  assert.equal(wal.needsSync, false);
  assert.equal(syncs(), before);
  save(wal, [], null);
  assert.equal(syncs(), before);
  save(wal, [entry(4)], null);
  assert.equal(syncs(), before + 1, "entries are synced");
  save(wal, [], state(3, 2));
  assert.equal(syncs(), before + 2, "a new term is synced");
  save(wal, [], state(3, 2, 7n));
  assert.equal(syncs(), before + 3, "a new vote is synced");
  wal.saveSnapshot({ index: 3, term: 1, confState: null });
  wal.sync();
  assert.equal(syncs(), before + 4, "a snapshot record is synced");
  save(wal, [], state(4, 2, 7n));
  wal.close();
  assert.deepEqual(open(disk).hardState, state(4, 2, 7n), "close() writes the buffered state");
});

test("writeCommitIndex() survives a crash without a sync, and a later sync makes it durable", () => {
  const commitAfter = (finish: (wal: Wal, disk: SimulatedDisk) => void): number => {
    const disk = freshDisk();
    const wal = create(disk);
    save(wal, entries(1, 3), state(0));
    save(wal, [], state(3));
    const syncs = disk.counts.get("sync");
    wal.writeCommitIndex();
    assert.deepEqual([disk.counts.get("sync"), wal.needsSync], [syncs, false]);
    finish(wal, disk);
    return open(disk).hardState!.commit;
  };
  const withPowerLoss = (before: (wal: Wal) => void): number =>
    commitAfter((wal, disk) => {
      before(wal);
      disk.powerLoss(() => false);
    });
  const saveIndex = (wal: Wal): void => {
    wal.saveCommitIndex();
    wal.sync();
  };
  assert.equal(
    commitAfter((_, disk) => disk.processExit()),
    3,
  );
  assert.deepEqual([() => {}, saveIndex, (wal: Wal) => wal.close()].map(withPowerLoss), [0, 3, 3]);
});

test("writeCommitIndex() writes nothing while entries are not durable", () => {
  const wal = create(freshDisk());
  save(wal, [], state(0));
  wal.append({ entries: entries(1, 3), hardState: null });
  wal.append({ entries: [], hardState: state(3) });
  const { writtenBytes } = wal;
  wal.writeCommitIndex();
  assert.equal(wal.writtenBytes, writtenBytes);
});

test("writeCommitIndex() writes nothing during a sync", async () => {
  const wal = create(freshDisk());
  wal.append({ entries: entries(1, 3), hardState: state(0) });
  const synced = asyncSync(wal);
  wal.append({ entries: [], hardState: state(3) });
  const { writtenBytes } = wal;
  wal.writeCommitIndex();
  assert.equal(wal.writtenBytes, writtenBytes);
  await synced;
  wal.writeCommitIndex();
  assert.ok(wal.writtenBytes > writtenBytes);
});

test("a batch writes entries before the hard state, and omits an unchanged hard state", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 2), state(1));
  save(wal, entries(3, 3), state(1));
  save(wal, entries(4, 4), state(3));
  save(wal, entries(5, 5), null);
  wal.close();
  assert.deepEqual(
    records(disk.fileSystem()).map(({ type }) => type),
    [1, 5, 2, 2, 3, 2, 2, 3, 2],
  );
});

test("a new segment starts with crc, metadata and state records", async () => {
  for (const isAsync of [false, true]) {
    const disk = freshDisk();
    const wal = create(disk);
    const write = async (items: readonly raftpb.Entry[], hardState: raftpb.HardState | null) => {
      wal.append({ entries: items, hardState });
      if (isAsync) await asyncSync(wal);
      else wal.sync();
    };
    await write(entries(1, 10, 300), state(8));
    await write([], state(9));
    await write(entries(11, 14, 300), null);
    assert.deepEqual(
      names(disk).filter((name) => name.endsWith(".wal")),
      [firstSegment, "0000000000000001-000000000000000f.wal"],
      `async ${isAsync}`,
    );
    await write(entries(15, 15), null);
    wal.close();
    const second = "0000000000000001-000000000000000f.wal";
    const seen = records(disk.fileSystem()).filter(({ file }) => file.endsWith(second));
    assert.deepEqual(
      seen.map(({ type }) => type),
      [1, 3, 2],
    );
    assert.equal(seen[0]!.offset, 16, "the crc record comes first");
    const opened = open(disk);
    assert.equal(opened.entries.length, 15);
    assert.deepEqual(opened.hardState, state(9));
    assert.equal(content(disk, firstSegment).length % 8, 0);
    assert.ok(content(disk, firstSegment).length < segmentBytes + 1500);
  }
});

test("syncAsync() also cuts segments, and batches appended during a cut go into the next segment", async () => {
  const disk = freshDisk();
  const wal = create(disk);
  const finished: number[] = [];
  let next = 1;
  for (let round = 0; round < 40; round++) {
    const count = 1 + (round % 5);
    wal.append({ entries: entries(next, next + count - 1, 200), hardState: state(next - 1) });
    next += count;
    const done = round;
    wal.syncAsync((error) => {
      assert.equal(error, null);
      finished.push(done);
    });
    assert.equal(finished.includes(done), false, "the callback never runs synchronously");
    if (round % 7 === 0) await asyncSync(wal);
  }
  await asyncSync(wal);
  assert.deepEqual(
    finished,
    Array.from({ length: 40 }, (_, i) => i),
  );
  wal.close();
  const opened = open(disk);
  assert.equal(opened.entries.length, next - 1);
  assert.ok(names(disk).filter((name) => name.endsWith(".wal")).length >= 4);
  opened.wal.close();
});

test("the first segment is preallocated small, and each later one doubles in size", async () => {
  const disk = freshDisk();
  const wal = create(disk, 10_000_000);
  const first = content(disk, firstSegment).length;
  assert.ok(first > 4_000_000 && first < 4_001_000, `${first} bytes`);
  const lengths: number[] = [];
  for (let index = 1; names(disk).filter((name) => name.endsWith(".wal")).length < 4; index++) {
    save(wal, [entry(index, 1, 250_000)], null);
    for (let i = 0; i < 40; i++) await Promise.resolve();
    const last = names(disk)
      .filter((name) => name.endsWith(".wal"))
      .at(-1)!;
    const { length } = content(disk, last);
    if (lengths.at(-1) !== length) lengths.push(length);
  }
  assert.deepEqual(lengths, [first, 2 * first, 10_000_000]);
  wal.close();
});

test("the next segment is zero-filled in advance", async () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 8, 300), state(1));
  for (let i = 0; i < 20; i++) await Promise.resolve();
  assert.equal(content(disk, "0.tmp").length, segmentBytes);
  save(wal, entries(9, 14, 300), null);
  const second = "0000000000000001-000000000000000f.wal";
  assert.equal(content(disk, second).length, segmentBytes);
  assert.ok(
    content(disk, second)
      .subarray(200)
      .every((byte) => byte === 0),
  );
  save(wal, entries(15, 22, 300), null);
  for (let i = 0; i < 20; i++) await Promise.resolve();
  assert.ok(names(disk).includes("1.tmp"));
  wal.close();
});

test("bulk writes suspend zero-filling, and small writes soon get a filled segment", async () => {
  const disk = freshDisk();
  const wal = create(disk, 3_000_000);
  let index = 0;
  const tailBytesAfter = async (count: number, bytes: number): Promise<number> => {
    while (count-- > 0) {
      save(wal, [entry(++index, 1, bytes)], null);
      for (let i = 0; i < 40; i++) await Promise.resolve();
    }
    return content(disk, names(disk).findLast((name) => name.endsWith(".wal"))!).length;
  };
  assert.ok((await tailBytesAfter(10, 1_000_000)) < 1_100_000);
  assert.equal(await tailBytesAfter(80, 10), 3_000_000);

  assert.ok((await tailBytesAfter(10, 1_000_000)) < 1_100_000);
  for (let i = 0; i < 3; i++) wal.tick();
  for (let i = 0; i < 200; i++) await Promise.resolve();
  assert.equal(await tailBytesAfter(1, 10), 3_000_000, "an idle log fills the next segment");
  wal.close();
  assert.equal(open(disk).entries.length, index);
});

test("a second open is rejected while the WAL is locked", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(1));
  assert.throws(
    () => open(disk),
    (error: unknown) => (error as StorageError).code === "locked",
  );
  assert.throws(
    () => readWalSnapshots({ fileSystem: disk.fileSystem(), directory }),
    (error: unknown) => (error as StorageError).code === "locked",
  );
  save(wal, entries(4, 4), null);
  wal.close();
  open(disk).wal.close();
});

test("release() and purgeSegments() remove only unlocked segments that recovery does not need", () => {
  const disk = freshDisk();
  const wal = longLog(disk);
  const all = names(disk).filter((name) => name.endsWith(".wal"));
  assert.ok(all.length > 4);
  const purge = (keep: number): string[] =>
    purgeSegments({ fileSystem: disk.fileSystem(), directory, keep });
  assert.deepEqual(purge(1), [], "all segments are locked");
  wal.release(66);
  const removed = purge(2);
  assert.ok(removed.length > 0 && removed.length < all.length - 1);
  assert.deepEqual(removed, all.slice(0, removed.length));
  assert.deepEqual(purge(2), []);
  wal.release(86);
  wal.close();
  const opened = open(disk, { index: 66, term: 1 });
  assert.equal(opened.entries[0]!.Index, 67);
  assert.equal(opened.entries.length, 34);
  opened.wal.close();
  assert.throws(() => open(disk), /no segment holds index 0/);
});

test("purgeSegments() keeps the given number of newest segments", () => {
  const disk = freshDisk();
  longLog(disk).close();
  const all = listSegments(disk.fileSystem(), directory).map(({ name }) => name);
  const removed = purgeSegments({ fileSystem: disk.fileSystem(), directory, keep: 3 });
  assert.deepEqual(removed, all.slice(0, -3));
});

test("a WAL without its first segments adopts the checksum of the first remaining one", () => {
  const disk = freshDisk();
  longLog(disk).close();
  const segments = listSegments(disk.fileSystem(), directory);
  disk.fileSystem().remove(`${directory}/${segments[0]!.name}`);
  const opened = open(disk, { index: 86, term: 1 });
  assert.equal(shape(opened.entries.slice(0, 1)), "87/1");
  opened.wal.close();
});

test("opening before a missing segment is rejected, but opening after it succeeds", () => {
  const disk = freshDisk();
  longLog(disk).close();
  const segments = listSegments(disk.fileSystem(), directory);
  disk.fileSystem().remove(`${directory}/${segments[2]!.name}`);
  assert.throws(() => open(disk), /segment missing/);
  const behind = segments[3]!.index;
  const found = readWalSnapshots({ fileSystem: disk.fileSystem(), directory });
  assert.ok(found.snapshots.length > 0);
  assert.ok(
    found.snapshots.every(({ index }) => index >= behind),
    "only snapshots after the missing segment are listed",
  );
});

test("readWalSnapshots() omits records above the commit index", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 9), state(5));
  for (const index of [3, 5, 7]) wal.saveSnapshot({ index, term: 1, confState: null });
  wal.sync();
  wal.close();
  const found = readWalSnapshots({ fileSystem: disk.fileSystem(), directory });
  const seen = found.snapshots.map((snapshot: walpb.Snapshot) => snapshot.index);
  assert.deepEqual(seen, [0, 3, 5]);
  assert.deepEqual(found.hardState, state(5));
});

for (const isAsync of [false, true]) {
  const how = isAsync ? "syncAsync()" : "sync()";
  test(`${how}: a failed write or sync fails the WAL permanently`, async () => {
    for (const operation of ["write", "sync"] as const) {
      const disk = freshDisk();
      const wal = create(disk);
      save(wal, entries(1, 2), state(1));
      wal.append({ entries: entries(3, 3), hardState: null });
      disk.fault = (what) => (what === operation ? { systemCode: "EIO" } : null);
      const code = operation === "write" ? "write-failed" : "sync-failed";
      if (isAsync) {
        const seen: unknown[] = [];
        await new Promise<void>((resolve) => {
          const settled = (error: Error | null): void => {
            seen.push((error as StorageError).code);
            if (seen.length === 2) resolve();
          };
          wal.syncAsync(settled);
          try {
            wal.syncAsync(settled);
          } catch (error) {
            settled((error as StorageError).cause as Error);
          }
        });
        assert.deepEqual(seen, [code, code]);
      } else assert.throws(() => wal.sync(), { name: "StorageError", code, systemCode: "EIO" });
      disk.fault = null;
      const rejected = { name: "StorageError", code: "closed" };
      assert.throws(() => wal.sync(), rejected);
      assert.throws(() => wal.append({ entries: [], hardState: null }), rejected);
      assert.throws(() => wal.syncAsync(() => {}), rejected);
      assert.throws(() => wal.release(1), rejected);
      assert.equal((wal.failure as StorageError).code, code);
      const syncs = disk.counts.get("sync");
      wal.close();
      assert.equal(disk.counts.get("sync"), syncs, "close() after a failure syncs nothing");
    }
  });
}

test("close() waits for a pending sync, then writes buffered records and releases the lock", async () => {
  const settle: (() => void)[] = [];
  const disk = new SimulatedDisk({ defer: (callback) => settle.push(callback) });
  disk.fileSystem().makeDirectory("/data/member");
  const wal = create(disk);
  save(wal, entries(1, 1), state(0));
  wal.append({ entries: entries(2, 2), hardState: null });
  const seen: unknown[] = [];
  wal.syncAsync((error) => seen.push(error));
  wal.append({ entries: entries(3, 3), hardState: state(2) });
  wal.syncAsync((error) => seen.push(error));
  wal.close();
  wal.close();
  assert.throws(() => wal.append({ entries: [], hardState: null }), { code: "closed" });
  assert.throws(() => open(disk), { code: "locked" });
  while (settle.length > 0) settle.shift()!();
  assert.deepEqual(seen, [null, null]);
  const opened = open(disk);
  assert.equal(shape(opened.entries), "1/1 2/1 3/1");
  assert.deepEqual(opened.hardState, state(2));
});

test("any failed operation during a segment cut fails the WAL", () => {
  for (let countdown = 0; countdown < 8; countdown++) {
    const disk = freshDisk();
    const wal = create(disk);
    save(wal, entries(1, 12, 300), state(1));
    wal.append({ entries: entries(13, 14, 300), hardState: null });
    let left = countdown + 2;
    disk.fault = (operation) =>
      operation !== "remove" && --left === 0 ? { systemCode: "ENOSPC" } : null;
    let failed = false;
    try {
      wal.sync();
    } catch (error) {
      failed = true;
      assert.equal((error as StorageError).systemCode, "ENOSPC");
    }
    disk.fault = null;
    if (failed) assert.throws(() => wal.sync(), { code: "closed" });
    wal.close();
    disk.processExit();
    // The batch was either synced before the cut started or never acknowledged.
    const opened = open(disk);
    const last = opened.entries.at(-1)!.Index;
    assert.ok(countdown === 0 ? last >= 12 : last === 14, `countdown ${countdown}, last ${last}`);
    opened.wal.close();
  }
});

test("after a failed sync, reopening makes the recovered records durable before returning them", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 2), state(1));
  wal.append({ entries: entries(3, 3), hardState: state(1, 2) });
  disk.fault = (operation) => (operation === "sync" ? { systemCode: "EIO" } : null);
  assert.throws(() => wal.sync());
  disk.fault = null;
  // The batch is still in the page cache, although it never reached the disk.
  disk.processExit();
  const opened = open(disk);
  assert.equal(shape(opened.entries), "1/1 2/1 3/1");
  disk.powerLoss(() => false);
  const again = open(disk);
  assert.equal(shape(again.entries), "1/1 2/1 3/1");
  assert.deepEqual(again.hardState, state(1, 2));
});

/** Limits the disk's capacity so that `freeBytes` remain free. */
function fill(disk: SimulatedDisk, freeBytes = 0): void {
  disk.fault = null;
  disk.capacityBytes = disk.usedBytes + freeBytes;
}

test("Wal.open() works on a full disk, and the recovered records are durable", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 2), state(1));
  wal.append({ entries: entries(3, 3), hardState: state(1, 2) });
  disk.fault = (operation) => (operation === "sync" ? { systemCode: "ENOSPC" } : null);
  assert.throws(() => wal.sync());
  disk.processExit();
  fill(disk);
  const opened = open(disk);
  assert.equal(shape(opened.entries), "1/1 2/1 3/1");
  assert.deepEqual(names(disk), [firstSegment]);
  disk.powerLoss(() => false);
  const again = open(disk);
  assert.equal(shape(again.entries), "1/1 2/1 3/1");
  save(again.wal, entries(4, 4), state(4, 2));
  again.wal.close();
  assert.equal(shape(open(disk).entries), "1/1 2/1 3/1 4/1");
});

test("the WAL preallocates at most half of the free space, at startup and later", async () => {
  const disk = freshDisk();
  const wal = create(disk, 64_000_000);
  save(wal, entries(1, 2), state(1));
  wal.close();
  // The records take a few hundred bytes, and startup would preallocate 4 MB after them.
  disk.fileSystem().open(`${directory}/${firstSegment}`, "write").truncate(1000);
  fill(disk, 4_001_000);
  const { wal: started } = Wal.open({
    directory,
    fileSystem: disk.fileSystem(),
    snapshot: { index: 0, term: 0 },
    nowMs: () => 0,
  });
  assert.ok(disk.freeBytes >= 2_000_000, `${disk.freeBytes} bytes for the store`);
  fill(disk, 1_100_000);
  save(started, entries(3, 3), state(2));
  await asyncSync(started);
  assert.deepEqual(names(disk), [firstSegment]);
  assert.equal(disk.freeBytes, 1_100_000);
  fill(disk, 4_000_000);
  save(started, entries(4, 4), state(3));
  await asyncSync(started);
  assert.deepEqual(names(disk), ["0.tmp", firstSegment]);
  started.close();
});

test("Wal.open() repairs a torn tail without a backup if the disk is full", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(1));
  wal.close();
  const { file, offset } = records(disk.fileSystem()).filter(({ type }) => type === 2)[2]!;
  disk
    .fileSystem()
    .open(file, "write")
    .truncate(offset + 16);
  fill(disk);
  const repairs: Repair[] = [];
  const opened = open(disk, undefined, (repair) => repairs.push(repair));
  assert.equal(shape(opened.entries), "1/1 2/1");
  assert.deepEqual(repairs, [{ file, backup: null, offset, removedBytes: 16 }]);
  assert.deepEqual(names(disk), [firstSegment]);
});
