/**
 * If the index checkpoint in a real store file is corrupt, the only consequence is a full scan at
 * startup.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { mvccpb } from "@kvorum/proto";
import { checkLmdbFile, fastCrc32c, LMDB_FILE, LmdbBackend, NodeFileSystem } from "@kvorum/storage";
import { Store } from "@kvorum/store";

const KEYS = 3000;

function openBackend(directory: string): LmdbBackend {
  const timers = new FakeTime();
  return LmdbBackend.open({ directory, timers, isSynced: false, onFailure: assert.fail });
}

/** Loads the store, writes a checkpoint and closes it, as a member does. */
async function restart(directory: string): Promise<{ usedCheckpoint: boolean; error: string }> {
  const backend = openBackend(directory);
  const store = Store.open({
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: -1,
    maxLearners: 1,
  });
  assert.equal(store.keysCount, KEYS);
  const usedCheckpoint = store.checkpointRevision > 0;
  if (!usedCheckpoint) Array.from(store.writeIndexCheckpoint());
  await backend.close();
  return { usedCheckpoint, error: store.checkpointError?.message ?? "" };
}

for (const [part, marker] of [
  ["header", "KVIX"],
  // This marker matches only in the checkpoint. In a record, the key is followed by the next field
  // instead of a zero byte.
  ["page", "key/000000\0"],
] as const) {
  test(`a corrupt ${part} of the index checkpoint is ignored and replaced`, async (t) => {
    const directory = temporaryDirectory(t);
    const backend = openBackend(directory);
    for (let i = 0; i < KEYS; i++) {
      const key = utf8ToBytes(`key/${String(i).padStart(6, "0")}`);
      const record = { key, createRevision: i + 2, modRevision: i + 2, version: 1 };
      backend.putRevision(i + 2, 0, false, mvccpb.encodeKeyValue(record));
    }
    await backend.close();
    await restart(directory);
    const path = join(directory, LMDB_FILE);
    const content = readFileSync(path);
    content[content.indexOf(marker)]! ^= 1;
    writeFileSync(path, content);

    const rebuilt = await restart(directory);
    assert.equal(rebuilt.usedCheckpoint, false);
    assert.match(rebuilt.error, /bucket kvorum.*does not match its checksum/);
    assert.deepEqual(await restart(directory), { usedCheckpoint: true, error: "" });
    checkLmdbFile(new NodeFileSystem(), path, "records");
  });
}
