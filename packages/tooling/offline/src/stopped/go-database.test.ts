import assert from "node:assert/strict";
import { test } from "node:test";
import v8 from "node:v8";
import { CorruptionError, finishSteps } from "@kvorum/base";
import { etcdserverpb, mvccpb } from "@kvorum/proto";
import {
  BboltWriter,
  LogSurvey,
  MemoryFileSystem,
  revisionKey,
  uint64Bytes,
  Wal,
} from "@kvorum/storage";
import { RequestField, wrapRequest } from "@kvorum/store";
import { verifyGoDatabase } from "./go-database.ts";

const PAGE = 4096;
const bytes = (text: string) => Buffer.from(text);
/** The values are too long for an inline bucket. */
const padded = (text: string) => bytes(text.padEnd(1100));
const KEEP = "keep";

/**
 * Without a value, it deletes the key, and with `KEEP`, it puts the key's current value. If the guard
 * holds, it also puts `moreCount` other keys.
 */
type Guarded = readonly [key: string, guard: number, value?: string, moreCount?: number];
type Stored = readonly [revision: number, key: string, value: string, version?: number];
/** Replaces the entry at `index`. */
type Compaction = { readonly index: number; readonly revision: number };

function logOf(writes: readonly Guarded[], compaction?: Compaction): LogSurvey {
  const entries = writes.map(([name, guard, value, moreCount = 0], i) => {
    const key = bytes(name);
    const put = value === KEEP ? { key, ignoreValue: true } : { key, value: padded(value ?? "") };
    const body = etcdserverpb.encodeTxnRequest({
      compare: [{ key, target: etcdserverpb.CompareTarget.MOD, modRevision: BigInt(guard) }],
      success: [
        value ? { requestPut: put } : { requestDeleteRange: { key } },
        ...Array.from({ length: moreCount }, (_, n) => ({ requestPut: { key: bytes(`k${n}`) } })),
      ],
    });
    const [field, request] =
      compaction?.index === i + 1
        ? [RequestField.COMPACTION, etcdserverpb.encodeCompactionRequest(compaction)]
        : [RequestField.TXN, body];
    return {
      Index: i + 1,
      Term: 2,
      Type: 0,
      Data: wrapRequest(field, request, { prefix: 1 }, i + 1),
    };
  });
  const at = { fileSystem: new MemoryFileSystem(), directory: "/wal" };
  const wal = Wal.create({ ...at, metadata: etcdserverpb.encodeMetadata({ NodeID: 1n }) });
  wal.append({ entries, hardState: { term: 2, vote: 0n, commit: entries.length } });
  wal.sync();
  wal.close();
  return finishSteps(LogSurvey.read(at));
}

function databaseOf(
  records: readonly Stored[],
  applied: number,
  compacted = 0,
  hasAuth = false,
): Buffer {
  const file = new MemoryFileSystem().open("/db", "create");
  const writer = new BboltWriter({ file });
  const keyOf = (main: number) => revisionKey({ main, sub: 0, tombstone: false });
  writer.beginBucket(bytes("auth"));
  writer.add(bytes("authEnabled"), Uint8Array.of(hasAuth ? 1 : 0));
  writer.endBucket();
  writer.beginBucket(bytes("key"));
  for (const [modRevision, key, value, version = 1] of records)
    writer.add(
      keyOf(modRevision),
      mvccpb.encodeKeyValue({ key: bytes(key), value: padded(value), modRevision, version }),
    );
  writer.endBucket();
  writer.beginBucket(bytes("meta"));
  writer.add(bytes("consistent_index"), uint64Bytes(applied));
  if (compacted > 0) writer.add(bytes("finishedCompactRev"), keyOf(compacted));
  writer.endBucket();
  file.write(0, writer.end());
  return Buffer.from(file.read(0, file.sizeBytes()));
}

/** Appends a leaf that no tree reaches. */
function withFreeLeaf(content: Buffer, record: Stored): Buffer {
  const leaf = databaseOf([record], 1).subarray(2 * PAGE, 3 * PAGE);
  leaf.writeUInt32LE(content.length / PAGE);
  return Buffer.concat([content, leaf]);
}

function findingOf(content: Buffer, writes: readonly Guarded[], compaction?: Compaction): string {
  const read = (offset: number, length: number) => content.subarray(offset, offset + length);
  const file = { path: "db", sizeBytes: () => content.length, read };
  const result = finishSteps(verifyGoDatabase(file, logOf(writes, compaction)));
  assert.ok(!(result instanceof CorruptionError));
  return result.corruption?.message ?? "none";
}

