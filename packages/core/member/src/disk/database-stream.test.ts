import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, type Timers } from "@kvorum/base";
import { StorageError } from "@kvorum/storage";
import {
  SNAP_DIRECTORY,
  snapshotFixture,
  soonTimers,
} from "../snapshots/testing/snapshot-fixture.ts";
import { exportDatabase, isExportFile } from "./database-export.ts";
import { streamDatabase } from "./database-stream.ts";

/**
 * Creates a stream of a 2 MB store. Once the stream has opened, `step` runs the timers that are
 * due.
 */
async function fixture() {
  const { disk, fileSystem, put } = snapshotFixture();
  const { backend } = disk;
  put(1, "key", "value");
  for (let i = 0; i < 2000; i++)
    backend.putRevision(10 + i, 0, false, new Uint8Array(1000).fill(i));
  const file = await exportDatabase(disk, { timers: soonTimers });
  const expected = file.read(0, file.sizeBytes);
  file.close();

  const state = { openViews: 0, storeBytes: 0, isOpened: false };
  Object.defineProperty(backend, "sizeBytes", { get: () => state.storeBytes });
  const openView = backend.openView.bind(backend);
  backend.openView = () => {
    state.openViews = 1;
    return { ...openView(), close: () => void (state.openViews = 0) };
  };
  const pending = new Set<() => void>();
  const add = (callback: () => void) => {
    pending.add(callback);
    return { cancel: () => void pending.delete(callback) };
  };
  const timers: Timers = {
    after: (_ms, callback) => add(callback),
    soon: (callback) => (state.isOpened ? add(callback) : soonTimers.soon(callback)),
  };
  const step = (): void => {
    const due = [...pending];
    pending.clear();
    for (const callback of due) callback();
  };
  const stopping = new AbortController();
  const warnings: string[] = [];
  const logger = { warn: (message: string) => void warnings.push(message) };
  const open = async () => {
    state.isOpened = false;
    const opened = await streamDatabase(disk, { timers, logger, signal: stopping.signal });
    state.isOpened = true;
    return opened;
  };
  const database = await open();
  const chunks: Uint8Array[] = [];
  let offset = 0;
  const read = (length: number): void => {
    chunks.push(database.read(offset, length));
    offset += chunks.at(-1)!.length;
  };
  const assertComplete = (): void => {
    read(expected.length);
    assert.equal(Buffer.compare(concatBytes(chunks), expected), 0);
  };
  const files = () => fileSystem.list(SNAP_DIRECTORY);
  return {
    database,
    fileSystem,
    put,
    state,
    pending,
    stopping,
    step,
    read,
    assertComplete,
    files,
    open,
    warnings,
  };
}

test("streamDatabase() needs no disk space and omits later writes", async () => {
  const { database, fileSystem, put, state, pending, step, read, assertComplete } = await fixture();
  fileSystem.freeBytes = () => 0;
  fileSystem.open = () => assert.fail("a file is opened");
  read(5000);
  put(2, "later", "value");
  step();
  assertComplete();
  assert.equal(database.index, 1);
  assert.deepEqual([state.openViews, pending.size], [0, 0]);
  database.close();
});

test("streamDatabase() spools the remainder and closes its view if the store grows", async () => {
  const { database, state, pending, step, read, assertComplete, files } = await fixture();
  read(5000);
  state.storeBytes = 17 << 20;
  step();
  assert.equal(files().length, 1);
  // The reader overtakes the spooling, then falls behind again.
  read(400_000);
  step();
  read(1000);
  for (let slice = 0; slice < 10; slice++) step();
  assert.equal(state.openViews, 0);
  assertComplete();
  database.close();
  assert.deepEqual([files(), pending.size], [[], 0]);
});

test("streamDatabase() fails and closes its view if the remainder would leave less than 256 MiB free", async () => {
  const { fileSystem, state, step, read, files } = await fixture();
  state.storeBytes = 17 << 20;
  step();
  fileSystem.freeBytes = () => 257 << 20;
  step();
  assert.deepEqual([state.openViews, files()], [0, []]);
  assert.throws(
    () => read(1),
    (error) =>
      error instanceof StorageError && error.systemCode === "ENOSPC" && isExportFile(error.path),
  );
});

test("on a small disk, a spool file must leave a quarter of the free space, and at least 16 MiB", async () => {
  for (const [freeMib, reserveMib] of [
    [200, 50],
    [20, 16],
  ] as const) {
    const { fileSystem, state, step, read, files } = await fixture();
    fileSystem.freeBytes = () => freeMib << 20;
    state.storeBytes = 17 << 20;
    while (state.openViews > 0) step();
    fileSystem.freeBytes = () => reserveMib << 20;
    step();
    read(1000);
    fileSystem.freeBytes = () => (reserveMib << 20) - 1;
    step();
    assert.deepEqual(files(), []);
    assert.throws(() => read(1), RegExp(`must leave ${reserveMib} MiB free`));
  }
});

test("streamDatabase() deletes a complete spool file when the member needs the space", async () => {
  const { fileSystem, state, pending, step, read, files } = await fixture();
  state.storeBytes = 17 << 20;
  while (state.openViews > 0) step();
  fileSystem.freeBytes = () => 256 << 20;
  step();
  assert.equal(files().length, 1);
  fileSystem.freeBytes = () => 255 << 20;
  step();
  assert.deepEqual([files(), pending.size], [[], 0]);
  assert.throws(() => read(1), /must leave 256 MiB free/);
});

test("streamDatabase() closes its view when the signal aborts", async () => {
  const { state, pending, stopping, read } = await fixture();
  read(5000);
  stopping.abort(new Error("stopped"));
  assert.deepEqual([state.openViews, pending.size], [0, 0]);
  assert.throws(() => read(1), /stopped/);
});

test("streamDatabase() spools at most two streams at a time", async () => {
  const { database, state, step, files, open } = await fixture();
  await open();
  const third = await open();
  state.storeBytes = 17 << 20;
  step();
  assert.equal(files().length, 2);
  assert.throws(
    () => third.read(0, 1),
    (error) =>
      error instanceof StorageError &&
      isExportFile(error.path) &&
      /2 other slow/.test(error.message),
  );
  database.close();
  const fourth = await open();
  state.storeBytes = 64 << 20;
  step();
  assert.deepEqual([files().length, fourth.read(0, 1).length], [2, 1]);
});

for (const trigger of ["timer", "abort listener"]) {
  test(`streamDatabase() logs a cleanup error in its ${trigger} instead of throwing`, async () => {
    const { fileSystem, state, stopping, step, read, warnings } = await fixture();
    state.storeBytes = 17 << 20;
    step();
    fileSystem.remove = () => assert.fail("EIO");
    fileSystem.freeBytes = () => 0;
    if (trigger === "timer") step();
    else stopping.abort(new Error("stopped"));
    assert.deepEqual(warnings, ["failed to clean up a snapshot stream"]);
    assert.throws(() => read(1), trigger === "timer" ? /no space left/ : /stopped/);
  });
}
