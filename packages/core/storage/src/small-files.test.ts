import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { StorageError } from "./errors.ts";
import { NodeFileSystem } from "./node-file-system.ts";
import { Mark, readSmallFile, replaceDurably, writeUnsynced } from "./small-files.ts";
import { checkPowerLosses } from "./testing/power-losses.ts";
import { temporaryDirectories } from "./testing/real-files.ts";

const freshDirectory = temporaryDirectories("small-files");

test("a failed close never hides the error of a using block, and is reported for unsynced data", (t) => {
  const path = join(freshDirectory(), "file");
  const fileSystem = new NodeFileSystem();
  const { closeSync } = fs;
  const { mock } = t.mock.method(fs, "closeSync", (descriptor: number) => {
    closeSync(descriptor);
    throw Object.assign(new Error("quota exceeded"), { code: "EDQUOT" });
  });
  syncBuiltinESMExports();
  try {
    assert.throws(() => writeUnsynced(fileSystem, path, "text"), {
      name: "StorageError",
      systemCode: "EDQUOT",
    });
    const closesCount = mock.callCount();
    const writeToReadOnlyFile = (): void => {
      using file = fileSystem.open(path, "read");
      file.write(0, Uint8Array.of(1));
    };
    assert.throws(
      writeToReadOnlyFile,
      (error) => error instanceof StorageError && error.systemCode === "EBADF",
    );
    assert.equal(mock.callCount(), closesCount + 1);
  } finally {
    mock.restore();
    syncBuiltinESMExports();
  }
});

test("replaceDurably() leaves the old or the new file after a power loss", async () => {
  const text = "new ".repeat(200);
  await checkPowerLosses({
    prepare: (disk) => writeUnsynced(disk.fileSystem(), "/file", "old"),
    run: (disk) => replaceDurably(disk.fileSystem(), { path: "/file", temporary: "/tmp" }, text),
    check: (disk, isComplete) => {
      const found = readSmallFile(disk.fileSystem(), "/file");
      if (isComplete || found !== "old") assert.equal(found, text);
    },
  });
});

test("a Mark keeps its state after a power loss", async () => {
  await checkPowerLosses({
    prepare: (disk) => new Mark(disk.fileSystem(), "/old").write(),
    run: (disk) => new Mark(disk.fileSystem(), "/old").remove(),
    check: (disk, isComplete) => assert.ok(!isComplete || disk.peek("/old") === null),
  });
  await checkPowerLosses({
    prepare: (disk) => disk.fileSystem(),
    run: (disk) => new Mark(disk.fileSystem(), "/new").write(),
    check: (disk, isComplete) => assert.ok(!isComplete || disk.peek("/new") !== null),
  });
});
