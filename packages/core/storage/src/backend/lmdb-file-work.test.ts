/** Tests requesting a whole-file operation on a store while another such operation is running. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { allDbs } from "lmdb";
import { lmdbEngine } from "../import-export/engine.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import type { Backend } from "./backend-port.ts";
import { OFFLINE_GATE } from "./backend-port.ts";
import { revisionKey } from "./buckets.ts";
import { LmdbEngine } from "./lmdb-engine.ts";

const root = temporaryDirectory({ after });

const RECORDS = 4000;
const engine = lmdbEngine({
  nowMs: () => 0,
  fileSystem: new NodeFileSystem(),
  timers: new FakeTime({ isSoonReal: true }),
});

function open(name: string): { backend: Backend; directory: string } {
  const directory = join(root, name);
  fs.mkdirSync(directory);
  const onFailure = (error: unknown): void => {
    throw error;
  };
  return { backend: engine.open({ logGate: OFFLINE_GATE, directory, onFailure }), directory };
}

function fill(backend: Backend, text: string): Promise<void> {
  for (let main = 2; main < RECORDS; main++) {
    backend.putRevision(main, 0, false, new Uint8Array(500).fill(main));
  }
  backend.put("auth", utf8ToBytes("text"), utf8ToBytes(text));
  backend.setApplied({ index: 7, term: 1, confState: null });
  return flushed(backend);
}

function deleteMost(backend: Backend): void {
  for (let main = 10; main < RECORDS; main++) {
    backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
  }
}

function flushed(backend: Backend): Promise<void> {
  return new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function textOf(backend: Backend): string {
  return Buffer.from(backend.get("auth", utf8ToBytes("text")) ?? []).toString();
}

test("a defragmentation queued after a copy still shrinks the store", async () => {
  const { backend } = open("sparse");
  await fill(backend, "sparse");
  deleteMost(backend);
  await flushed(backend);
  const { sizeBytes } = backend;
  const copying = engine.copies!.open(backend, join(root, "copy"));
  // The copy starts only after a flush.
  await turn();
  await Promise.all([backend.defragment(), backend.defragment()]);
  assert.ok(backend.sizeBytes < sizeBytes / 4, `${backend.sizeBytes} of ${sizeBytes} bytes`);
  const copy = await copying;
  copy.view.close();
  copy.close();
  await backend.close();
});

test("a copy of a sparse store reads the live file if a compact copy could fill the disk", async () => {
  const fileSystem = new NodeFileSystem();
  const crowded = lmdbEngine({
    nowMs: () => 0,
    fileSystem,
    timers: new FakeTime({ isSoonReal: true }),
  });
  const directory = join(root, "crowded");
  fs.mkdirSync(directory);
  const backend = crowded.open({
    logGate: OFFLINE_GATE,
    directory,
    onFailure: (error) => assert.fail(String(error)),
  });
  await fill(backend, "sparse");
  deleteMost(backend);
  await flushed(backend);
  const path = join(directory, "copy");
  for (const [freeBytes, isCompact] of [
    [1 << 20, false],
    [1 << 30, true],
  ] as const) {
    fileSystem.freeBytes = (requested) => (requested === directory ? freeBytes : 0);
    const copy = await crowded.copies!.open(backend, path);
    assert.equal(fs.existsSync(path), isCompact);
    assert.equal(copy.sizeBytes < backend.sizeBytes / 4, isCompact);
    copy.view.close();
    copy.close();
  }
  await backend.close();
});

test("a replacement queued after a defragmentation exposes none of the old data", async () => {
  const other = open("other");
  await fill(other.backend, "new");
  const copy = await engine.copies!.open(other.backend, join(root, "sent"));
  const { backend, directory } = open("replaced");
  const path = join(directory, "received");
  fs.writeFileSync(path, copy.read(0, copy.sizeBytes));
  copy.view.close();
  copy.close();
  await other.backend.close();
  await fill(backend, "old");
  const built = await engine.copies!.take({ path, directory });

  const defragmented = backend.defragment();
  const replaced = new Promise<string>((resolve, reject) => {
    backend.replace(built, (error) => (error === null ? resolve(textOf(backend)) : reject(error)));
  });
  let text = "";
  replaced.then((found) => {
    text = found;
  }, assert.fail);
  while (text === "") {
    // Delete records incrementally, as a compaction does.
    backend.put("auth", utf8ToBytes("text"), utf8ToBytes("old"));
    deleteMost(backend);
    backend.commit();
    await turn();
  }
  await defragmented;
  assert.equal(text, "new");
  assert.ok(backend.getRevision(RECORDS - 1, 0));
  await backend.close();
});

test("a copy of the live file expires if it makes the file grow, but not if the data grows", async () => {
  const { backend, directory } = open("pinned");
  const value = new Uint8Array(1 << 20);
  const write = async (key: (round: number) => string, rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      backend.put("auth", utf8ToBytes(key(round)), value);
      await flushed(backend);
    }
  };
  await fill(backend, "text");
  const copy = await engine.copies!.open(backend, join(directory, "copy"));
  copy.view.close();
  await write((round) => `new ${round}`, 20);
  assert.equal(copy.read(0, 100).length, 100);
  await write(() => "overwritten", 15);
  assert.throws(() => copy.read(0, 100), { name: "StorageError", code: "read-failed" });
  const { sizeBytes } = backend;
  await write(() => "overwritten", 15);
  assert.ok(backend.sizeBytes - sizeBytes < 4 << 20, "pages are reused again");
  copy.close();
  const retry = await engine.copies!.open(backend, join(directory, "copy"));
  assert.ok(fs.existsSync(join(directory, "copy")), "the retry reads a compact copy");
  retry.view.close();
  retry.close();
  await backend.close();
});

test("defragmentation does not leave closed databases in the lmdb package's registry", async () => {
  const before = new Set(allDbs.values());
  const added = (): number => [...allDbs.values()].filter((each) => !before.has(each)).length;
  const { backend } = open("registry");
  assert.notEqual(added(), 0);
  for (let i = 0; i < 3; i++) await backend.defragment();
  await backend.close();
  assert.equal(added(), 0);
});

test("commits continue during a compact copy, whose view shows the commit that was copied", async (t) => {
  const { backend, directory } = open("busy");
  await fill(backend, "busy");
  deleteMost(backend);
  const commit = (index: number): Promise<void> => {
    backend.setApplied({ index, term: 1, confState: null });
    return flushed(backend);
  };
  const { copyCompact } = LmdbEngine.prototype;
  t.mock.method(
    LmdbEngine.prototype,
    "copyCompact",
    async function (this: LmdbEngine, path: string) {
      await commit(8);
      await copyCompact.call(this, path);
      await commit(9);
    },
  );
  const copy = await engine.copies!.open(backend, join(directory, "copy"));
  assert.deepEqual([copy.view.appliedIndex, backend.durableAppliedIndex], [8, 9]);
  copy.view.close();
  copy.close();
  assert.deepEqual(
    fs.readdirSync(directory).filter((name) => name.startsWith("copy")),
    [],
  );
  await backend.close();
});

test("a partly free store is copied compactly if its live file could grow past the quota", async () => {
  const ports = { fileSystem: new NodeFileSystem(), timers: new FakeTime({ isSoonReal: true }) };
  for (const [expectedBytes, isCompact] of [
    [1 << 30, false],
    [8 << 20, true],
  ] as const) {
    const limited = lmdbEngine({ nowMs: () => 0, ...ports, expectedBytes });
    const directory = fs.mkdtempSync(join(root, "quota-"));
    const backend = limited.open({
      logGate: OFFLINE_GATE,
      directory,
      onFailure: (error) => assert.fail(String(error)),
    });
    await fill(backend, "text");
    for (let main = 2; main < RECORDS / 3; main++) {
      backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
    }
    await flushed(backend);
    const copy = await limited.copies!.open(backend, join(directory, "copy"));
    assert.equal(copy.sizeBytes < backend.sizeBytes, isCompact);
    copy.view.close();
    copy.close();
    await backend.close();
  }
});
