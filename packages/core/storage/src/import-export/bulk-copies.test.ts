/** Tests the imports and exports that write whole pages instead of single records. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  CorruptionError,
  crc32c,
  EMPTY_BYTES,
  finishSteps,
  SeededRandom,
  utf8ToBytes,
} from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { RecordSink } from "@kvorum/store";
import { open } from "lmdb";
import type { BackendView } from "../backend/backend-port.ts";
import { type BucketName, bucketNames, revisionKey } from "../backend/buckets.ts";
import { EditedView } from "../backend/edited-view.ts";
import { LmdbBackend } from "../backend/lmdb-backend.ts";
import { LMDB_FILE } from "../backend/lmdb-store-files.ts";
import { verifyLmdbFile } from "../backend/lmdb-verifier.ts";
import { MemoryBackend } from "../backend/memory-backend.ts";
import { BboltReader } from "../bbolt/reader.ts";
import { validateBbolt } from "../bbolt/validator.ts";
import { BboltWriter } from "../bbolt/writer.ts";
import type { FileSystem } from "../file-system.ts";
import { MemoryFileSystem } from "../memory-file-system.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { ReadableRecords } from "../salvage/readable-records.ts";
import { verifyFile } from "../testing/lmdb-files.ts";
import { checkPowerLosses } from "../testing/power-losses.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { BboltStream, exportBbolt } from "./bbolt-export.ts";
import { BboltView } from "./bbolt-view.ts";
import { importBbolt, loadRevisions } from "./exchange.ts";

const freshDirectory = temporaryDirectories("bulk-copies");
const fileSystem = new NodeFileSystem();
const timers = new FakeTime({ isSoonReal: true });

/** Returns a view with a revision for each size. */
function sample(sizes: readonly number[]): BackendView {
  const random = new SeededRandom(sizes.length);
  const backend = new MemoryBackend();
  for (const [i, size] of sizes.entries())
    backend.putRevision(i + 2, 0, i % 7 === 3, random.bytes(size));
  backend.put("members", utf8ToBytes("old"), random.bytes(1500));
  backend.setApplied({ index: 9, term: 2, confState: null });
  backend.commit();
  return backend.openView();
}

function recordsOf(view: Pick<BackendView, "scan">, bucket: BucketName = "key"): Buffer[] {
  const records: Buffer[] = [];
  view.scan(
    bucket,
    { start: EMPTY_BYTES, end: null },
    (key, value) => records.push(Buffer.concat([key, value])) > 0,
  );
  return records;
}

async function bboltOf(view: BackendView, pageBytes = 4096): Promise<BboltReader> {
  const file = new MemoryFileSystem().open("/source", "create");
  const writer = new BboltWriter({ file, pageBytes });
  for (const bucket of ["key", "members", "meta"] as const) {
    writer.beginBucket(utf8ToBytes(bucket));
    view.scan(bucket, { start: EMPTY_BYTES, end: null }, (key, value) => {
      writer.add(key, value);
      return true;
    });
    writer.endBucket();
  }
  await writer.finish();
  return new BboltReader(file);
}

/** Creates an empty store in a new directory. */
async function emptyStore(pageSize: number): Promise<{ directory: string; path: string }> {
  const directory = freshDirectory();
  const path = join(directory, LMDB_FILE);
  const root = open(path, { noSubdir: true, maxDbs: 20, pageSize, overlappingSync: false });
  root.transactionSync(() => bucketNames.map((name) => root.openDB({ name })));
  await root.close();
  return { directory, path };
}

const openStore = (directory: string) =>
  LmdbBackend.open({ directory, timers, onFailure: assert.ifError });
const flush = (backend: LmdbBackend) => new Promise((resolve) => backend.flush(resolve));
const sizesAround = (middle: number) => Array.from({ length: 40 }, (_, i) => middle - 20 + i);

