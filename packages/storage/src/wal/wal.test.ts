import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToHex, CorruptionError, SeededRandom } from "@kvorum/base";
import type { raftpb, walpb } from "@kvorum/proto";
import type { StorageError } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";
import { SimulatedDisk } from "../testing/simulated-file-system.ts";
import { readWalSnapshots } from "./locked-log.ts";
import { walkRecords } from "./log-reader.ts";
import { purgeSegments } from "./purge-segments.ts";
import type { Repair } from "./repair.ts";
import { listSegments } from "./segment-name.ts";
import { type OpenedWal, Wal } from "./wal.ts";

const directory = "/data/member/wal";
const metadata = new Uint8Array([8, 1, 16, 2]);
const segmentBytes = 4096;

function freshDisk(): SimulatedDisk {
  const disk = new SimulatedDisk();
  const fileSystem = disk.fileSystem();
  fileSystem.makeDirectory("/data/member");
  for (const path of ["/", "/data"]) fileSystem.syncDirectory(path);
  return disk;
}

function create(disk: SimulatedDisk, bytes = segmentBytes): Wal {
  return Wal.create({
    directory,
    fileSystem: disk.fileSystem(),
    metadata,
    segmentBytes: bytes,
    nowMs: () => 0,
  });
}

function open(
  disk: SimulatedDisk,
  snapshot = { index: 0, term: 0 },
  onRepair?: (repair: Repair) => void,
): OpenedWal {
  return Wal.open({
    directory,
    fileSystem: disk.fileSystem(),
    snapshot,
    segmentBytes,
    nowMs: () => 0,
    ...(onRepair === undefined ? {} : { onRepair }),
  });
}

function entry(index: number, term = 1, size = 20): raftpb.Entry {
  return { Type: 0, Term: term, Index: index, Data: new Uint8Array(size).fill(index) };
}

function entries(from: number, to: number, size = 20): raftpb.Entry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, 1, size));
}

function state(commit: number, term = 1, vote = 1n): raftpb.HardState {
  return { term, vote, commit };
}

function save(wal: Wal, items: readonly raftpb.Entry[], hardState: raftpb.HardState | null): void {
  wal.append({ entries: items, hardState });
  wal.sync();
}

function shape(items: readonly raftpb.Entry[]): string {
  return items.map((item) => `${item.Index}/${item.Term}`).join(" ");
}

function names(disk: SimulatedDisk): readonly string[] {
  return disk.fileSystem().list(directory);
}

function content(disk: SimulatedDisk, name: string): Uint8Array {
  const file = disk.fileSystem().open(`${directory}/${name}`, "read");
  return file.read(0, file.sizeBytes());
}

function records(fileSystem: FileSystem): { type: number; file: string; offset: number }[] {
  const seen: { type: number; file: string; offset: number }[] = [];
  const segments = listSegments(fileSystem, directory);
  walkRecords({ fileSystem, directory, segments }, (record) => {
    seen.push({ type: record.type, file: record.file, offset: record.offset });
  });
  return seen;
}

function asyncSync(wal: Wal): Promise<void> {
  return new Promise((resolve, reject) => {
    wal.syncAsync((error) => (error === null ? resolve() : reject(error)));
  });
}

const firstSegment = "0000000000000000-0000000000000000.wal";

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
    save(wal, [entry(index, 1, 500_000)], null);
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

/** Creates a WAL of several segments, with snapshots that allow opening it in the middle. */
function longLog(disk: SimulatedDisk): Wal {
  const wal = create(disk);
  for (let first = 1; first <= 91; first += 10) {
    save(wal, entries(first, first + 9, 200), state(first + 8));
    if (first % 20 === 1) {
      wal.saveSnapshot({ index: first + 5, term: 1, confState: null });
      wal.sync();
    }
  }
  return wal;
}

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

