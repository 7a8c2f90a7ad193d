import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CorruptionError, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { revisionKey } from "../backend/buckets.ts";
import { LmdbBackend } from "../backend/lmdb-backend.ts";
import { MemoryBackend } from "../backend/memory-backend.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { exportBbolt } from "./bbolt-export.ts";
import { buildStore, importBbolt } from "./exchange.ts";

const freshDirectory = temporaryDirectories("exchange");
const fileSystem = new NodeFileSystem();
const timers = new FakeTime({ isSoonReal: true });

/** Writes a bbolt file with `count` revisions and returns their values. */
async function sample(path: string, count: number): Promise<Map<number, Uint8Array>> {
  const random = new SeededRandom(count);
  const backend = new MemoryBackend();
  const values = new Map<number, Uint8Array>();
  for (let main = 2; main < count + 2; main++) {
    const value = random.bytes(random.below(200));
    values.set(main, value);
    backend.putRevision(main, 0, random.chance(1, 8), value);
  }
  backend.put("kvorum", utf8ToBytes("private"), utf8ToBytes("stays here"));
  backend.setApplied({ index: count, term: 2, confState: null });
  backend.commit();
  const view = backend.openView();
  await exportBbolt({ view, fileSystem, path, timers });
  view.close();
  return values;
}

async function check(directory: string, values: Map<number, Uint8Array>): Promise<void> {
  const failures: Error[] = [];
  const backend = LmdbBackend.open({
    directory,
    timers,
    onFailure: (error) => failures.push(error),
  });
  let count = 0;
  backend.scan("key", { start: new Uint8Array(0), end: null }, () => ++count > 0);
  assert.equal(count, values.size);
  for (const [main, value] of values) {
    assert.deepEqual(Uint8Array.from(backend.getRevision(main, 0)!), value);
  }
  assert.equal(backend.get("kvorum", utf8ToBytes("private")), undefined);
  assert.equal(backend.durableAppliedIndex, values.size);
  await backend.close();
  assert.deepEqual(failures, []);
}

test("importBbolt() replaces the store with the output of exportBbolt(), which omits the kvorum bucket", async () => {
  const directory = freshDirectory();
  const path = join(freshDirectory(), "db");
  await check(directory, new Map());
  const values = await sample(path, 25_000);
  const result = await importBbolt({ path, directory, fileSystem, timers });
  assert.equal(result.appliedIndex, 25_000);
  assert.equal(result.pairsCount, 25_002);
  await check(directory, values);
  assert.ok(!fs.existsSync(join(directory, "tmp-import")));
});

test("exportBbolt() names a record that bbolt cannot store, and leaves no file", async () => {
  const backend = new MemoryBackend();
  backend.put("authUsers", new Uint8Array(32_768).fill(0x75), new Uint8Array(1));
  backend.commit();
  const path = join(freshDirectory(), "db");
  await exportBbolt({ view: backend.openView(), fileSystem, path, timers });
  backend.put("authUsers", new Uint8Array(32_769).fill(0x76), new Uint8Array(1));
  backend.commit();
  const second = `${path}.2`;
  await assert.rejects(
    exportBbolt({ view: backend.openView(), fileSystem, path: second, timers }),
    { name: "StorageError", path: second, message: /authUsers has a key of 32769 bytes .*"v{32}"/ },
  );
  assert.ok(!fs.existsSync(second));
});

