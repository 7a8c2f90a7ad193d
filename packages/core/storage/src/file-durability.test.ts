/** Tests the syncs outside the WAL: with power losses on a simulated disk, or else by their order. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { FakeTime } from "@kvorum/base/testing";
import { OFFLINE_GATE } from "./backend/backend-port.ts";
import { LmdbStoreFiles } from "./backend/lmdb-store-files.ts";
import { MemoryBackend } from "./backend/memory-backend.ts";
import { moveLogAside, openDataDirectory } from "./data-directory.ts";
import { StorageError } from "./errors.ts";
import type { FileSystem } from "./file-system.ts";
import { exportBbolt } from "./import-export/bbolt-export.ts";
import { lmdbEngine } from "./import-export/engine.ts";
import { takeOverDatabase } from "./import-export/take-over.ts";
import { NodeFileSystem } from "./node-file-system.ts";
import { SnapshotFiles } from "./snapshot/snapshot-files.ts";
import { checkPowerLosses } from "./testing/power-losses.ts";
import { temporaryDirectories } from "./testing/real-files.ts";
import { RecordingFileSystem } from "./testing/recording-file-system.ts";
import { SimulatedDisk } from "./testing/simulated-file-system.ts";

const freshDirectory = temporaryDirectories("durability");
const timers = new FakeTime({ isSoonReal: true });
const marker = { index: 7, term: 2 };
const snapshot = { data: new Uint8Array(600).fill(1), metadata: { ...marker, confState: null } };
const snapshotFiles = (disk: SimulatedDisk) =>
  new SnapshotFiles({ fileSystem: disk.fileSystem(), directory: "/" });

function exportSample(fileSystem: FileSystem, path: string, values = [Uint8Array.of(1)]) {
  const backend = new MemoryBackend();
  for (const [i, value] of values.entries()) backend.putRevision(i + 2, 0, false, value);
  backend.setApplied(snapshot.metadata);
  backend.commit();
  return exportBbolt({ view: backend.openView(), fileSystem, path, timers });
}

/** Creates a real directory with a bbolt file named `db`. */
async function realDirectory() {
  const directory = freshDirectory();
  const path = join(directory, "db");
  await exportSample(new NodeFileSystem(), path);
  const fileSystem = new RecordingFileSystem(directory);
  const engine = lmdbEngine({ nowMs: () => 0, fileSystem, timers });
  return { directory, path, fileSystem, engine, operations: fileSystem.operations };
}

test("NodeFileSystem makes a system call for each kind of sync, and reports its failure", async (t) => {
  const directory = freshDirectory();
  const fileSystem = new NodeFileSystem();
  const file = fileSystem.open(join(directory, "file"), "create");
  const error = Object.assign(new Error("injected"), { code: "EIO" });
  for (const name of ["fsync", "fdatasync"] as const) {
    t.mock.method(fs, name, (_: number, callback: (error: Error) => void) => callback(error));
    t.mock.method(fs, `${name}Sync`, () => assert.fail(error));
  }
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    file.close();
  });
  const expected = { code: "sync-failed", systemCode: "EIO" };
  assert.throws(() => file.sync(), expected);
  assert.throws(() => fileSystem.syncDirectory(directory), expected);
  await assert.rejects(promisify(file.syncAsync.bind(file))(), expected);
  await assert.rejects(
    promisify(fileSystem.syncDirectoryAsync.bind(fileSystem))(directory),
    expected,
  );
});

test("openDataDirectory() creates its directories durably", () => {
  for (const path of ["/data", "/var/lib/data"]) {
    const disk = new SimulatedDisk();
    const { snapDirectory } = openDataDirectory({ fileSystem: disk.fileSystem(), path });
    disk.powerLoss(() => false);
    assert.equal(disk.fileSystem().status(snapDirectory)?.kind, "directory", path);
  }
});

test("openDataDirectory() tolerates an unreadable ancestor, but no other failure to sync it", (t) => {
  const openWith = (code: "unusable" | "sync-failed", dataPath = "/lib/data") => {
    const fileSystem = new SimulatedDisk().fileSystem();
    t.mock.method(fileSystem, "syncDirectory", (path: string) => {
      if (path === "/") throw new StorageError(code, { action: "sync", path });
    });
    return openDataDirectory({ fileSystem, path: dataPath });
  };
  assert.equal(openWith("unusable", "/data").path, "/data");
  assert.equal(openWith("unusable").path, "/lib/data");
  assert.throws(() => openWith("sync-failed"), { code: "sync-failed" });
});

