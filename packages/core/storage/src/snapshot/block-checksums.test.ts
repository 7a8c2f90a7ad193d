import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToHex, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { SimulatedDisk } from "../testing/index.ts";
import { BlockChecksums, CHECKED_BLOCK_BYTES } from "./block-checksums.ts";
import { SnapshotFiles } from "./snapshot-files.ts";

const directory = "/snap";

function site(content: Uint8Array, pieces: (left: number) => number) {
  const disk = new SimulatedDisk();
  const fileSystem = disk.fileSystem();
  fileSystem.makeDirectory(directory);
  const snapshotFiles = new SnapshotFiles({ fileSystem, directory });
  const path = snapshotFiles.databasePath(9);
  const file = fileSystem.open(path, "create");
  file.write(0, content);
  file.close();
  const checksums = new BlockChecksums();
  for (let at = 0; at < content.length;) {
    const to = at + Math.min(content.length - at, pieces(content.length - at));
    checksums.add(content.subarray(at, to));
    at = to;
  }
  snapshotFiles.saveChecksums(path, checksums.finish());
  return { disk, fileSystem, snapshotFiles, path };
}

test("checkDatabase() names the block of any corrupt byte, however the file was chunked", () => {
  const random = new SeededRandom(5);
  const content = new Uint8Array(3 * CHECKED_BLOCK_BYTES + 777);
  for (let i = 0; i < content.length; i++) content[i] = random.below(256);
  for (let round = 0; round < 30; round++) {
    const { disk, snapshotFiles, path } = site(content, () => 1 + random.below(100_000));
    snapshotFiles.checkDatabase(path);
    const offset = random.below(content.length);
    disk.damage(path, { offset, mask: 1 << random.below(8) });
    const block = offset - (offset % CHECKED_BLOCK_BYTES);
    assert.throws(() => snapshotFiles.checkDatabase(path), {
      name: "CorruptionError",
      file: path,
      offset: block,
    });
  }
});

test("checkDatabase() rejects a file of the wrong length, and corrupt checksums", () => {
  const { disk, fileSystem, snapshotFiles, path } = site(utf8ToBytes("database"), () => 3);
  assert.equal(bytesToHex(disk.peek(`${path}.crc`)!), "6c520969080000000000000007b636e7");
  const file = fileSystem.open(path, "write");
  file.truncate(7);
  assert.throws(() => snapshotFiles.checkDatabase(path), { file: path, offset: 7 });
  disk.damage(`${path}.crc`, { offset: 5, mask: 1 });
  assert.throws(() => snapshotFiles.checkDatabase(path), { file: `${path}.crc`, offset: 0 });
});

test("checksum files are removed with their database, and orphans are removed at startup", () => {
  const { fileSystem, snapshotFiles, path } = site(utf8ToBytes("database"), () => 8);
  snapshotFiles.removeTemporaryFiles();
  assert.equal(fileSystem.list(directory).length, 2);
  fileSystem.remove(path);
  snapshotFiles.removeTemporaryFiles();
  assert.deepEqual(fileSystem.list(directory), []);
  const other = site(utf8ToBytes("database"), () => 8);
  other.snapshotFiles.removeDatabasesBelow(10);
  assert.deepEqual(other.fileSystem.list(directory), []);
});