test("loadRevisions() writes a tree that LMDB can read, change and compact, for any page size", async () => {
  for (const pageBytes of [4096, 16_384, 65_536]) {
    // The limits of an inline value and of one overflow page, and a value above the write buffer.
    const edges = [
      ...sizesAround(pageBytes / 2 - 43),
      ...sizesAround(pageBytes - 28),
      0,
      1_200_000,
    ];
    // With the smallest pages, 137 leaves need a second level of branches.
    const deep =
      pageBytes === 4096 ? [Array<number>(273).fill(1900), Array<number>(400).fill(1900)] : [];
    for (const sizes of [[], [5], edges, ...deep]) {
      const view = sample(sizes);
      const { directory, path } = await emptyStore(pageBytes);
      const loaded = await loadRevisions(await bboltOf(view, pageBytes), {
        path,
        fileSystem,
        timers,
      });
      assert.equal(loaded, sizes.length);
      assert.equal(verifyFile(path, "records").leaked, 0);
      const backend = openStore(directory);
      const expected = recordsOf(view);
      assert.deepEqual(recordsOf(backend), expected);

      for (let i = 0; i < sizes.length; i += 2) {
        backend.delete("key", revisionKey({ main: i + 2, sub: 0, tombstone: i % 7 === 3 }));
      }
      backend.setApplied({ index: 10, term: 2, confState: null });
      assert.equal(await flush(backend), null);
      assert.equal(verifyFile(path, "records").leaked, 0);
      await backend.defragment();
      assert.deepEqual(
        recordsOf(backend),
        expected.filter((_, i) => i % 2 === 1),
      );
      await backend.close();
    }
  }
});

/** Renames the file at /part to /done, as the callers do once it has been written. */
function publish(files: FileSystem): void {
  files.rename({ from: "/part", to: "/done" });
  files.syncDirectory("/");
}

test("a store from loadRevisions() is complete after any power loss that keeps its name", async () => {
  const view = sample([10, 2500, 20]);
  const reader = await bboltOf(view);
  const empty = fs.readFileSync((await emptyStore(4096)).path);
  await checkPowerLosses({
    prepare: (disk) => disk.fileSystem().open("/part", "create").write(0, empty),
    run: async (disk) => {
      await loadRevisions(reader, { path: "/part", fileSystem: disk.fileSystem(), timers });
      publish(disk.fileSystem());
    },
    check: (disk, isComplete) => {
      if (!isComplete && disk.peek("/done") === null) return;
      const file = disk.fileSystem().open("/done", "read");
      finishSteps(verifyLmdbFile(file, "records"));
      const records = [...new ReadableRecords(file).read("key")];
      assert.deepEqual(
        records.map(({ key, value }) => Buffer.concat([key, value])),
        recordsOf(view),
      );
    },
  });
});

/** Exports the file with other members, and returns the reported progress. */
async function exportEdited(reader: BboltReader, files: FileSystem): Promise<number> {
  const view = new EditedView(new BboltView(reader), { sizeBytes: 0 });
  view.delete("members", utf8ToBytes("old"));
  view.put("members", utf8ToBytes("new"), utf8ToBytes("!"));
  let copiedBytes = 0;
  const { isReachable } = finishSteps(validateBbolt(reader));
  const onProgress = (doneBytes: number): void => void (copiedBytes = doneBytes);
  const base = { reader, isReachable, onProgress };
  await exportBbolt({ view, base, fileSystem: files, path: "/db", timers });
  return copiedBytes;
}

function checkEdited(reader: BboltReader, source: BackendView): void {
  finishSteps(validateBbolt(reader));
  assert.deepEqual(recordsOf(new BboltView(reader)), recordsOf(source));
  assert.deepEqual(recordsOf(new BboltView(reader), "members"), [Buffer.from("new!")]);
}

test("exportBbolt() copies the pages of a base, unless they have another size or its keys are inline", async () => {
  const large = [700_000, ...sizesAround(300)];
  for (const [sizes, pageBytes, isCopied] of [
    [large, 4096, true],
    [large, 16_384, false],
    [[5], 4096, false],
  ] as const) {
    const view = sample(sizes);
    const base = await bboltOf(view, pageBytes);
    const files = new MemoryFileSystem();
    assert.equal(await exportEdited(base, files), isCopied ? base.file.sizeBytes() : 0);
    checkEdited(new BboltReader(files.open("/db", "read")), view);
  }
});