test("one corrupt byte in an earlier segment is detected", () => {
  const disk = freshDisk();
  longLog(disk).close();
  disk.damage(`${directory}/${firstSegment}`, { offset: 400, mask: 1 });
  for (const read of [
    () => open(disk),
    () => readWalSnapshots({ fileSystem: disk.fileSystem(), directory }),
  ]) {
    assert.throws(
      read,
      (error: unknown) => error instanceof CorruptionError && error.file.endsWith(firstSegment),
    );
  }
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

test("a record truncated at any byte is repaired once, with a backup of the file", () => {
  for (let cut = 1; cut <= 40; cut++) {
    const disk = freshDisk();
    const wal = create(disk);
    save(wal, entries(1, 5), state(1));
    wal.close();
    const all = records(disk.fileSystem());
    const last = all[all.length - 2]!;
    const file = disk.fileSystem().open(last.file, "write");
    const length = last.offset + Math.min(cut, 40 - 1);
    file.truncate(length);
    file.close();
    const before = content(disk, firstSegment);
    const repairs: Repair[] = [];
    const opened = open(disk, undefined, (repair) => repairs.push(repair));
    assert.equal(shape(opened.entries), "1/1 2/1 3/1 4/1", `cut ${cut}`);
    assert.equal(repairs.length, 1);
    assert.equal(repairs[0]!.offset, last.offset);
    assert.deepEqual(content(disk, `${firstSegment}.broken`), before);
    save(opened.wal, [entry(5, 2)], state(2, 2));
    opened.wal.close();
    const again = open(disk, undefined, () => assert.fail("repaired twice"));
    assert.equal(shape(again.entries), "1/1 2/1 3/1 4/1 5/2");
    again.wal.close();
  }
});

test("a corrupt byte in the last record, with no missing sector, is rejected without repair", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 5), state(1));
  wal.close();
  const last = records(disk.fileSystem()).at(-1)!;
  disk.damage(last.file, { offset: last.offset + 20, mask: 4 });
  const before = content(disk, firstSegment);
  assert.throws(() => open(disk), CorruptionError);
  assert.deepEqual(content(disk, firstSegment), before);
  assert.deepEqual(names(disk), [firstSegment]);
});

function zeroSector(disk: SimulatedDisk, path: string, at: number): void {
  const file = disk.fileSystem().open(path, "write");
  file.write(at - (at % 512), new Uint8Array(512));
  file.sync();
  file.close();
}

test("a missing sector is repaired in the last segment but rejected in an earlier one", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 2, 2000), state(1));
  save(wal, entries(3, 3, 1500), null);
  wal.close();
  assert.ok(names(disk).includes("0000000000000001-0000000000000003.wal"));
  const again = open(disk);
  save(again.wal, entries(4, 4, 1500), null);
  again.wal.close();
  const last = records(disk.fileSystem()).at(-1)!;
  zeroSector(disk, last.file, last.offset + 700);
  let repaired = 0;
  const opened = open(disk, undefined, () => repaired++);
  assert.equal(shape(opened.entries), "1/1 2/1 3/1");
  assert.equal(repaired, 1);
  opened.wal.close();
  zeroSector(disk, `${directory}/${firstSegment}`, 1200);
  assert.throws(() => open(disk), CorruptionError);
});

test("remnants of a torn batch in later sectors are removed, and appending works", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 3), state(1));
  wal.close();
  const end = content(disk, firstSegment).findLastIndex((byte) => byte !== 0) + 1;
  const file = disk.fileSystem().open(`${directory}/${firstSegment}`, "write");
  file.write(Math.ceil(end / 512) * 512, new Uint8Array(100).fill(0xee));
  file.close();
  const opened = open(disk);
  assert.ok(content(disk, firstSegment).every((byte) => byte !== 0xee));
  save(opened.wal, entries(4, 4), null);
  opened.wal.close();
  assert.equal(shape(open(disk).entries), "1/1 2/1 3/1 4/1");
});

