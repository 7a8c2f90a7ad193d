import assert from "node:assert/strict";
import { test } from "node:test";
import { WAL_SEEK_POINTS, WAL_SEEK_SPACING_BYTES } from "../limits.ts";
import { MemoryFileSystem } from "../memory-file-system.ts";
import { CommittedLogReader } from "./committed-log-reader.ts";
import { SeekPoints } from "./seek-points.ts";
import { Wal } from "./wal.ts";

const Data = new Uint8Array(WAL_SEEK_SPACING_BYTES / 2);

function createLog() {
  const options = { fileSystem: new MemoryFileSystem(), directory: "/wal", segmentBytes: 1 << 19 };
  const wal = Wal.create({ ...options, metadata: Uint8Array.of(8, 1) });
  const terms = new Map<number, number>();
  const append = (first: number, last: number, term: number): void => {
    for (let index = first; index <= last; index++) {
      terms.set(index, term);
      wal.append({ entries: [{ Type: 0, Index: index, Term: term, Data }], hardState: null });
    }
  };
  /** Reads each entry from its seek point, and returns the longest scan. */
  const longestScan = (source: Wal): number => {
    const scans = [...terms].map(([index, term]) => {
      const seekPoint = source.seekPoint(index);
      const reader = new CommittedLogReader({ ...options, firstIndex: index, seekPoint });
      const ids = reader.read({ index, term }, 1).map(({ Index, Term }) => [Index, Term]);
      assert.deepEqual(ids, [[index, term]]);
      return reader.scannedBytes;
    });
    return Math.max(...scans);
  };
  return { append, longestScan, options, wal };
}

test("a reader starts near its entry, also after entries were replaced and after a restart", () => {
  const { append, longestScan, options, wal } = createLog();
  append(1, 10, 1);
  for (let index = 4; index < 50; index += 3) {
    append(index, index + 2, 2);
    wal.sync();
  }
  assert.ok(longestScan(wal) < 2 * WAL_SEEK_SPACING_BYTES);
  wal.close();
  const reopened = Wal.open({ ...options, snapshot: { index: 0, term: 0 } }).wal;
  assert.ok(longestScan(reopened) < 2 * WAL_SEEK_SPACING_BYTES);
});

test("entries that are appended during a cut can be read", async () => {
  const { append, longestScan, wal } = createLog();
  append(1, 20, 1);
  assert.ok(wal.isCutDue);
  const synced = new Promise((resolve) => wal.syncAsync(resolve));
  append(21, 24, 1);
  assert.equal(await synced, null);
  wal.sync();
  assert.ok(wal.seekPoint(24)!.index <= 20);
  assert.ok(longestScan(wal) < 5 * Data.length);
});

test("SeekPoints keeps only the most recent points", () => {
  const points = new SeekPoints();
  for (let i = 0; i <= WAL_SEEK_POINTS; i++) points.add(i, 0, i * WAL_SEEK_SPACING_BYTES, 0);
  assert.deepEqual([points.find(0), points.find(1)?.index], [null, 1]);
});
