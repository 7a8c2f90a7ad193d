import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { utf8ToBytes } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { temporaryDirectory } from "@kvorum/base/testing";
import { NodeFileSystem } from "../node-file-system.ts";
import { uint64Bytes } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { checkLmdbFile } from "./lmdb-file.ts";
import { DIRECTORY_OFFSET } from "./lmdb-format.ts";

const PAGE_BYTES = 4096;

/** Returns the store's file after each of its commits. The last two can be without an entry. */
async function commits(t: TestContext, endsWithoutEntry: boolean) {
  const directory = temporaryDirectory(t);
  const backend = LmdbBackend.open({
    directory,
    timers: unreferencedTimers,
    isSynced: false,
    onFailure: assert.ifError,
  });
  const files: Buffer[] = [];
  for (let index = 1; index <= 20; index++) {
    if (endsWithoutEntry && index > 18)
      backend.put("kvorum", utf8ToBytes("cache"), uint64Bytes(index));
    else {
      backend.putRevision(index + 1, 0, false, uint64Bytes(index));
      backend.setApplied({ index, term: 1, confState: null });
    }
    await promisify(backend.flush.bind(backend))();
    files.push(readFileSync(backend.path));
  }
  await backend.close();
  return { path: backend.path, files };
}

/** Puts the page with the applied index of `older` in place of the one that `newer` has added. */
function withStaleIndex(older: Buffer, previous: Buffer, newer: Buffer): Buffer {
  const pagesOf = (file: Buffer) =>
    Array.from({ length: file.length / PAGE_BYTES }, (_, i) =>
      file.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES),
    );
  const result = Buffer.from(newer);
  const newest = (file: Buffer) =>
    pagesOf(file)
      .filter((page) => page.includes("consistent_index"))
      .sort((a, b) => b.readUInt32LE(8) - a.readUInt32LE(8))[0]!;
  assert.notDeepEqual(newest(result), newest(previous), "the last commit has not written the page");
  // The first eight bytes are the page's number.
  newest(older).copy(newest(result), 8, 8);
  return result;
}

for (const endsWithoutEntry of [false, true]) {
  test(`an outdated applied index is detected after a commit ${endsWithoutEntry ? "without" : "with"} an entry`, async (t) => {
    const { path, files } = await commits(t, endsWithoutEntry);
    const check = () => checkLmdbFile(new NodeFileSystem(), path, "branches");
    for (const file of files) {
      writeFileSync(path, file);
      check();
    }
    writeFileSync(path, withStaleIndex(files[14]!, files[18]!, files[19]!));
    assert.throws(check, /is outdated, so the disk has lost a write/);
  });
}

test("a directory that is older than its roots is detected without the previous commit", async (t) => {
  const { path, files } = await commits(t, false);
  const file = Buffer.from(files[19]!);
  const idAt = (offset: number) => file.readUInt32LE(offset + 152);
  const [newest, other] = idAt(0) > idAt(PAGE_BYTES) ? [0, PAGE_BYTES] : [PAGE_BYTES, 0];
  files[15]!.copy(file, other, other, other + PAGE_BYTES);
  const check = () => {
    writeFileSync(path, file);
    checkLmdbFile(new NodeFileSystem(), path, "branches");
  };
  check();
  const directory = file.readUInt32LE(newest + DIRECTORY_OFFSET + 40);
  file.writeUInt32LE(idAt(newest) - 3, directory * PAGE_BYTES + 8);
  assert.throws(check, new RegExp(`page ${directory} is outdated`));
});
