import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { Keyspace } from "./keyspace.ts";
import { KeyspaceError } from "./keyspace-error.ts";
import { KeyspaceRecords } from "./keyspace-records.ts";
import { HISTORY_BYTES, REMOVED_AT_ONCE } from "./limits.ts";

const SEED = testSeed(1);
const PLAIN = { expiration: null, isRefresh: false, isDirectory: false };
const TREE = { isDirectory: true, isRecursive: true };
const LARGE = "x".repeat(HISTORY_BYTES / 4 - 100);

const newRecords = () => new KeyspaceRecords(new MemoryBackend(), { isNew: true });

function storedEvents(records: KeyspaceRecords): number[] {
  const indexes: number[] = [];
  records.scanEvents(({ node }) => indexes.push(node.modifiedIndex));
  return indexes;
}

test(`sizeBytes matches growthOf() and a restart after random changes (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  const records = newRecords();
  const keyspace = new Keyspace(records);
  for (let step = 0; step < 2000; step++) {
    const names = Array.from({ length: 1 + random.below(3) }, () => random.below(3));
    const path = `/1/${names.join("/")}`;
    const options = { ...PLAIN, value: "v".repeat(random.below(50)) };
    const expected = keyspace.sizeBytes + keyspace.growthOf(path, options.value);
    const action = random.below(4);
    try {
      if (action === 0) keyspace.delete(path, TREE);
      else {
        if (action === 1) keyspace.update(path, options);
        else keyspace.set(path, options);
        assert.equal(keyspace.sizeBytes, expected);
      }
    } catch (error) {
      if (!(error instanceof KeyspaceError)) throw error;
    }
    if (step % 100 === 0) assert.equal(new Keyspace(records).sizeBytes, keyspace.sizeBytes);
  }
});

test("sizeBytes returns to 0 when a large deleted tree has been cleaned up", () => {
  const keyspace = new Keyspace(newRecords());
  for (let i = 0; i <= REMOVED_AT_ONCE; i++) keyspace.set(`/1/d/${i}`, { ...PLAIN, value: "v" });
  keyspace.delete("/1/d", TREE);
  while (keyspace.hasLeftovers) keyspace.deleteLeftovers(50);
  assert.equal(keyspace.sizeBytes, 0);
});

test("the history evicts events by size, in memory and in the backend", () => {
  const records = newRecords();
  const keyspace = new Keyspace(records);
  for (let i = 1; i <= 6; i++) keyspace.set(`/1/${i}`, { ...PLAIN, value: LARGE });
  assert.deepEqual(storedEvents(records), [3, 4, 5, 6]);
  const watch = { path: "/1", isRecursive: true, isStream: false, deliver() {}, end() {} };
  assert.throws(() => keyspace.watch(watch, 2), { kind: "indexCleared" });
});

test("an oversized history of an earlier release is trimmed by the first change", () => {
  const records = newRecords();
  const { node } = new Keyspace(records).set("/1/k", { ...PLAIN, value: LARGE });
  for (let modifiedIndex = 2; modifiedIndex <= 7; modifiedIndex++) {
    const event = { node: { ...node, modifiedIndex }, previous: null, isRefresh: false };
    records.putEvent({ ...event, action: "set" });
  }
  records.putState({ index: 7, isSettled: true });
  new Keyspace(records).set("/1/small", { ...PLAIN, value: "" });
  assert.deepEqual(storedEvents(records), [4, 5, 6, 7, 8]);
});
