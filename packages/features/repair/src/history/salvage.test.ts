import assert from "node:assert/strict";
import { test } from "node:test";
import { openStore } from "@kvorum/archive";
import { bytesToUtf8, EMPTY_BYTES, finishSteps, utf8ToBytes } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { etcdserverpb, mvccpb, type raftpb } from "@kvorum/proto";
import { LogSurvey, MemoryBackend, MemoryFileSystem, Wal } from "@kvorum/storage";
import { RequestField, wrapRequest } from "@kvorum/store";
import { applyEntry } from "../testing/history.ts";
import { type KeySurvey, surveyKeys } from "./key-survey.ts";
import { readWrites } from "./replay-limit.ts";
import { mainOf, type StoredRecord } from "./revisions.ts";
import { salvage } from "./salvage.ts";

type Request = readonly [field: number, body: Uint8Array];

const pair = (key: string, value: string) => ({ key: utf8ToBytes(key), value: utf8ToBytes(value) });
const put = (key: string, value = key): Request => [
  RequestField.PUT,
  etcdserverpb.encodePutRequest(pair(key, value)),
];
/** Writes "then" if `key` has this revision, and otherwise "else". */
const branch = (key: string, revision: bigint): Request => [
  RequestField.TXN,
  etcdserverpb.encodeTxnRequest({
    compare: [
      { key: utf8ToBytes(key), target: etcdserverpb.CompareTarget.MOD, modRevision: revision },
    ],
    success: [{ requestPut: pair("then", "") }],
    failure: [{ requestPut: pair("else", "") }],
  }),
];

/** An update as Kubernetes sends it. */
const update = (key: string, revision: bigint, value: string): Request => [
  RequestField.TXN,
  etcdserverpb.encodeTxnRequest({
    compare: [
      { key: utf8ToBytes(key), target: etcdserverpb.CompareTarget.MOD, modRevision: revision },
    ],
    success: [{ requestPut: pair(key, value) }],
  }),
];

/** Request `i`, counted from 1, has index `i` and revision `i + 1`. */
function run(
  requests: readonly Request[],
  {
    lost = [0],
    logFrom = 1,
    applied = requests.length,
    maxOperations = Infinity,
    mayGuess = false,
    compacted = 0,
    merged = (keys: KeySurvey) => keys,
  },
) {
  const entries = requests.map(
    ([field, body], i): raftpb.Entry => ({
      Index: i + 1,
      Term: 2,
      Type: 0,
      Data: wrapRequest(field, body, { prefix: 1 }, i + 1),
    }),
  );
  const backend = new MemoryBackend();
  const store = openStore(backend);
  for (const entry of entries.slice(0, applied)) applyEntry(store, entry);
  const records: StoreRecords = {
    *read(bucket) {
      const all: StoredRecord[] = [];
      backend.scan(
        bucket,
        { start: EMPTY_BYTES, end: null },
        (key, value) => all.push({ key: key.slice(), value }) > 0,
      );
      const isLost = (record: StoredRecord) => bucket === "key" && lost.includes(mainOf(record));
      yield* all.filter((record) => !isLost(record));
      const gaps = all.flatMap((record, i) =>
        isLost(record) ? { after: all[i - 1]?.key ?? null, before: all[i + 1]?.key ?? null } : [],
      );
      return { gaps, lostCount: gaps.length, foundCount: 0 };
    },
  };
  const at = { fileSystem: new MemoryFileSystem(), directory: "/wal" };
  const wal = Wal.create({ ...at, metadata: etcdserverpb.encodeMetadata({ NodeID: 1n }) });
  wal.saveSnapshot({ index: logFrom - 1, term: 2, confState: null });
  wal.append({
    entries: entries.slice(logFrom - 1),
    hardState: { term: 2, vote: 0n, commit: entries.length },
  });
  wal.sync();
  wal.close();
  const task = {
    records,
    compacted,
    maxOperations,
    mayGuess,
    isAuthEnabled: false,
    isAppliedExact: true,
    applied: { index: applied, term: 2 },
  };
  const result = finishSteps(
    salvage({
      ...task,
      keys: merged(finishSteps(surveyKeys(records, compacted, 1))),
      log: finishSteps(LogSurvey.read(at)),
    }),
  );
  const added = result.added.map(({ value }) => mvccpb.decodeKeyValue(value));
  return {
    ...result,
    entries,
    added: added.map(({ key, version }) => `${bytesToUtf8(key)} v${version}`),
  };
}

