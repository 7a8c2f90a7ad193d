import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { LmdbBackend } from "../backend/lmdb-backend.ts";
import { MemoryBackend } from "../backend/memory-backend.ts";
import { BboltWriter } from "../bbolt/writer.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { exportBbolt } from "./bbolt-export.ts";
import { lmdbEngine } from "./engine.ts";
import { finishTakeOver, takeOverDatabase } from "./take-over.ts";

const freshDirectory = temporaryDirectories("take-over");
const fileSystem = new NodeFileSystem();
const timers = new FakeTime({ isSoonReal: true });
const engine = lmdbEngine({ nowMs: () => 0, fileSystem, timers });
const ports = { fileSystem, timers, engine, readRevisions: async () => {} };

async function writeDatabase(path: string, count: number): Promise<void> {
  const backend = new MemoryBackend();
  for (let main = 2; main < count + 2; main++) {
    backend.putRevision(main, 0, false, utf8ToBytes(`record ${main}`));
  }
  backend.setApplied({ index: count, term: 2, confState: null });
  backend.commit();
  const view = backend.openView();
  await exportBbolt({ view, fileSystem, path, timers });
  view.close();
}

async function recordsIn(directory: string): Promise<number> {
  const backend = LmdbBackend.open({ directory, timers, onFailure: () => assert.fail() });
  let count = 0;
  backend.scan("key", { start: new Uint8Array(0), end: null }, () => ++count > 0);
  await backend.close();
  return count;
}

test("takeOverDatabase() imports and renames the file, and finishTakeOver() recovers from a crash in between", async () => {
  const directory = freshDirectory();
  const path = join(directory, "db");
  await writeDatabase(path, 3000);
  const untouched = fs.readFileSync(path);
  const result = await takeOverDatabase({ directory, ...ports });
  assert.equal(result.appliedIndex, 3000);
  assert.equal(await recordsIn(directory), 3000);
  assert.ok(!fs.existsSync(path));
  // Simulate a crash before the rename by restoring the original name.
  fs.renameSync(`${path}.imported`, path);
  await finishTakeOver({ directory, ...ports, otherSources: [] });
  assert.deepEqual(fs.readFileSync(`${path}.imported`), untouched);
  assert.equal(await recordsIn(directory), 3000);
});

test("finishTakeOver() rejects an unrelated database, but recognizes an import from another source", async () => {
  const directory = freshDirectory();
  const path = join(directory, "db");
  const received = join(directory, "0000000000000bb9.snap.db");
  await writeDatabase(path, 10);
  await writeDatabase(received, 12);
  await takeOverDatabase({ directory, ...ports, source: received });
  assert.equal(await recordsIn(directory), 12);
  fs.renameSync(`${path}.imported`, path);
  await assert.rejects(finishTakeOver({ directory, ...ports, otherSources: [] }), {
    name: "StorageError",
    code: "unusable",
    message:
      `cannot choose between the Kvorum store and the Go etcd database, which are both in ${directory}: ` +
      "kvorum.mdb has the log up to index 12, db up to 10; " +
      `to continue with the newer one: mv ${path} ${path}.unused`,
  });
  assert.ok(fs.existsSync(path));
  await finishTakeOver({ directory, ...ports, otherSources: [received] });
  assert.ok(!fs.existsSync(path));
});

test("takeOverDatabase() rejects buckets unknown to etcd and changes nothing", async () => {
  const directory = freshDirectory();
  const path = join(directory, "db");
  const file = fileSystem.open(path, "create");
  const writer = new BboltWriter({ file });
  writer.beginBucket(utf8ToBytes("someone's"));
  writer.add(utf8ToBytes("key"), utf8ToBytes("value"));
  writer.endBucket();
  await writer.finish();
  file.close();
  await assert.rejects(takeOverDatabase({ directory, ...ports }), /unknown buckets someone's/);
  assert.deepEqual(fs.readdirSync(directory), ["db"]);
});
