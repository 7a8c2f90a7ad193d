import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "../node-file-system.ts";
import { temporaryDirectories } from "../testing/real-files.ts";
import { FIRST_SEGMENT_DRAFT } from "./log-directory.ts";
import { Wal } from "./wal.ts";

const freshDirectory = temporaryDirectories("log-directory");
const fileSystem = new NodeFileSystem();

test("Wal.create() keeps an existing directory, as a mount point or a symbolic link requires", () => {
  const parent = freshDirectory();
  const volume = freshDirectory();
  const directory = join(parent, "wal");
  fs.symlinkSync(volume, directory);
  fs.mkdirSync(join(volume, "lost+found"));
  fs.writeFileSync(join(volume, FIRST_SEGMENT_DRAFT), "left by a crash");
  const { ino } = fs.statSync(volume);
  const { mtimeMs } = fs.statSync(parent);
  Wal.create({ fileSystem, directory, metadata: Uint8Array.of(8, 1) }).close();
  assert.equal(fs.statSync(directory).ino, ino);
  assert.equal(fs.statSync(parent).mtimeMs, mtimeMs, "the parent need not be writable");
  Wal.open({ fileSystem, directory: volume, snapshot: { index: 0, term: 0 } }).wal.close();
});
