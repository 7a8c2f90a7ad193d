import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { FREED_ASIDE_FROM_BYTES } from "./limits.ts";
import { NodeFileSystem } from "./node-file-system.ts";

function freeBytes(t: TestContext, statfs: () => object, uid: number): number {
  const mocks = [
    t.mock.method(fs, "statfsSync", statfs as never),
    t.mock.method(process as { getuid(): number }, "getuid", () => uid),
  ];
  syncBuiltinESMExports();
  try {
    return new NodeFileSystem().freeBytes("/data");
  } finally {
    for (const { mock } of mocks) mock.restore();
    syncBuiltinESMExports();
  }
}

test("freeBytes() returns the space available to this process, or Infinity if it is unknown", (t) => {
  const disk = { blocks: 1000, bfree: 50, bavail: 0, bsize: 4096 };
  const tell = (): object => disk;
  const reject = (): never => {
    throw new Error("function not implemented");
  };
  const hide = (): object => ({ ...disk, blocks: 0, bfree: 0 });
  assert.equal(freeBytes(t, tell, 1000), 0);
  assert.equal(freeBytes(t, tell, 0), 50 * 4096);
  assert.equal(freeBytes(t, hide, 0), Number.POSITIVE_INFINITY);
  assert.equal(freeBytes(t, reject, 0), Number.POSITIVE_INFINITY);
});

test("a large file is unlinked immediately and freed on the thread pool, unless space is low", (t) => {
  const directory = fs.mkdtempSync(join(tmpdir(), "kvorum-files-"));
  const disk = { blocks: 1, bfree: 1, bavail: 1, bsize: 2 ** 40 };
  t.mock.method(fs, "statfsSync", (() => disk) as never);
  const { mock: inPool } = t.mock.method(fs, "close");
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(directory, { recursive: true });
  });
  const fileSystem = new NodeFileSystem();
  const isFreedAside = (sizeBytes: number, last: "remove" | "close"): boolean => {
    const file = fileSystem.open(join(directory, "file"), "create");
    file.truncate(sizeBytes);
    const steps = { remove: () => fileSystem.remove(file.path), close: () => file.close() };
    steps[last === "close" ? "remove" : "close"]();
    inPool.resetCalls();
    steps[last]();
    assert.deepEqual(fileSystem.list(directory), []);
    return inPool.callCount() === 1;
  };
  assert.equal(isFreedAside(FREED_ASIDE_FROM_BYTES, "remove"), true);
  assert.equal(isFreedAside(FREED_ASIDE_FROM_BYTES, "close"), true);
  assert.equal(isFreedAside(1000, "remove"), false);
  disk.bsize = FREED_ASIDE_FROM_BYTES;
  assert.equal(isFreedAside(FREED_ASIDE_FROM_BYTES, "remove"), false);
});
