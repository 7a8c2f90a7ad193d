/** Tiny histories with repeated and failing transactions, whose stores have lost one or two records. */

import assert from "node:assert/strict";
import { openStore } from "@kvorum/archive";
import { EMPTY_BYTES, finishSteps, type SeededRandom, utf8ToBytes } from "@kvorum/base";
import type { Session } from "@kvorum/feature-kit/command";
import type { ExaminedStore, StoreRecords } from "@kvorum/offline";
import { etcdserverpb, type Init, type raftpb } from "@kvorum/proto";
import { bucketNames, LogSurvey, MemoryBackend, MemoryFileSystem, Wal } from "@kvorum/storage";
import { RequestField, wrapRequest } from "@kvorum/store";
import { changeOf, mainOf, type StoredRecord } from "../history/revisions.ts";
import { partialSource } from "../sources/partial-source.ts";
import { entriesOf, type Source } from "../sources/source.ts";
import { applyEntry, type State, stateOf } from "./history.ts";

const TERM = 2;
const KEYS = ["a", "b", "c", "d"];

export interface TinyCase {
  readonly description: string;
  readonly entries: readonly raftpb.Entry[];
  /** The state after entry `i` is at position `i`. */
  readonly ledger: readonly State[];
  readonly applied: number;
  readonly isAppliedExact: boolean;
  readonly logFrom: number;
  readonly backupIndex: number | null;
  /** The positions of the lost records among the store's revision records. */
  readonly lost: readonly number[];
  /** Whether the reader only counts the lost records, as with a stale page. */
  readonly isUnlocated: boolean;
  readonly keepsReadable: boolean;
}

interface Request {
  readonly text: string;
  readonly txn: Init<etcdserverpb.TxnRequest>;
}

function randomRequest(random: SeededRandom, ledger: readonly State[]): Request {
  const texts: string[] = [];
  const operations = (count: number) => {
    const keys = new Set(Array.from({ length: count }, () => random.pick(KEYS)));
    return [...keys].map((name) => {
      const [key, value] = [utf8ToBytes(name), random.pick(["", "1", "2", `v${ledger.length}`])];
      texts.push(value === "" ? `del ${name}` : `put ${name} ${value}`);
      return value === ""
        ? { requestDeleteRange: { key } }
        : { requestPut: { key, value: utf8ToBytes(value) } };
    });
  };
  const { MOD, VALUE, VERSION } = etcdserverpb.CompareTarget;
  const name = random.pick(KEYS);
  const read = random.pick([ledger.at(-1)!, random.pick(ledger)]).keys.get(name)?.revision ?? 0;
  const [condition, comparison] = random.pick([
    ...Array<[string, null]>(4).fill(["", null]),
    [`mod(${name})=0`, { target: MOD, modRevision: 0n }],
    [`mod(${name})=${read}`, { target: MOD, modRevision: BigInt(read) }],
    [`value(${name})=1`, { target: VALUE, value: utf8ToBytes("1") }],
    [`version(${name})=1`, { target: VERSION, version: 1n }],
  ] as const);
  if (comparison !== null) texts.push(`if ${condition}`);
  const success = operations(random.pick([1, 1, 2]));
  const hasElse = comparison !== null && random.below(4) === 0;
  if (hasElse) texts.push("else");
  const failure = operations(hasElse ? 1 : 0);
  const compare = comparison === null ? [] : [{ key: utf8ToBytes(name), ...comparison }];
  return { text: texts.join(" "), txn: { compare, success, failure } };
}

export function randomCase(random: SeededRandom): TinyCase {
  const backend = new MemoryBackend();
  const store = openStore(backend);
  const [requests, entries, ledger] = [[] as Request[], [] as raftpb.Entry[], [stateOf(store)]];
  const recordCounts = [0];
  for (let left = 4 + random.below(9); left > 0 || store.revision < 3; left--) {
    const isRepeated = requests.length > 0 && random.below(4) === 0;
    const request = isRepeated ? random.pick(requests) : randomRequest(random, ledger);
    const Index = requests.push(request);
    const body = etcdserverpb.encodeTxnRequest(request.txn);
    const Data = wrapRequest(RequestField.TXN, body, { prefix: 1 }, Index);
    entries.push({ Index, Term: TERM, Type: 0, Data });
    applyEntry(store, entries.at(-1)!);
    ledger.push(stateOf(store));
    recordCounts.push([...recordsOf(backend).read("key")].length);
  }
  const firstStored = recordCounts.findIndex((count) => count > 0);
  const applied = Math.max(firstStored, entries.length - random.pick([0, 0, 1, 3]));
  const logFrom = 1 + random.below(Math.min(applied + 1, entries.length));
  const lost = Array.from({ length: 1 + random.below(2) }, () =>
    random.below(recordCounts[applied]!),
  );
  const damage = {
    applied,
    isAppliedExact: random.below(8) > 0,
    logFrom,
    // A backup that reaches the log would make the readable records unnecessary.
    backupIndex: logFrom > 2 && random.below(2) === 0 ? 1 + random.below(logFrom - 2) : null,
    lost: [...new Set(lost)],
    isUnlocated: random.below(8) === 0,
    keepsReadable: random.below(2) === 0,
  };
  const lines = requests.map(({ text }, i) => `${i + 1}: ${text} -> ${ledger[i + 1]!.revision}`);
  return { ...damage, entries, ledger, description: [...lines, JSON.stringify(damage)].join("\n") };
}

