import assert from "node:assert/strict";
import { test } from "node:test";
import { SyncProgress } from "./sync-progress.ts";

/** Entry 2 is being synced, entry 3 is buffered, and each has a waiter. */
function duringSync() {
  const progress = new SyncProgress({ index: 1, term: 1 });
  const results: string[] = [];
  const wait = (name: string) => progress.wait((isSynced) => results.push(`${name} ${isSynced}`));
  progress.appended({ index: 2, term: 1 });
  progress.syncStarted();
  wait("syncing");
  progress.appended({ index: 3, term: 1 });
  wait("buffered");
  return { progress, results, wait };
}

test("a sync releases only the waiters of the entries that it covers", () => {
  const { progress, results, wait } = duringSync();
  progress.appended({ index: 4, term: 1 });
  progress.syncSucceeded();
  assert.deepEqual([progress.lastEntry.index, results.splice(0)], [2, ["syncing true"]]);
  for (const expected of [["buffered true", "later true"], ["later true"]]) {
    progress.syncStarted();
    progress.syncSucceeded();
    wait("later");
    assert.deepEqual([progress.lastEntry.index, results.splice(0)], [4, expected]);
  }
});

test("abandon() fails the current and later waits for unsynced entries", () => {
  const { progress, results, wait } = duringSync();
  progress.abandon();
  wait("later");
  assert.deepEqual(results, ["syncing false", "buffered false", "later false"]);
});

test("abandon() does not fail a wait if everything is durable", () => {
  const progress = new SyncProgress({ index: 1, term: 1 });
  const results: boolean[] = [];
  progress.abandon();
  progress.wait((isSynced) => results.push(isSynced));
  assert.deepEqual(results, [true]);
});