test("lost revisions are reproduced, even if the log starts with one", () => {
  const result = run([put("a"), put("b"), put("a", "2"), branch("a", 4n), put("c")], {
    lost: [4],
    logFrom: 3,
  });
  assert.deepEqual(
    [result.added, result.gaps, result.proved],
    [["a v2"], [], { index: 5, revision: 6 }],
  );
  assert.deepEqual(
    run([put("a"), put("b"), branch("a", 2n), put("c")], { lost: [4], logFrom: 2 }).added,
    ["then v1"],
  );
});

test("equal writes are placed by counting back from the applied index", () => {
  const result = run(Array(8).fill(put("a")), { lost: [6], logFrom: 3 });
  assert.deepEqual([result.added, result.gaps], [["a v5"], []]);
});

test("a transaction that compares a lost key is not guessed, but its keys are named", () => {
  const requests = [
    put("z"),
    put("a"),
    put("b"),
    put("c"),
    branch("a", 3n),
    put("d"),
    put("e"),
    put("f"),
    put("g"),
  ];
  const stored = run(requests, { lost: [3, 6, 9], logFrom: 4 });
  assert.deepEqual(stored.added, ["f v1"]);
  assert.ok(['"then"', '"else"'].every((key) => stored.uncertainKeys.includes(key)));
  assert.deepEqual(stored.proved, { index: null, revision: 1 });

  const pending = run(requests, { lost: [3], logFrom: 5, applied: 4 });
  assert.deepEqual(
    [[...pending.skipped], pending.lastIndex, pending.uncertainKeys],
    [[5], 9, ['"then"', '"else"']],
  );
});

test("only the end of a long log is held in memory", () => {
  const requests = [..."abcdefgh"].map((key) => put(key));
  const { added, gaps, isShortened, entries } = run(requests, { lost: [3, 8], maxOperations: 4 });
  assert.deepEqual([added, gaps, isShortened], [["g v1"], [{ after: 2, before: 4 }], true]);
  // The entries that the store lacks are always applied.
  assert.equal(run(requests, { applied: 2, maxOperations: 1 }).proved.index, 8);
  assert.equal(finishSteps(readWrites(entries, 8))?.length, 8);
  assert.equal(finishSteps(readWrites(entries, 7)), null);
});

test("with consent, a guard on a lost revision holds, and an outdated guard fails", () => {
  const requests = [
    ...[put("z"), put("a"), put("b"), put("c")],
    ...[update("a", 3n, "1"), update("a", 3n, "outdated"), update("a", 6n, "2")],
    update("b", 2n, "outdated"),
  ];
  const tail = run(requests, { lost: [3], logFrom: 5, applied: 4, mayGuess: true });
  assert.deepEqual(
    [[...tail.skipped], [...tail.assumed], tail.uncertainKeys, tail.proved.revision],
    [[], [[5, [0]]], ['"a"', '"b"'], 1],
  );

  const stored = [...requests.slice(0, 4), put("d"), update("a", 3n, "1"), put("e")];
  const options = { lost: [3, 7], logFrom: 4 };
  const [certain, guessed] = [run(stored, options), run(stored, { ...options, mayGuess: true })];
  assert.deepEqual([certain.added, guessed.added], [[], ["a v1"]]);
  assert.deepEqual([guessed.gaps, guessed.uncertainKeys], [certain.gaps, ['"a"']]);
  assert.deepEqual([certain.guessedCount, guessed.guessedCount], [0, 1]);
});

test("without consent, the entries after a skipped one are still planned", () => {
  const requests = [put("z"), put("a"), put("b"), put("c"), update("a", 3n, "1"), put("d")];
  const { skipped, lastIndex, proved } = run(requests, { lost: [3], logFrom: 4, applied: 3 });
  assert.deepEqual([[...skipped], lastIndex, proved.revision], [[5], 6, 1]);
});

