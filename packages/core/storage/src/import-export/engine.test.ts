import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { CorruptionError, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { Backend, StoreCopy } from "../backend/backend-port.ts";
import { OFFLINE_GATE } from "../backend/backend-port.ts";
import { revisionKey } from "../backend/buckets.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { BboltStream } from "./bbolt-export.ts";
import { lmdbEngine } from "./engine.ts";

const freshDirectory = temporaryDirectories("engine");
const fileSystem = new NodeFileSystem();
const timers = new FakeTime({ isSoonReal: true });
const engine = lmdbEngine({ nowMs: () => 0, fileSystem, timers });
const { copies } = engine;
assert.ok(copies !== undefined);

function openAt(directory: string): Backend {
  return engine.open({
    logGate: OFFLINE_GATE,
    directory,
    onFailure: (error) => assert.fail(String(error)),
  });
}

function put(backend: Backend, main: number): void {
  backend.putRevision(main, 0, false, utf8ToBytes(`value ${main}`));
  backend.setApplied({ index: main + 100, term: 2, confState: null });
}

/** Opens a copy and writes it to `path`, as a snapshot transfer would. */
async function copyTo(backend: Backend, path: string): Promise<number> {
  const copy = await copies!.open(backend, `${path}.tmp`);
  copy.view.close();
  save(copy, path);
  return copy.sizeBytes;
}

function save(copy: StoreCopy, path: string): void {
  for (let offset = 0; offset < copy.sizeBytes; offset += 5000) {
    fs.appendFileSync(path, copy.read(offset, 5000));
  }
  copy.close();
}

const flushed = (backend: Backend): Promise<void> =>
  new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });

const revision = (main: number): Uint8Array => revisionKey({ main, sub: 0, tombstone: false });

test("copies.open() captures the store at the time of the call, despite later writes", async () => {
  for (const isSparse of [false, true]) {
    const backend = openAt(freshDirectory());
    for (let main = 2; main <= 3000; main++) put(backend, main);
    await flushed(backend);
    if (isSparse) {
      for (let main = 2; main <= 2500; main++) backend.delete("key", revision(main));
      await flushed(backend);
    }
    const path = join(freshDirectory(), "copy");
    const opening: Promise<StoreCopy> = copies.open(backend, `${path}.tmp`);
    put(backend, 9000);
    backend.commit();
    const copy = await opening;
    assert.equal(fs.existsSync(`${path}.tmp`), isSparse, "a file that is mostly free is compacted");
    const { view } = copy;
    assert.ok(view.get("key", revision(2700)));
    assert.equal(view.get("key", revision(9001)), undefined);
    const { appliedIndex } = view;
    const count = view.count("key");
    view.close();
    // Enough commits to overwrite every free page.
    for (let round = 0; round < 20; round++) {
      for (let main = 2600; main <= 2700; main++) backend.delete("key", revision(main));
      await flushed(backend);
      for (let main = 2600; main <= 2700; main++) put(backend, main);
      put(backend, 9001 + round);
      await flushed(backend);
    }
    save(copy, path);
    assert.equal(fs.existsSync(`${path}.tmp`), false);
    const directory = freshDirectory();
    const built = await copies.take({ path, directory });
    assert.equal(built.appliedIndex, appliedIndex, "the view and the copy are of the same commit");
    built.install!();
    const copied = openAt(directory);
    let found = 0;
    copied.scan("key", { start: new Uint8Array(0), end: null }, () => ++found > 0);
    assert.equal(found, count);
    assert.equal(copied.getRevision(9001, 0), undefined);
    // The copy works as an independent store.
    put(copied, 10_000);
    await flushed(copied);
    await copied.close();
    assert.ok(backend.getRevision(9020, 0));
    await backend.close();
  }
});

test("a copy replaces an open store", async () => {
  const source = openAt(freshDirectory());
  for (let main = 2; main <= 300; main++) put(source, main);
  const directory = freshDirectory();
  const path = join(directory, "0000000000000190.snap.mdb");
  await copyTo(source, path);
  await source.close();

  const backend = openAt(directory);
  put(backend, 7777);
  await flushed(backend);
  const built = await copies.take({ path, directory });
  await new Promise<void>((resolve) => {
    backend.replace(built, (error) => {
      assert.equal(error, null);
      assert.equal(backend.getRevision(7777, 0), undefined);
      assert.equal(backend.durableAppliedIndex, 400);
      resolve();
    });
  });
  built.discard();
  await backend.close();
  const reopened = openAt(directory);
  assert.equal(Buffer.from(reopened.getRevision(300, 0)!).toString(), "value 300");
  await reopened.close();
  assert.deepEqual(fs.readdirSync(directory).sort(), [
    "db.README",
    "kvorum.mdb",
    "kvorum.mdb-lock",
  ]);
});

test("copies.take() rejects invalid and truncated files", async () => {
  const source = openAt(freshDirectory());
  put(source, 2);
  const directory = freshDirectory();
  const path = join(directory, "copy");
  await copyTo(source, path);
  await source.close();
  fs.truncateSync(path, 4096);
  await assert.rejects(copies.take({ path, directory }), CorruptionError);
  fs.writeFileSync(path, "no store at all, but long enough to be looked at".repeat(500));
  await assert.rejects(copies.take({ path, directory }), CorruptionError);
  fs.writeFileSync(path, "");
  await assert.rejects(copies.take({ path, directory }), CorruptionError);
});

test("both the sender and the receiver of a copy detect a corrupt record", async () => {
  const directory = freshDirectory();
  const path = join(directory, "copy");
  let backend = openAt(directory);
  for (let main = 2; main < 2000; main++) put(backend, main);
  await copyTo(backend, path);
  await backend.close();
  const store = join(directory, "kvorum.mdb");
  for (const file of [store, path]) {
    const content = fs.readFileSync(file, "latin1").replaceAll("value 1234", "value 1235");
    fs.writeFileSync(file, content, "latin1");
  }
  const received = fs.readFileSync(path);
  const message = /does not match its checksum/;
  await assert.rejects(copies.take({ path, directory }), { file: path, message });
  assert.ok(fs.readFileSync(path).equals(received));
  backend = openAt(directory);
  const copy = await copies.open(backend, `${path}.tmp`);
  for (let reader = 0; reader < 2; reader++) {
    assert.throws(() => copy.read(copy.sizeBytes - 1, 1), { file: store, message });
  }
  copy.view.close();
  copy.close();
  assert.ok(!fs.existsSync(`${path}.tmp`));
  await backend.close();
});

test("a bbolt stream never returns the bytes of a corrupt large value", async () => {
  const directory = freshDirectory();
  const path = join(directory, "kvorum.mdb");
  let backend = openAt(directory);
  backend.putRevision(2, 0, false, utf8ToBytes("intact".padStart(10_000)));
  await backend.close();
  fs.writeFileSync(path, fs.readFileSync(path, "latin1").replace("intact", "broken"), "latin1");
  backend = openAt(directory);
  const view = backend.openView();
  const stream = await BboltStream.open({ view, path, timers });
  const received = Buffer.alloc(stream.sizeBytes);
  assert.throws(() => stream.read(received), CorruptionError);
  assert.ok(!received.includes("broken"));
  view.close();
  await backend.close();
});
