import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeSnapshotTree, encodeSnapshotTree } from "../membership/snapshot-tree.ts";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { Keyspace } from "./keyspace.ts";
import { readKeyspaceImage, writeKeyspaceImage } from "./keyspace-image.ts";
import { KeyspaceRecords } from "./keyspace-records.ts";

const MEMBERSHIP = { members: [], removedIds: [7n], clusterVersion: "3.4.0" };
const SECOND = 1_000_000_000n;

function filled(): MemoryBackend {
  const backend = new MemoryBackend();
  const keyspace = new Keyspace(new KeyspaceRecords(backend, { isNew: true }));
  const write = { value: "", expiration: null, isRefresh: false, isDirectory: false };
  keyspace.noteInternalChange("set", "/0/version");
  keyspace.set("/1/a/b", { ...write, value: 'x<"\u00c3\u00bc' });
  keyspace.set("/1/a-b", { ...write, value: "", expiration: 4_000_000_000n * SECOND + 5n });
  keyspace.set("/1/empty", { ...write, isDirectory: true });
  keyspace.set("/2/enabled", { ...write, value: "false" });
  keyspace.update("/1/a-b", { ...write, expiration: 4_100_000_000n * SECOND, isRefresh: true });
  keyspace.delete("/1/a", { isDirectory: true, isRecursive: true });
  return backend;
}

test("a keyspace round-trips through the snapshot tree for Go members", () => {
  const image = readKeyspaceImage(filled());
  const tree = decodeSnapshotTree(encodeSnapshotTree(MEMBERSHIP, image));
  assert.deepEqual(tree.keyspace, image);
  assert.equal(tree.hasV2Data, true);
  assert.equal(tree.clusterVersion, "3.4.0");
});

test("writeKeyspaceImage() replaces the store's existing contents", () => {
  const image = readKeyspaceImage(filled());
  const other = new MemoryBackend();
  const records = new KeyspaceRecords(other, { isNew: true });
  const write = { value: "old", expiration: null, isRefresh: false, isDirectory: false };
  new Keyspace(records).set("/1/gone", write);
  writeKeyspaceImage(other, image);
  assert.deepEqual(readKeyspaceImage(other), image);
  const keyspace = new Keyspace(records);
  assert.deepEqual([keyspace.index, keyspace.valueOf("/1/gone")], [image.index, null]);
  assert.equal(keyspace.nextExpiration, 4_100_000_000n * SECOND);
});