const CREATE: Guarded = ["a", 0, "1"];
const FIRST: Stored = [2, "a", "1"];

/** Returns ten successful updates of a key whose first version has the mod revision `from`. */
function updatesOf(key: string, from: number) {
  const steps = Array.from({ length: 10 }, (_, i) => i);
  return {
    writes: steps.map((i): Guarded => [key, from + i, `u${i}`]),
    records: steps.map((i): Stored => [from + i + 1, key, `u${i}`, i + 2]),
  };
}

test("a guarded write is missing only if its guard must have held", () => {
  const after = (write: Guarded, hasAuth = false) =>
    findingOf(databaseOf([FIRST], 2, 0, hasAuth), [CREATE, write]);
  for (const write of [
    ["a", 2, "2"],
    ["b", 0, "2"],
    ["a", 2],
  ] as const) {
    assert.match(after(write), /lacks the write of entry 2/);
    assert.equal(after(write, true), "none");
  }
  for (const write of [
    ["a", 1, "2"],
    ["a", 0, "2"],
    ["b", 2, "2"],
    ["a", 1],
  ] as const)
    assert.equal(after(write), "none");
});

test("a free page is evidence only if it holds the put of an applied entry", () => {
  const second: Stored = [3, "a", "2", 2];
  const writes: Guarded[] = [CREATE, ["a", 2, "2"]];
  assert.match(findingOf(withFreeLeaf(databaseOf([FIRST], 2, 0, true), second), writes), /entry 2/);
  // SIGKILL during the commit, and a restore of an earlier snapshot.
  assert.equal(findingOf(withFreeLeaf(databaseOf([FIRST], 1), second), writes), "none");
  assert.equal(findingOf(withFreeLeaf(databaseOf([FIRST], 1), second), [CREATE]), "none");
});

test("the log reveals a changed value, and records that the applied index does not include", () => {
  const updates = updatesOf("a", 2);
  const writes: Guarded[] = [CREATE, ...updates.writes, ["a", 12, "3"]];
  const records = (last: string): Stored[] => [FIRST, ...updates.records, [13, "a", last, 12]];
  assert.equal(findingOf(databaseOf(records("3"), 12), writes), "none");
  assert.match(findingOf(databaseOf(records("x"), 12), writes), /differs from the one in the WAL/);
  assert.match(findingOf(databaseOf(records("3"), 11), writes), /holds later writes/);
});

test("an update whose predecessor is missing reveals a loss below the compacted revision", () => {
  const update: Stored = [10, "a", "2", 2];
  const writes: Guarded[] = [["a", 2, "2"]];
  assert.equal(findingOf(databaseOf([FIRST, update], 1, 9), writes), "none");
  assert.equal(findingOf(databaseOf([update], 1, 10), writes), "none");
  assert.match(findingOf(databaseOf([update], 1, 9), writes), /earlier version of the key/);
});

test("a put that keeps its value does not make compacted writes look missing", () => {
  const writes: Guarded[] = [CREATE, ["b", 0, "1"], ["b", 3], ["", 0], ["a", 2, KEEP]];
  const database = databaseOf([FIRST, [5, "a", "1", 2]], 5, 4);
  assert.equal(findingOf(database, writes, { index: 4, revision: 4 }), "none");
});

test("a failed update that repeats an old value does not make other old values look changed", () => {
  // The records up to revision 4 are from before the log.
  const old: Stored[] = [FIRST, [3, "a", "2", 2], [4, "b", "x"]];
  const failed: Guarded[] = [
    ["a", 2, "2"],
    ["b", 0, "z"],
  ];
  assert.equal(findingOf(databaseOf(old, 2), failed), "none");
  const { records, writes } = updatesOf("b", 4);
  assert.equal(findingOf(databaseOf([...old, ...records], 12), [...failed, ...writes]), "none");
});

test("large transactions shorten the part of the log that is held in memory", (t) => {
  t.mock.method(v8, "getHeapStatistics", () => ({ heap_size_limit: 0 }));
  const after = (moreCount: number) =>
    findingOf(databaseOf([FIRST], 3), [CREATE, ["b", 0, "2"], ["c", 9, "3", moreCount]]);
  assert.match(after(100), /lacks the write of entry 2/);
  assert.equal(after(10_000), "none");
});

test("a missing write is found although 6,000 entries follow it", () => {
  const failed = Array.from({ length: 6000 }, (): Guarded => ["c", 9]);
  const writes: Guarded[] = [CREATE, ["b", 0, "2"], ...failed];
  assert.match(findingOf(databaseOf([FIRST], writes.length), writes), /lacks the write of entry 2/);
});
