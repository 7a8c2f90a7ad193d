import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { NodeFileSystem, Wal } from "@kvorum/storage";
import { sampleStore } from "../testing/sample-store.ts";
import { openRunningSource } from "./live-source.ts";

/** Opens a store that stays at index 8, and returns the warnings. */
async function openWithLog(t: TestContext, lastIndex: number, commit: number): Promise<string> {
  const root = temporaryDirectory(t);
  const { dataDirectory } = await sampleStore(root);
  const [fileSystem, timers, walDirectory] = [
    new NodeFileSystem(),
    new FakeTime(),
    join(root, "wal"),
  ];
  const wal = Wal.create({
    fileSystem,
    directory: walDirectory,
    metadata: Uint8Array.of(8, 1),
    segmentBytes: 1 << 16,
  });
  const entries = Array.from({ length: lastIndex }, (_, i) => ({
    Type: 0,
    Term: 3,
    Index: i + 1,
    Data: null,
  }));
  wal.append({ entries, hardState: { term: 3, vote: 0n, commit } });
  wal.sync();
  wal.close();
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message);
  const [source] = await Promise.all([
    openRunningSource({ fileSystem, timers, dataDirectory, walDirectory, memberId: 1n, onWarning }),
    timers.advanceSettled(11_000),
  ]);
  await source.release();
  return warnings.join();
}

test("a running store that lacks only uncommitted entries is copied with a warning", async (t) => {
  assert.equal(await openWithLog(t, 8, 7), "");
  assert.match(await openWithLog(t, 10, 8), /at index 8 of 10.*no quorum/);
});

test("a running store that stays below the commit index is not copied", async (t) => {
  await assert.rejects(openWithLog(t, 10, 9), /at index 8, but its log is committed up to 9/);
});