test("importBbolt() fills the store's pages, and accepts other keys between the revisions", async () => {
  const count = 3000;
  const value = new Uint8Array(1000).fill(7);
  const sizes: number[] = [];
  for (const hasStrangeKey of [false, true]) {
    const source = new MemoryBackend();
    for (let main = 2; main < count + 2; main++) source.putRevision(main, 0, main % 7 === 0, value);
    // Add a non-revision key that sorts between the revisions. The import then writes the later
    // keys with ordinary puts instead of appends.
    if (hasStrangeKey)
      source.put("key", revisionKey({ main: 9, sub: 0, tombstone: false }).subarray(0, 8), value);
    source.setApplied({ index: count, term: 2, confState: null });
    source.commit();
    const path = join(freshDirectory(), "db");
    const view = source.openView();
    await exportBbolt({ view, fileSystem, path, timers });
    view.close();
    const directory = freshDirectory();
    await importBbolt({ path, directory, fileSystem, timers });
    const store = LmdbBackend.open({ directory, timers, onFailure: () => assert.fail() });
    let found = 0;
    store.scan("key", { start: new Uint8Array(0), end: null }, () => ++found > 0);
    assert.equal(found, count + Number(hasStrangeKey));
    sizes.push(store.sizeInUseBytes / count);
    await store.close();
  }
  // Three records per 4 KiB page, not two.
  assert.ok(sizes[0]! < 1500, `${sizes[0]} bytes a record`);
});

test("buildStore() leaves the current store unchanged until install()", async () => {
  const directory = freshDirectory();
  const path = join(freshDirectory(), "db");
  const values = await sample(path, 100);
  const present = LmdbBackend.open({ directory, timers, onFailure: () => assert.fail() });
  present.putRevision(7, 0, false, utf8ToBytes("present"));
  const discarded = await buildStore({ path, directory, fileSystem, timers });
  discarded.discard();
  const built = await buildStore({ path, directory, fileSystem, timers });
  assert.equal(Buffer.from(present.getRevision(7, 0)!).toString(), "present");
  await present.close();
  built.install();
  await check(directory, values);
});

test("replace() installs a built store in an open backend, and views of the old store stay valid", async () => {
  const directory = freshDirectory();
  const path = join(freshDirectory(), "db");
  const values = await sample(path, 3000);
  const backend = LmdbBackend.open({ directory, timers, onFailure: () => assert.fail() });
  backend.putRevision(7000, 0, false, utf8ToBytes("old"));
  await new Promise<void>((resolve) => backend.flush(() => resolve()));
  const view = backend.openView();
  const built = await buildStore({ path, directory, fileSystem, timers });
  backend.putRevision(7001, 0, false, utf8ToBytes("not committed"));
  backend.commit();
  backend.putRevision(7002, 0, false, utf8ToBytes("in the open batch"));
  await new Promise<void>((resolve) => {
    backend.replace(built, (error) => {
      assert.equal(error, null);
      assert.equal(backend.getRevision(7000, 0), undefined);
      assert.equal(backend.getRevision(7002, 0), undefined);
      assert.equal(backend.durableAppliedIndex, 3000);
      assert.ok(view.get("key", revisionKey({ main: 7000, sub: 0, tombstone: false })));
      resolve();
    });
  });
  view.close();
  built.discard();
  const main = [...values.keys()].find((key) => backend.getRevision(key, 0) !== undefined)!;
  backend.putRevision(main, 0, false, utf8ToBytes("new"));
  await new Promise<void>((resolve) => backend.flush(() => resolve()));
  assert.equal(Buffer.from(backend.getRevision(main, 0)!).toString(), "new");
  await backend.close();
  assert.deepEqual(fs.readdirSync(directory).sort(), ["kvorum.mdb", "kvorum.mdb-lock"]);
});

test("importing a corrupt file changes nothing", async () => {
  const directory = freshDirectory();
  const path = join(freshDirectory(), "db");
  const good = join(freshDirectory(), "db");
  const values = await sample(good, 50);
  await importBbolt({ path: good, directory, fileSystem, timers });
  await sample(path, 2000);
  const bytes = fs.readFileSync(path);
  bytes[5 * 4096 + 8] = 0x10;
  fs.writeFileSync(path, bytes);
  await assert.rejects(importBbolt({ path, directory, fileSystem, timers }), CorruptionError);
  fs.truncateSync(path, 8192);
  await assert.rejects(importBbolt({ path, directory, fileSystem, timers }), CorruptionError);
  fs.writeFileSync(path, "no database at all");
  await assert.rejects(importBbolt({ path, directory, fileSystem, timers }), CorruptionError);
  fs.writeFileSync(path, "");
  await assert.rejects(importBbolt({ path, directory, fileSystem, timers }), CorruptionError);
  await check(directory, values);
  assert.deepEqual(fs.readdirSync(directory).sort(), ["kvorum.mdb", "kvorum.mdb-lock"]);
});

