/** Records successive copies of a running Go etcd's files, and a ledger of its changes. */

import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync, readFileSync, readSync } from "node:fs";
import { join } from "node:path";
import { openStore } from "@kvorum/archive";
import { etcdserverpb, mvccpb, raftpb, walpb } from "@kvorum/proto";
import { dataLayout, fastCrc32c, MemoryBackend } from "@kvorum/storage";
import { MemberProcess, RawClient, type ServerCommand, until } from "@kvorum/testkit";
import { applyEntry } from "../history.ts";
import { RecordKind, readRecords, type WalRecord } from "./wal-file.ts";

export const PAGE = 4096;
const POLL_MS = 2;

/** The files after a commit. Successive copies share their unchanged pages. */
export interface Copy {
  readonly pages: readonly Uint8Array[];
  readonly recordsCount: number;
}

export interface Recording {
  readonly copies: readonly Copy[];
  readonly records: readonly WalRecord[];
  readonly snapshots: ReadonlyMap<string, Uint8Array>;
  /** Every change that etcd has sent to a watcher. `value` is null for a deletion. */
  readonly ledger: readonly { revision: number; key: string; value: string | null }[];
  /** The revision after each entry, by index. */
  readonly revisions: readonly number[];
}

/** The workload calls `startCopies` once it has created its initial keys. */
export type Workload = (member: MemberProcess, startCopies: () => void) => Promise<void>;

export const GO_FLAGS: readonly string[] = [
  ...["--heartbeat-interval=10", "--election-timeout=100"],
  ...["--snapshot-count=100", "--max-snapshots=0", "--backend-batch-interval=20ms"],
];

export const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

export const fingerprintOf = ({ value }: mvccpb.KeyValue): string =>
  `${value.length}/${fastCrc32c(value, 0)}`;

export async function record(command: ServerCommand, workload: Workload): Promise<Recording> {
  await using member = await MemberProcess.start({ command, flags: GO_FLAGS });
  const { bboltFile, snapDirectory, walDirectory } = dataLayout(member.dataDirectory);
  const client = await RawClient.connect({ port: member.clientPort });
  const ledger = watchAll(client);
  const [db, wal] = [
    openSync(bboltFile, "r"),
    openSync(join(walDirectory, `${"0".repeat(16)}-${"0".repeat(16)}.wal`), "r"),
  ];
  const copies: Copy[] = [];
  const records: WalRecord[] = [];
  let walOffset = 0;
  const readWal = () => {
    walOffset = readRecords(wal, walOffset, records);
  };
  const metaPages = () => {
    const bytes = Buffer.alloc(2 * PAGE);
    readSync(db, bytes, 0, bytes.length, 0);
    return bytes;
  };
  const copyIfCommitted = (): void => {
    const [before, previous = []] = [metaPages(), copies.at(-1)?.pages];
    if (before.equals(Buffer.concat(previous.slice(0, 2)))) return;
    const pages: Uint8Array[] = [];
    const pagesCount = Math.max(before.readUInt32LE(56), before.readUInt32LE(PAGE + 56));
    const content = Buffer.alloc(pagesCount * PAGE);
    readSync(db, content, 0, content.length, 0);
    if (!before.equals(metaPages())) return;
    for (let id = 0; id < pagesCount; id++) {
      const page = content.subarray(id * PAGE, (id + 1) * PAGE);
      pages.push(previous[id] && page.equals(previous[id]!) ? previous[id]! : new Uint8Array(page));
    }
    readWal();
    copies.push({ pages, recordsCount: records.length });
  };
  let timer: NodeJS.Timeout | undefined;
  try {
    await workload(member, () => {
      timer = setInterval(copyIfCommitted, POLL_MS);
    });
    clearInterval(timer);
    const { header } = await client.invoke<etcdserverpb.PutResponse>("KV/Put", {
      key: Buffer.from("end"),
    });
    await until(() => ledger.at(-1)?.revision === header!.revision);
    await member.kill();
    readWal();
  } finally {
    clearInterval(timer);
    client.close();
    closeSync(db);
    closeSync(wal);
  }
  const names = readdirSync(snapDirectory).filter((name) => name.endsWith(".snap"));
  const snapshots = new Map(names.map((name) => [name, readFileSync(join(snapDirectory, name))]));
  const revisions = revisionsOf(records);
  assert.equal(revisions.at(-1), ledger.at(-1)!.revision, "the WAL does not yield the ledger");
  return { copies, records, snapshots, ledger, revisions };
}

function watchAll(client: RawClient): Recording["ledger"] {
  const ledger: Recording["ledger"][number][] = [];
  const stream = client.stream("/etcdserverpb.Watch/Watch", {
    onMessage(message) {
      for (const { type, kv } of etcdserverpb.decodeWatchResponse(message).events) {
        const value = type === mvccpb.EventType.DELETE ? null : fingerprintOf(kv!);
        ledger.push({ revision: kv!.modRevision, key: Buffer.from(kv!.key).toString(), value });
      }
    },
    onEnd() {},
  });
  stream.send(etcdserverpb.encodeWatchRequest({ createRequest: ALL_KEYS }));
  return ledger;
}

function revisionsOf(records: readonly WalRecord[]): number[] {
  const store = openStore(new MemoryBackend());
  const revisions = [1];
  for (const { type, data } of records) {
    if (type !== RecordKind.entry) continue;
    applyEntry(store, raftpb.decodeEntry(data));
    revisions.push(store.revision);
  }
  return revisions;
}

/** Returns the value of each key, and the revision of its last change. */
export function stateAt({ ledger }: Recording, revision: number) {
  return new Map(ledger.filter((at) => at.revision <= revision).map((at) => [at.key, at]));
}

export const snapshotIndexOf = ({ type, data }: WalRecord): number | null =>
  type === RecordKind.snapshot ? walpb.decodeSnapshot(data).index : null;