test("moveLogAside() makes the new names durable before the removal of the old ones", () => {
  const directory = freshDirectory();
  fs.writeFileSync(join(directory, "0.wal"), "");
  const fileSystem = new RecordingFileSystem(directory);
  moveLogAside(fileSystem, directory, "old");
  assert.deepEqual(fileSystem.operations, [
    "sync .",
    "rename to .old/0.wal",
    "sync .old",
    "sync .",
  ]);
});

for (const [name, save] of Object.entries({
  "save()": (files: SnapshotFiles) => files.save(snapshot),
  "saveAsync()": (files: SnapshotFiles) => promisify(files.saveAsync.bind(files))(snapshot),
})) {
  test(`${name} writes a snapshot file atomically and durably`, () =>
    checkPowerLosses({
      prepare: () => {},
      run: (disk) => save(snapshotFiles(disk)),
      check: (disk, isComplete) => {
        const files = snapshotFiles(disk);
        if (isComplete || files.list().length > 0)
          assert.deepEqual(files.load(marker)?.data, snapshot.data);
      },
    }));
}

test("a corrupt snapshot file stays renamed after a power loss", () => {
  const disk = new SimulatedDisk();
  const files = snapshotFiles(disk);
  disk.damage(files.save(snapshot), { offset: 100, mask: 1 });
  assert.equal(files.load(marker), null);
  disk.powerLoss(() => false);
  assert.deepEqual(files.list(), []);
});

test("an exported file has meta pages only if its other pages are durable", () => {
  const META_BYTES = 2 * 4096;
  let whole: Uint8Array;
  return checkPowerLosses({
    prepare: () => {},
    run: async (disk) => {
      await exportSample(disk.fileSystem(), "/db");
      disk.fileSystem().syncDirectory("/");
      whole = disk.peek("/db")!;
    },
    check: (disk, isComplete) => {
      const found = disk.peek("/db");
      if (isComplete) assert.deepEqual(found, whole);
      else if (found?.subarray(0, META_BYTES).some((byte) => byte !== 0))
        assert.deepEqual(found.subarray(META_BYTES), whole.subarray(META_BYTES));
    },
  });
});

test("a large export also syncs before its two final syncs", async () => {
  const disk = new SimulatedDisk();
  await exportSample(disk.fileSystem(), "/db", new Array(24).fill(new Uint8Array(1 << 20)));
  assert.equal(disk.counts.get("sync"), 3);
});

test("the mark of a corrupt store survives a power loss", () => {
  const disk = new SimulatedDisk();
  new LmdbStoreFiles(disk.fileSystem(), "/store").markDamaged();
  disk.powerLoss(() => false);
  assert.deepEqual(disk.fileSystem().list("/"), ["store.damaged"]);
});

test("the startup after a failed sync makes the store's cached pages durable", () => {
  const disk = new SimulatedDisk();
  const file = disk.fileSystem().open("/store", "create");
  file.write(0, Uint8Array.of(1));
  disk.powerLoss(() => true);
  file.write(0, Uint8Array.of(2));
  disk.fault = () => ({ systemCode: "EIO" });
  assert.throws(() => file.sync());
  disk.fault = null;
  const files = new LmdbStoreFiles(disk.fileSystem(), "/store");
  files.suspect();
  files.prepare({ isVerified: true });
  disk.powerLoss(() => false);
  assert.deepEqual(disk.peek("/store"), Uint8Array.of(2));
});

test("a takeover renames Go's database only after the new store's name is durable", async () => {
  const fixture = await realDirectory();
  await takeOverDatabase({ ...fixture, timers, readRevisions: async () => {} });
  assert.deepEqual(fixture.operations, [
    "sync tmp-import/kvorum.mdb",
    "rename to kvorum.mdb",
    "sync .",
    "rename to db.imported",
    "sync .",
  ]);
});

test("install() of a received store syncs its name", async () => {
  const { directory, path, engine, operations } = await realDirectory();
  const { content } = await engine.build({ path, directory });
  (await engine.copies!.take({ path: content as string, directory })).install();
  assert.deepEqual(operations, ["sync tmp-import/kvorum.mdb", "rename to kvorum.mdb", "sync ."]);
});

test("replace() and defragment() make the new file and its name durable", async (t) => {
  const { directory, path, engine, operations } = await realDirectory();
  const backend = engine.open({ logGate: OFFLINE_GATE, directory, onFailure: assert.ifError });
  t.after(() => backend.close());
  const renames = ["rename to kvorum.mdb", "rename to kvorum.mdb-lock", "sync ."];
  await promisify(backend.replace.bind(backend))(await engine.build({ path, directory }));
  assert.deepEqual(operations.splice(0), ["sync tmp-import/kvorum.mdb", ...renames]);
  await backend.defragment();
  assert.deepEqual(operations, ["sync kvorum.mdb.1.tmp", ...renames]);
});