test("importBbolt() lets amend() modify the store, and leaves no files if it throws", async () => {
  const directory = freshDirectory();
  const path = join(freshDirectory(), "db");
  const values = await sample(path, 20);
  const ports = { path, directory, fileSystem, timers };
  const rejected = importBbolt({
    ...ports,
    amend: (backend, { appliedIndex }) => {
      assert.equal(appliedIndex, 20);
      backend.put("cluster", utf8ToBytes("clusterVersion"), utf8ToBytes("9.0.0"));
      throw new Error("not this one");
    },
  });
  await assert.rejects(rejected, /not this one/);
  assert.deepEqual(fs.readdirSync(directory), []);
  await importBbolt({
    ...ports,
    amend: (backend) => {
      backend.put("cluster", utf8ToBytes("clusterVersion"), utf8ToBytes("3.4.0"));
      backend.setApplied({ index: 20, term: 7, confState: utf8ToBytes("state") });
    },
  });
  await check(directory, values);
  const backend = LmdbBackend.open({ directory, timers, onFailure: () => assert.fail() });
  const version = backend.get("cluster", utf8ToBytes("clusterVersion"))!;
  assert.equal(Buffer.from(version).toString(), "3.4.0");
  assert.equal(backend.get("meta", utf8ToBytes("term"))![7], 7);
  await backend.close();
});

test("exportBbolt() removes the unfinished file when the store cannot be read", async () => {
  const backend = new MemoryBackend();
  backend.put("key", revisionKey({ main: 2, sub: 0, tombstone: false }), new Uint8Array(3));
  backend.commit();
  const view = backend.openView();
  const path = join(freshDirectory(), "db");
  const broken = {
    ...view,
    scan: () => {
      throw new CorruptionError("a damaged record", { file: "x", offset: -1 });
    },
  };
  await assert.rejects(exportBbolt({ view: broken, fileSystem, path, timers }), /a damaged record/);
  assert.ok(!fs.existsSync(path));
});

test("exportBbolt() and buildStore() stop at the next yield point when aborted", async () => {
  const directory = freshDirectory();
  const path = join(directory, "db");
  await sample(path, 20_000);
  const stopped = new Error("stopped");
  /** Returns an abort signal, and timers that trigger the signal after `pausesCount` yields. */
  const interrupted = (pausesCount: number) => {
    const stopping = new AbortController();
    let left = pausesCount;
    const soon = (callback: () => void) => {
      if (left-- === 0) stopping.abort(stopped);
      assert.ok(left >= -1, "the job continued after the abort");
      return timers.soon(callback);
    };
    return { signal: stopping.signal, timers: { after: timers.after.bind(timers), soon } };
  };
  const backend = new MemoryBackend();
  for (let main = 2; main < 20_000; main++) backend.putRevision(main, 0, false, new Uint8Array(9));
  backend.commit();
  const view = backend.openView();
  const exported = join(directory, "exported");
  const exporting = exportBbolt({ view, fileSystem, path: exported, ...interrupted(1) });
  await assert.rejects(exporting, stopped);
  for (const pausesCount of [0, 2, 4]) {
    const building = buildStore({ path, directory, fileSystem, ...interrupted(pausesCount) });
    await assert.rejects(building, stopped);
  }
  assert.deepEqual(fs.readdirSync(directory), ["db"]);
});
