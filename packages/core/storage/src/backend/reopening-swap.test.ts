/** Tests the replacement of a store under Windows' rules, with real LMDB. */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime, until } from "@kvorum/base/testing";
import { StorageError } from "../errors.ts";
import { lmdbEngine } from "../import-export/engine.ts";
import { SWAP_RETRY_MS, SWAP_WAIT_MS } from "../limits.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { WindowsFileSystem } from "../testing/windows-file-system.ts";
import { type Backend, type BuiltStore, OFFLINE_GATE } from "./backend-port.ts";
import { revisionKey } from "./buckets.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const freshDirectory = temporaryDirectories("reopening");
const KEY = utf8ToBytes("text");
const RECORDS = 500;
const STORE_FILES = [LMDB_FILE, `${LMDB_FILE}-lock`, `${LMDB_FILE}.open`];

const textOf = (source: Pick<Backend, "get">) => Buffer.from(source.get("auth", KEY)!).toString();

function write(backend: Backend, text: string): Promise<void> {
  backend.put("auth", KEY, utf8ToBytes(text));
  return new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}

function open(directory = freshDirectory(), fileSystem = new WindowsFileSystem()) {
  const time = new FakeTime({ isSoonReal: true });
  const retries: (() => void)[] = [];
  const timers = {
    soon: (callback: () => void) => time.soon(callback),
    after(delayMs: number, callback: () => void) {
      if (delayMs !== SWAP_RETRY_MS) return time.after(delayMs, callback);
      retries.push(callback);
      return { cancel: () => {} };
    },
  };
  const engine = lmdbEngine({ nowMs: () => 0, fileSystem, timers });
  const failures: unknown[] = [];
  const onFailure = (error: unknown) => void failures.push(error);
  const backend = engine.open({ logGate: OFFLINE_GATE, directory, onFailure });
  const isWaiting = () => until(() => retries.length > 0);
  /** Lets the swap wait for `waitMs`. Never resolves if it stops waiting earlier. */
  async function wait(waitMs: number): Promise<void> {
    for (let waitedMs = 0; waitedMs < waitMs; waitedMs += SWAP_RETRY_MS) {
      await isWaiting();
      retries.shift()!();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
  const files = () => fs.readdirSync(directory).filter((name) => name !== "db.README");
  const path = join(directory, LMDB_FILE);
  return { backend, directory, path, engine, fileSystem, failures, isWaiting, wait, files };
}

async function filled(text: string, fileSystem?: WindowsFileSystem) {
  const store = open(freshDirectory(), fileSystem);
  for (let main = 2; main < RECORDS; main++) {
    store.backend.putRevision(main, 0, false, new Uint8Array(1000).fill(main));
  }
  store.backend.setApplied({ index: 7, term: 1, confState: null });
  await write(store.backend, text);
  return store;
}

type Store = ReturnType<typeof open>;

async function makeSparse({ backend }: Store): Promise<void> {
  for (let main = 10; main < RECORDS; main++) {
    backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
  }
  await write(backend, textOf(backend));
}

/** Returns a received snapshot in which the text is `new`. */
async function receive({ engine, directory }: Store): Promise<BuiltStore> {
  const leader = await filled("new");
  await leader.backend.close();
  const path = join(directory, "received");
  fs.copyFileSync(leader.path, path);
  return engine.copies!.take({ path, directory });
}

/** Resolves with the text that the callback of `replace` sees. */
function replace({ backend }: Store, built: BuiltStore): Promise<string> {
  return new Promise((resolve, reject) => {
    backend.replace(built, (error) => (error === null ? resolve(textOf(backend)) : reject(error)));
  });
}

/** Checks that the store accepts a write, and keeps it through a restart. */
async function assertHealthy(store: Store): Promise<void> {
  assert.deepEqual([store.failures, store.files()], [[], STORE_FILES]);
  await write(store.backend, "later");
  await store.backend.close();
  const again = open(store.directory);
  assert.equal(textOf(again.backend), "later");
  assert.equal(again.backend.getRevision(5, 0)![0], 5);
  await again.backend.close();
}

describe("ReopeningSwap", { skip: WindowsFileSystem.skip }, () => {
  test("a defragmentation shrinks the store, and keeps the writes that arrive during it", async () => {
    const store = await filled("old");
    await makeSparse(store);
    const { backend } = store;
    const { sizeBytes } = backend;
    await Promise.all([backend.defragment(), write(backend, "during")]);
    assert.ok(backend.sizeBytes < sizeBytes / 4);
    assert.deepEqual([textOf(backend), store.fileSystem.rejected], ["during", []]);
    assert.equal(backend.lendFile(), null);
    await assertHealthy(store);
  });

  test("a defragmentation waits for a view", async () => {
    const store = await filled("old");
    const view = store.backend.openView();
    const defragmented = store.backend.defragment();
    await store.wait(SWAP_WAIT_MS - SWAP_RETRY_MS);
    assert.equal(textOf(view), "old");
    view.close();
    await store.wait(SWAP_RETRY_MS);
    await defragmented;
    await assertHealthy(store);
  });

  test("a defragmentation names a stalled reader, and does not interrupt it", async () => {
    const store = await filled("old");
    const view = store.backend.openView();
    const expected = { code: "in-use", message: /a snapshot transfer or a long read/ };
    await Promise.all([
      assert.rejects(store.backend.defragment(), expected),
      store.wait(SWAP_WAIT_MS),
    ]);
    assert.equal(textOf(view), "old");
    view.close();
    await assertHealthy(store);
  });

  test("a defragmentation names another program that has the file open", async () => {
    const store = await filled("old");
    const descriptor = fs.openSync(store.path, "r");
    const expected = { code: "in-use", message: /another program has the database file open/ };
    await Promise.all([
      assert.rejects(store.backend.defragment(), expected),
      store.wait(SWAP_WAIT_MS),
    ]);
    fs.closeSync(descriptor);
    await assertHealthy(store);
  });

  test("a snapshot interrupts the readers that outlast the wait", async () => {
    const store = await filled("old");
    const copy = await store.engine.copies!.open(store.backend, join(store.directory, "copy"));
    const view = store.backend.openView();
    const replaced = replace(store, await receive(store));
    await store.wait(SWAP_WAIT_MS - SWAP_RETRY_MS);
    assert.equal(textOf(view), "old");
    await store.wait(SWAP_RETRY_MS);
    assert.equal(await replaced, "new");
    for (const read of [() => textOf(view), () => textOf(copy.view), () => copy.read(0, 100)]) {
      assert.throws(read, { name: "StorageError", code: "interrupted" });
    }
    for (const reader of [view, copy.view, copy]) reader.close();
    assert.deepEqual([store.backend.viewsCount, store.fileSystem.rejected], [0, []]);
    await assertHealthy(store);
  });

  test("a snapshot waits for another program, and the old contents stay readable", async () => {
    const store = await filled("old");
    const descriptor = fs.openSync(store.path, "r");
    const replaced = replace(store, await receive(store));
    await store.isWaiting();
    assert.equal(textOf(store.backend), "old");
    fs.closeSync(descriptor);
    await store.wait(SWAP_RETRY_MS);
    assert.equal(await replaced, "new");
    await assertHealthy(store);
  });

  test("a snapshot fails the backend if another program keeps the file open", async () => {
    const store = await filled("old");
    const descriptor = fs.openSync(store.path, "r");
    const replaced = replace(store, await receive(store));
    await Promise.all([assert.rejects(replaced, /another program/), store.wait(SWAP_WAIT_MS)]);
    fs.closeSync(descriptor);
    assert.equal(store.failures.length, 1);
  });

  test("a compact copy does not delay a defragmentation, and is removed after it is closed", async () => {
    const store = await filled("old");
    await makeSparse(store);
    const copy = await store.engine.copies!.open(store.backend, join(store.directory, "copy"));
    await store.backend.defragment();
    assert.equal(textOf(copy.view), "old");
    copy.view.close();
    copy.close();
    await until(() => !store.files().includes("copy"));
    await assertHealthy(store);
  });

  /** Calls `onStep` before and after each change to the directory. */
  class SteppingFileSystem extends WindowsFileSystem {
    onStep: (step: string) => void = () => {};

    override remove(path: string): void {
      this.#step("remove", () => super.remove(path));
    }
    override rename(paths: { from: string; to: string }): void {
      this.#step("rename", () => super.rename(paths));
    }
    override syncDirectory(path: string): void {
      this.#step("sync", () => super.syncDirectory(path));
    }
    #step(name: string, run: () => void): void {
      this.onStep(`before ${name}`);
      run();
      this.onStep(`after ${name}`);
    }
  }

  const STEPS = ["remove", "rename", "sync"].flatMap((name) => [`before ${name}`, `after ${name}`]);
  const isRenamed = (step: string) => STEPS.indexOf(step) >= STEPS.indexOf("after rename");

  for (const kind of ["defragmentation", "snapshot"]) {
    test(`a crash at any step of a ${kind} leaves one whole store`, async () => {
      const fileSystem = new SteppingFileSystem();
      const store = await filled("old", fileSystem);
      const built = kind === "snapshot" ? await receive(store) : null;
      const crashes = new Map<string, string>();
      fileSystem.onStep = (step) => {
        crashes.set(step, freshDirectory());
        fs.cpSync(store.directory, crashes.get(step)!, { recursive: true });
      };
      await (built === null ? store.backend.defragment() : replace(store, built));
      fileSystem.onStep = () => {};
      await store.backend.close();
      assert.deepEqual([...crashes.keys()], STEPS);
      for (const [step, directory] of crashes) {
        const restarted = open(directory);
        assert.equal(textOf(restarted.backend), built && isRenamed(step) ? "new" : "old", step);
        fs.rmSync(join(directory, "received"), { force: true });
        await assertHealthy(restarted);
      }
    });
  }

  test("an I/O error during a defragmentation is fatal only after the rename", async () => {
    for (const failing of STEPS) {
      const fileSystem = new SteppingFileSystem();
      const store = await filled("old", fileSystem);
      fileSystem.onStep = (step) => {
        if (step !== failing) return;
        fileSystem.onStep = () => {};
        throw new StorageError("write-failed", { action: step, path: "", systemCode: "EIO" });
      };
      await assert.rejects(store.backend.defragment(), { systemCode: "EIO" });
      assert.equal(store.failures.length, Number(isRenamed(failing)), failing);
      await assertHealthy(isRenamed(failing) ? open(store.directory) : store);
    }
  });
});