test("guards still hold after a guess has shifted the revisions", () => {
  const deletion: Request = [
    RequestField.DELETE_RANGE,
    etcdserverpb.encodeDeleteRangeRequest({ key: utf8ToBytes("a") }),
  ];
  const requests = [
    ...[put("z"), put("a"), put("b"), deletion],
    ...[update("b", 4n, "1"), update("b", 6n, "2"), update("b", 6n, "outdated")],
  ];
  const { assumed } = run(requests, { lost: [3], logFrom: 4, applied: 3, mayGuess: true });
  assert.deepEqual([...assumed.keys()], [6]);
});

test("a key with a readable later write is not named", () => {
  const requests = [put("z"), put("a"), put("b"), update("a", 3n, "1"), put("c"), put("a", "2")];
  assert.deepEqual(run(requests, { lost: [3, 5], logFrom: 3 }).uncertainKeys, []);
});

test("a key is named if a guess supersedes its last readable record", () => {
  const requests = [put("else", ""), put("then", ""), put("a"), put("b"), put("else", "")];
  requests.push(put("c"), branch("a", 0n), put("d"));
  const result = run(requests, { lost: [4, 8], logFrom: 5, mayGuess: true });
  assert.deepEqual([result.added, result.uncertainKeys], [["then v2"], ['"then"']]);
});

const FAILED_CREATION: Request[] = [
  ...[put("z"), put("a"), put("b"), put("y"), put("p"), put("q")],
  [
    RequestField.TXN,
    etcdserverpb.encodeTxnRequest({
      compare: [{ key: utf8ToBytes("a"), target: etcdserverpb.CompareTarget.MOD, modRevision: 0n }],
      success: [{ requestPut: pair("owner", "") }],
    }),
  ],
];

test("a failed write does not make up for a lost record", () => {
  const { added, gaps } = run(FAILED_CREATION, { lost: [3], logFrom: 5 });
  assert.deepEqual([added, gaps], [[], [{ after: 2, before: 4 }]]);
});

test("the count proves the rest of a gap that a backup has filled", () => {
  const merged = (keys: KeySurvey) => ({ ...keys, gaps: [{ after: 2, before: 3 }, ...keys.gaps] });
  const requests = [..."abcdef"].map((key) => put(key));
  const { added, gaps } = run(requests, { lost: [7], logFrom: 5, merged });
  assert.deepEqual([added, gaps], [["f v1"], []]);
});

test("a guess after the last readable revision is named", () => {
  const result = run(FAILED_CREATION, { lost: [3, 4], logFrom: 5, mayGuess: true });
  assert.deepEqual([result.added, result.uncertainKeys], [["owner v1"], ['"owner"']]);
});

/** Simulates a stale page with one surplus record. */
const undercounted = (keys: KeySurvey) => ({
  ...keys,
  loss: { ...keys.loss, lostCount: keys.loss.lostCount! - 1 },
});

test("the count does not close a gap in a compacted store", () => {
  const requests = [..."abcdef"].map((key) => put(key));
  const options = { compacted: 4, logFrom: 4, merged: undercounted };
  for (const lost of [[3], [3, 6]])
    assert.deepEqual(run(requests, { ...options, lost }).gaps, [{ after: 2, before: 4 }]);
});

test("surplus records are reported, even if every gap is closed", () => {
  const requests = [..."abcdef"].map((key) => put(key));
  const { added, gaps } = run(requests, { compacted: 2, lost: [6], merged: undercounted });
  assert.deepEqual([added, gaps], [["e v1"], [{ after: 0, before: Infinity }]]);
});

test("the count does not place equal writes at the lost end of a compacted store", () => {
  const options = { compacted: 2, lost: [9], logFrom: 3, merged: undercounted };
  const { gaps, proved } = run(Array(8).fill(put("a")), options);
  assert.equal(gaps.at(-1)?.before, Infinity);
  assert.ok(proved.index === null || proved.revision === proved.index + 1);
});

test("a compacted store is complete if its gaps are reproduced and the count matches", () => {
  const requests = [..."abcdef"].map((key) => put(key));
  const { added, gaps } = run(requests, { compacted: 2, lost: [5] });
  assert.deepEqual([added, gaps], [["d v1"], []]);
});

test("the lost end of a compacted store is reproduced from the log", () => {
  const requests = [..."abcdef"].map((key) => put(key));
  const { added, gaps } = run(requests, { compacted: 2, lost: [7] });
  assert.deepEqual([added, gaps], [["f v1"], []]);
});