test("conflicting metadata records are rejected", () => {
  const disk = freshDisk();
  const wal = create(disk);
  save(wal, entries(1, 14, 300), state(1));
  wal.close();
  const other = freshDisk();
  const foreign = Wal.create({
    directory,
    fileSystem: other.fileSystem(),
    metadata: new Uint8Array([8, 9, 16, 9]),
    segmentBytes,
  });
  save(foreign, entries(1, 14, 300), state(1));
  foreign.close();
  // Reading starts without a running checksum, so the reader adopts the second segment's CRC. Only
  // the metadata reveals the mismatch.
  const second = "0000000000000001-000000000000000f.wal";
  const mixed = freshDisk();
  const fileSystem = mixed.fileSystem();
  fileSystem.makeDirectory(directory);
  const put = (name: string, bytes: Uint8Array): void => {
    const file = fileSystem.open(`${directory}/${name}`, "create");
    file.write(0, bytes);
    file.close();
  };
  put(firstSegment, new Uint8Array(0));
  put(second, content(other, second));
  put("0000000000000002-0000000000000010.wal", new Uint8Array(0));
  assert.throws(() => open(mixed), /snapshot not found/);
  put("0000000000000003-0000000000000011.wal", content(disk, second));
  assert.throws(() => open(mixed), CorruptionError);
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

test("every corrupt byte of a small WAL is repaired or rejected, never accepted", () => {
  const build = (): SimulatedDisk => {
    const disk = freshDisk();
    const wal = create(disk, 2048);
    save(wal, entries(1, 6, 40), state(4));
    wal.saveSnapshot({ index: 4, term: 1, confState: null });
    save(wal, entries(7, 30, 60), state(7));
    save(wal, [entry(31, 2, 700)], state(8, 2));
    wal.close();
    return disk;
  };
  const original = open(build());
  const truth = original.entries.map((item) => `${shape([item])}=${bytesToHex(item.Data!)}`);
  const random = new SeededRandom(77);
  const outcomes = { rejected: 0, repaired: 0, harmless: 0 };
  const segments = listSegments(build().fileSystem(), directory).map(({ name }) => name);
  assert.equal(segments.length, 2);
  for (const name of segments) {
    const used = content(build(), name).findLastIndex((byte) => byte !== 0) + 1;
    for (let offset = 0; offset < used; offset++) {
      const mask = random.chance(1, 2) ? 1 << random.below(8) : 1 + random.below(255);
      const where = `${name} at ${offset}, mask ${mask}`;
      const disk = build();
      disk.damage(`${directory}/${name}`, { offset, mask });
      let repaired = false;
      try {
        const opened = open(disk, undefined, () => {
          repaired = true;
        });
        const seen = opened.entries.map((item) => `${shape([item])}=${bytesToHex(item.Data!)}`);
        assert.deepEqual(seen, truth.slice(0, seen.length), where);
        assert.deepEqual(opened.metadata, metadata, where);
        if (repaired) outcomes.repaired++;
        else outcomes.harmless++;
        if (!repaired) assert.equal(seen.length, truth.length, `entries lost in silence: ${where}`);
      } catch (error) {
        if (!(error instanceof CorruptionError)) throw error;
        assert.ok(error.file.startsWith(directory), where);
        outcomes.rejected++;
      }
    }
  }
  assert.ok(outcomes.rejected > 1500, JSON.stringify(outcomes));
  assert.equal(outcomes.harmless, 0, JSON.stringify(outcomes));
});

test("Wal.open() rejects a length zeroed by a bit flip if more records follow", () => {
  const disk = freshDisk();
  const wal = create(disk);
  // Frames of 64 bytes.
  save(wal, entries(1, 40, 46), state(1));
  wal.close();
  const before = records(disk.fileSystem());
  // Find a record whose length field has exactly one bit set, and so no padding bits.
  const victim = before.find(({ type, offset }) => {
    const size = new DataView(content(disk, firstSegment).buffer).getBigUint64(offset, true);
    return type === 2 && offset % 512 < 400 && size > 0n && (size & (size - 1n)) === 0n;
  });
  assert.ok(victim !== undefined, "no record has such a length");
  const low = content(disk, firstSegment)[victim.offset]!;
  disk.damage(victim.file, { offset: victim.offset, mask: low });
  assert.throws(() => open(disk), { name: "CorruptionError", offset: victim.offset });
});

test("Wal.open() rejects a record whose last byte was zeroed if more data follows in its sector", () => {
  for (let fillerBytes = 200; fillerBytes < 800; fillerBytes += 8) {
    const disk = freshDisk();
    const wal = create(disk);
    // The second frame has 80 bytes. Its last eight bytes are one data byte followed by padding.
    save(wal, [entry(1, 1, fillerBytes), entry(2, 1, 47), entry(3)], state(1));
    wal.close();
    const { file, offset } = records(disk.fileSystem()).filter(({ type }) => type === 2)[1]!;
    const last = offset + 72;
    if (last % 512 !== 0) continue;
    disk.damage(file, { offset: last, mask: content(disk, firstSegment)[last]! });
    assert.throws(() => open(disk), { name: "CorruptionError", offset });
    return;
  }
  assert.fail("no frame crosses a sector like that");
});