test("exportBbolt() does not copy the deleted values in the free pages of a base", async () => {
  const view = sample([700_000, ...sizesAround(300)]);
  const secret = Buffer.from("a deleted secret");
  const withSecret = new EditedView(view, { sizeBytes: 0 });
  withSecret.put("members", utf8ToBytes("old"), Buffer.alloc(9000, secret));
  const [first, second] = [new MemoryFileSystem(), new MemoryFileSystem()];
  const hasSecret = ({ file }: BboltReader): boolean =>
    Buffer.from(file.read(0, file.sizeBytes())).includes(secret);
  await exportBbolt({ view: withSecret, fileSystem: second, path: "/source", timers });
  // This export deletes the record, whose pages become free.
  await exportEdited(new BboltReader(second.open("/source", "read")), first);
  const base = new BboltReader(first.open("/db", "read"));
  assert.ok(hasSecret(base));
  assert.ok((await exportEdited(base, second)) > 0);
  const copy = new BboltReader(second.open("/db", "read"));
  checkEdited(copy, view);
  assert.ok(!hasSecret(copy));
  assert.ok(hasSecret(base));
});

test("after a power loss, a copy of a base is either complete or not a database", async () => {
  const view = sample([1200]);
  const base = await bboltOf(view);
  await checkPowerLosses({
    prepare: (disk) => disk.fileSystem(),
    run: async (disk) => {
      assert.ok((await exportEdited(base, disk.fileSystem())) > 0);
      disk.fileSystem().syncDirectory("/");
    },
    check: (disk, isComplete) => {
      if (!isComplete && disk.peek("/db") === null) return;
      let reader: BboltReader;
      try {
        reader = new BboltReader(disk.fileSystem().open("/db", "read"));
      } catch (error) {
        if (isComplete) throw error;
        assert.match(String(error), /no valid meta page/);
        return;
      }
      checkEdited(reader, view);
    },
  });
});

test("a stream from a store has the bytes of an export, and fails at a corrupt value", async () => {
  const source = sample([...sizesAround(30), 9000, ...sizesAround(2000), 300_000, 50]);
  const directory = freshDirectory();
  const path = join(directory, "db");
  await exportBbolt({ view: source, fileSystem, path, timers });
  await importBbolt({ path, directory, fileSystem, timers });
  const backend = openStore(directory);
  const view = backend.openView();
  const stream = async (): Promise<Buffer> => {
    const opened = await BboltStream.open({ view, path, timers });
    const bytes = Buffer.alloc(opened.sizeBytes);
    opened.read(bytes);
    return bytes;
  };
  assert.deepEqual(await stream(), fs.readFileSync(path));

  const checksums: (number | undefined)[] = [];
  const sink: RecordSink = {
    add: (_key, _value, checksum) => void checksums.push(checksum),
    addAdjacent: (_bytes, _start, _keyEnd, _end, checksum) => void checksums.push(checksum),
  };
  finishSteps(view.copyRevisions!(sink, { start: EMPTY_BYTES, needsChecksums: true }));
  source.scan("key", { start: EMPTY_BYTES, end: null }, (_key, value) => {
    assert.equal(checksums.shift(), crc32c(value) | 0);
    return true;
  });

  const content = fs.readFileSync(backend.path);
  const file = fileSystem.open(backend.path, "write");
  for (const record of [recordsOf(source)[5]!, recordsOf(source)[40]!]) {
    const offset = content.indexOf(record.subarray(-12));
    file.write(offset, Uint8Array.of(content[offset]! ^ 1));
    await assert.rejects(stream(), CorruptionError);
    file.write(offset, content.subarray(offset, offset + 1));
  }
  file.close();

  const copy = view.copyRevisions!(sink, { start: EMPTY_BYTES });
  assert.equal(copy.next().done, false);
  view.close();
  assert.throws(() => copy.next(), /closed view/);
  await backend.close();
});