function recordsOf(backend: MemoryBackend, lost: readonly number[] = [], isUnlocated = false) {
  const records: StoreRecords = {
    *read(bucket) {
      const all: StoredRecord[] = [];
      const add = (key: Uint8Array, value: Uint8Array) => all.push({ key: key.slice(), value }) > 0;
      backend.scan(bucket, { start: EMPTY_BYTES, end: null }, add);
      const gaps: { after: Uint8Array | null; before: Uint8Array | null }[] = [];
      for (const [i, record] of all.entries()) {
        const gap = gaps.at(-1);
        if (bucket !== "key" || !lost.includes(i)) {
          if (gap?.before === null) gap.before = record.key;
          yield record;
        } else if (gap?.before !== null)
          gaps.push({ after: all[i - 1]?.key ?? null, before: null });
      }
      if (gaps.length === 0) return { gaps, lostCount: 0, foundCount: 0 };
      const reported = isUnlocated ? [{ after: null, before: null }] : gaps;
      return { gaps: reported, lostCount: lost.length, foundCount: 0 };
    },
  };
  return records;
}

function backendAfter(entries: Iterable<raftpb.Entry>, backend = new MemoryBackend()) {
  const store = openStore(backend);
  for (const entry of entries) applyEntry(store, entry);
  return { backend, state: stateOf(store) };
}

async function plan(subject: TinyCase) {
  const { entries, applied, isAppliedExact, logFrom, backupIndex } = subject;
  const at = { fileSystem: new MemoryFileSystem(), directory: "/wal" };
  const metadata = etcdserverpb.encodeMetadata({ NodeID: 1n });
  const wal = Wal.create({ ...at, metadata, segmentBytes: 8192 });
  wal.saveSnapshot({ index: logFrom - 1, term: TERM, confState: null });
  const hardState = { term: TERM, vote: 0n, commit: entries.length };
  wal.append({ entries: entries.slice(logFrom - 1), hardState });
  wal.sync();
  wal.close();
  const log = finishSteps(LogSurvey.read(at));
  const session = {
    flags: { bool: (name: string) => name === "keep-readable" && subject.keepsReadable },
    progress: { begin() {}, at() {} },
    signal: new AbortController().signal,
    terminal: { isInteractive: true },
  } as unknown as Session;
  const { backend } = backendAfter(entries.slice(0, applied));
  const newest = {
    records: recordsOf(backend, subject.lost, subject.isUnlocated),
    applied: { index: isAppliedExact ? applied : logFrom - 1, term: TERM },
    isAppliedExact,
  } as ExaminedStore["newest"];
  const backupOf = (index: number): Source => ({
    kind: "backup",
    summary: "",
    index,
    reach: { index, term: TERM },
    losses: [],
    read: (body) => body(recordsOf(backendAfter(entries.slice(0, index)).backend)),
    write: () => assert.fail("a plan writes nothing"),
  });
  const intact = backupIndex === null ? null : backupOf(backupIndex);
  const known = { intact, go: undefined, hasLater: false };
  return { log, source: await partialSource(session, { newest, sizeBytes: 1 }, log, known) };
}

/** Carries out the plan, and throws if it is false. Returns whether it loses nothing. */
export async function checkClaims(subject: TinyCase): Promise<boolean> {
  const { entries, ledger } = subject;
  const { log, source } = await plan(subject);
  if (source === null) return false;
  const repaired = new MemoryBackend();
  await source.read(async (records) => {
    for (const bucket of bucketNames)
      for (const { key, value } of records.read(bucket)) repaired.put(bucket, key, value);
  });
  repaired.commit();
  const actual = backendAfter(entriesOf(source, log), repaired);
  const expected = backendAfter(entries);
  const historyOf = ({ backend }: typeof actual, last: number) =>
    [...recordsOf(backend).read("key")].filter((record) => mainOf(record) <= last);
  const { gaps = [], uncertainKeys = [], losses, proved } = source;
  const provedRevision = proved!.revision!;
  assert.deepEqual(
    historyOf(actual, provedRevision),
    historyOf(expected, provedRevision),
    `the history is not complete up to revision ${provedRevision}`,
  );
  if (proved!.index !== null)
    assert.equal(provedRevision, ledger[proved!.index]!.revision, "the proved index is wrong");
  if (losses.length === 0) {
    assert.deepEqual(
      historyOf(actual, Infinity),
      historyOf(expected, Infinity),
      "a loss is hidden",
    );
    return true;
  }
  assert.equal(source.needsConsent === undefined, subject.keepsReadable, "a loss needs consent");
  for (const key of KEYS) {
    const isRight = actual.state.keys.get(key)?.value === expected.state.keys.get(key)?.value;
    if (isRight || uncertainKeys.includes(JSON.stringify(key))) continue;
    const last = historyOf(expected, Infinity).findLast((record) => changeOf(record).key === key);
    const revision = last === undefined ? -1 : mainOf(last);

    const isNamed = gaps.some(({ after, before }) => after <= revision && revision <= before);
    assert.ok(isNamed, `the loss of ${key} at revision ${revision} is not named`);
  }
  return false;
}
