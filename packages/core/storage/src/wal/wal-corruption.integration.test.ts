import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToHex, CorruptionError, SeededRandom } from "@kvorum/base";
import type { SimulatedDisk } from "../testing/simulated-file-system.ts";
import {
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
import { LockedLog, readWalSnapshots } from "./locked-log.ts";
import type { Repair } from "./repair.ts";
import { listSegments } from "./segment-name.ts";
import { Wal } from "./wal.ts";

test("a corrupt segment is rejected if it is needed, and only reported if it is obsolete", () => {
  const disk = freshDisk();
  longLog(disk).close();
  const needed = records(disk.fileSystem()).findLast(({ type }) => type === 5)!.file;
  disk.damage(`${directory}/${firstSegment}`, { offset: 400, mask: 1 });
  const at = { fileSystem: disk.fileSystem(), directory };
  const isFirst = (error: unknown) =>
    error instanceof CorruptionError && error.file.endsWith(firstSegment);
  assert.throws(() => open(disk), isFirst);

  const reported: unknown[] = [];
  const log = LockedLog.open({ ...at, onObsoleteCorruption: (error) => reported.push(error) });
  assert.deepEqual(reported.map(isFirst), [true]);
  assert.equal(log.readFrom(log.records.snapshots.at(-1)!).lastIndex, 100);
  log.close();

  disk.damage(needed, { offset: 400, mask: 1 });
  assert.throws(() => readWalSnapshots(at), CorruptionError);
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
