import assert from "node:assert/strict";
import { test } from "node:test";
import { CorruptionError } from "@kvorum/base";
import { MemoryFileSystem } from "../memory-file-system.ts";
import { positionOfRunningLog } from "./live-wal-reader.ts";
import { Wal } from "./wal.ts";

const directory = "/wal";

test("the last and commit indexes can be read while a member has the WAL locked", () => {
  const fileSystem = new MemoryFileSystem();
  const metadata = new Uint8Array([8, 1, 16, 2]);
  const wal = Wal.create({ fileSystem, directory, metadata, segmentBytes: 4096 });
  const at = { fileSystem, directory };
  assert.deepEqual(positionOfRunningLog(at), { lastIndex: 0, commitIndex: 0 });
  for (let index = 1; index <= 200; index++) {
    const entry = { Type: 0, Term: 1, Index: index, Data: new Uint8Array(100) };
    wal.append({ entries: [entry], hardState: { term: 1, vote: 0n, commit: index - 1 } });
    wal.sync();
    assert.deepEqual(positionOfRunningLog(at), { lastIndex: index, commitIndex: index - 1 });
  }
  assert.ok(fileSystem.list(directory).length > 1);
  wal.close();
});

test("a permanently corrupt WAL throws instead of waiting", () => {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirectory(directory);
  assert.throws(() => positionOfRunningLog({ fileSystem, directory }), CorruptionError);
});
