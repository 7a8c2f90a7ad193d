import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import type { OpenFile } from "../file-system.ts";
import { NodeFileSystem } from "../node-file-system.ts";
import { pageBytesOf } from "../testing/lmdb-files.ts";
import { RunningStore } from "./live-store-reader.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { checkLmdbFile } from "./lmdb-file.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const directory = temporaryDirectory({ after });

const timers = {
  after: () => ({ cancel: () => {} }),
  soon: () => ({ cancel: () => {} }),
};

function open(name: string): LmdbBackend {
  fs.mkdirSync(join(directory, name), { recursive: true });
  return LmdbBackend.open({
    directory: join(directory, name),
    timers,
    onFailure: (error) => assert.fail(error),
  });
}

async function fill(backend: LmdbBackend, first: number, count: number): Promise<void> {
  for (let main = first; main < first + count; main++) {
    const length = main % 50 === 0 ? 20_000 : 100;
    backend.putRevision(main, 0, false, new Uint8Array(length).fill(main));
  }
  await new Promise<void>((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}

/** Simulates the store's owner growing the file each time a reader queries its size. */
class BusyFileSystem extends NodeFileSystem {
  readonly modes = new Set<string>();

  override open(path: string, mode: "read" | "write" | "create"): OpenFile {
    this.modes.add(mode);
    const file = super.open(path, mode);
    const sizeBytes = file.sizeBytes.bind(file);
    file.sizeBytes = () => {
      const size = sizeBytes();
      fs.truncateSync(path, size + 4096);
      return size;
    };
    return file;
  }
}

test("opening a store read-only never writes to its file", async () => {
  const backend = open("running");
  await fill(backend, 2, 500);
  const path = join(directory, "running", LMDB_FILE);
  const fileSystem = new BusyFileSystem();
  // Simulate a transaction that allocated pages at the end of the file and freed them again.
  claimPages(path, 3);
  const before = fs.statSync(path).size;
  await RunningStore.open({ fileSystem, path }).close();
  await LmdbBackend.openToRead({ fileSystem, path, timers }).close();
  assert.deepEqual([...fileSystem.modes], ["read"]);
  assert.ok(fs.statSync(path).size > before);
  await backend.close();
});

test("a file that ends before its last page can be read unless a page in use is missing", async () => {
  const backend = open("whole");
  await fill(backend, 2, 3000);
  const path = join(directory, "copy.mdb");
  const store = RunningStore.open({
    fileSystem: new NodeFileSystem(),
    path: join(directory, "whole", LMDB_FILE),
  });
  // A compact copy uses all of its pages.
  await store.copy(path);
  await store.close();
  await backend.close();
  const { size } = fs.statSync(path);
  claimPages(path, 2);
  checkLmdbFile(new NodeFileSystem(), path, "directory");
  assert.equal(fs.statSync(path).size, size);
  const shorter = size - pageBytesOf(fs.readFileSync(path));
  fs.truncateSync(path, shorter);
  const rejection = new RegExp(`${shorter} bytes instead of ${size}`);
  assert.throws(() => checkLmdbFile(new NodeFileSystem(), path, "directory"), rejection);
});

/** Sets the last page number in both meta pages to `count` pages past the end of the file. */
function claimPages(path: string, count: number): void {
  const bytes = fs.readFileSync(path);
  const file = fs.openSync(path, "r+");
  const last = Buffer.alloc(8);
  last.writeBigUInt64LE(BigInt(bytes.length / pageBytesOf(bytes) - 1 + count));
  for (const page of [0, pageBytesOf(bytes)]) fs.writeSync(file, last, 0, 8, page + 144);
  fs.closeSync(file);
}

test("a received store opens after LMDB has failed to write its first meta page", async () => {
  for (const commitsCount of [4, 5]) {
    const backend = open(`received-${commitsCount}`);
    for (let i = 1; i <= commitsCount; i++) await fill(backend, i, 1);
    await backend.close();
    // LMDB has undone the last commit by restoring only the last page number and the ID.
    const file = fs.readFileSync(backend.path);
    const [kept, failed] = [0, pageBytesOf(file)].sort((a, b) => file[a + 152]! - file[b + 152]!);
    file.copy(file, failed! + 144, kept! + 144, kept! + 160);
    fs.writeFileSync(backend.path, file);

    const reopened = open(`received-${commitsCount}`);
    assert.notEqual(reopened.getRevision(commitsCount - 1, 0), undefined);
    assert.equal(reopened.getRevision(commitsCount, 0), undefined);
    await fill(reopened, commitsCount, 100);
    await reopened.close();
    checkLmdbFile(new NodeFileSystem(), backend.path, "records");
  }
});
