import assert from "node:assert/strict";
import { test } from "node:test";
import { StorageError } from "@kvorum/storage";
import {
  SNAP_DIRECTORY,
  snapshotFixture,
  soonTimers,
} from "../snapshots/testing/snapshot-fixture.ts";
import { exportDatabase, isExportFile } from "./database-export.ts";

test("exportDatabase() does not start unless enough disk space remains for the member's writes", async () => {
  const { disk, fileSystem, put } = snapshotFixture();
  put(1, "key", "value");
  fileSystem.freeBytes = () => 10 << 20;
  const open = fileSystem.open.bind(fileSystem);
  fileSystem.open = () => assert.fail("a file is opened");
  await assert.rejects(exportDatabase(disk, { timers: soonTimers }), (error) => {
    assert.ok(error instanceof StorageError);
    assert.equal(error.systemCode, "ENOSPC");
    return isExportFile(error.path);
  });
  fileSystem.open = open;
  fileSystem.freeBytes = (directory) => (directory === SNAP_DIRECTORY ? 20 << 20 : 0);
  const database = await exportDatabase(disk, { timers: soonTimers });
  assert.equal(database.index, 1);
  database.close();
});

test("exportDatabase() accounts for the space that a concurrent export will use", async () => {
  const { disk, fileSystem, put } = snapshotFixture();
  put(1, "key", "value");
  const { backend } = disk;
  Object.defineProperty(backend, "sizeInUseBytes", { value: 10 << 20 });
  fileSystem.freeBytes = () => 30 << 20;
  const first = exportDatabase(disk, { timers: soonTimers });
  await assert.rejects(exportDatabase(disk, { timers: soonTimers }), /no space left on device/);
  (await first).close();
  (await exportDatabase(disk, { timers: soonTimers })).close();
});
