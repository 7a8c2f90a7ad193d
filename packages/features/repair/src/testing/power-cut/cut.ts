/** Builds from a recording the directory that a power cut and a supervisor leave. */

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SeededRandom } from "@kvorum/base";
import { type etcdserverpb, raftpb } from "@kvorum/proto";
import { dataLayout } from "@kvorum/storage";
import { MemberProcess, RawClient, type ServerCommand, StartError } from "@kvorum/testkit";
import {
  ALL_KEYS,
  fingerprintOf,
  GO_FLAGS,
  PAGE,
  type Recording,
  snapshotIndexOf,
} from "./recording.ts";
import { encodeSegment, RecordKind, type WalRecord } from "./wal-file.ts";

/** The number of commits whose writes the disk may still have held in its cache. */
const MAX_CACHED_COMMITS = 3;
const RESTARTS = 3;
const SECTOR = 512;

/** The fingerprint of each key's value. */
export type Keys = ReadonlyMap<string, string>;

export interface Cut {
  readonly text: string;
  /** The last entry that etcd had written, and the last one that its WAL still holds. */
  readonly writtenIndex: number;
  readonly loggedIndex: number;
}

const hex = (value: number) => value.toString(16).padStart(16, "0");

function lastIndexOf(records: readonly WalRecord[]): number {
  return raftpb.decodeEntry(records.findLast(({ type }) => type === RecordKind.entry)!.data).Index;
}

/** Writes the files as they were at copy `at`, with a WAL of `recordsCount` records. */
export function writeFiles(
  { copies, records, snapshots }: Recording,
  directory: string,
  { at, recordsCount, purgedCount }: { at: number; recordsCount: number; purgedCount: number },
): { readonly walFile: string; readonly frames: readonly Buffer[] } {
  const { bboltFile, snapDirectory, walDirectory } = dataLayout(directory);
  for (const path of [snapDirectory, walDirectory]) mkdirSync(path, { recursive: true });
  writeFileSync(bboltFile, Buffer.concat(copies[at]!.pages));
  const [purged, kept] = [records.slice(0, purgedCount), records.slice(purgedCount, recordsCount)];
  for (const index of kept.map(snapshotIndexOf)) {
    for (const [name, content] of snapshots)
      if (index && name.endsWith(`${hex(index)}.snap`))
        writeFileSync(join(snapDirectory, name), content);
  }
  // A later segment starts with the checksum, the metadata and the hard state.
  const head = [RecordKind.crc, RecordKind.metadata, RecordKind.state].flatMap(
    (kind) => purged.findLast(({ type }) => type === kind) ?? [],
  );
  const frames = encodeSegment(purged.at(-1)?.crc ?? 0, [...head, ...kept]);
  const position = purgedCount === 0 ? [0, 0] : [1, lastIndexOf(purged) + 1];
  const walFile = join(walDirectory, `${position.map(hex).join("-")}.wal`);
  writeFileSync(walFile, Buffer.concat([...frames, Buffer.alloc(4 * PAGE)]));
  return { walFile, frames };
}

/** Returns a number of leading records that etcd could have purged. */
export function randomPurge({ copies, records }: Recording, at: number, random: SeededRandom) {
  const earlier = records.slice(0, copies[Math.max(0, at - MAX_CACHED_COMMITS)]!.recordsCount);
  const snapshot = Math.max(...earlier.map((one) => snapshotIndexOf(one) ?? 0));
  const index = Math.max(10, snapshot - 1 - random.below(200));
  return records.findIndex(
    ({ type, data }) => type === RecordKind.entry && raftpb.decodeEntry(data).Index === index,
  );
}

export async function cutPower(
  recording: Recording,
  command: ServerCommand,
  seed: number,
  directory: string,
): Promise<Cut> {
  const { copies, records } = recording;
  const random = new SeededRandom(seed);
  const at = MAX_CACHED_COMMITS + random.below(copies.length - MAX_CACHED_COMMITS - 1);
  const { pages, recordsCount: least } = copies[at]!;
  const recordsCount = least + random.below(copies[at + 1]!.recordsCount - least + 1);
  const purgedCount = random.below(10) === 0 ? 0 : randomPurge(recording, at, random);
  const { walFile, frames } = writeFiles(recording, directory, { at, recordsCount, purgedCount });

  const depth = 1 + random.below(MAX_CACHED_COMMITS);
  const earlier = copies[at - depth]!;
  const written = pages.flatMap((page, id) => (page === earlier.pages[id] ? [] : id));
  const count = random.pick([1, 1, 2, 3, Math.ceil(written.length / 2)]);
  const lost = new Set(Array.from({ length: count }, () => random.pick(written)));
  const stale = pages.map((page, id) => {
    const versions = copies.slice(at - depth, at).filter((copy) => copy.pages[id] !== page);
    return lost.has(id) ? (random.pick(versions).pages[id] ?? Buffer.alloc(PAGE)) : page;
  });
  writeFileSync(dataLayout(directory).bboltFile, Buffer.concat(stale));

  let loggedCount = recordsCount;
  if (random.below(5) === 0) {
    // The earlier contents of the WAL's last blocks are zeros.
    const content = readFileSync(walFile);
    const ends = [0];
    for (const frame of frames) ends.push(ends.at(-1)! + frame.length);
    const lostCount = 1 + random.below(recordsCount - earlier.recordsCount + 1);
    const offset = ends.at(-1 - lostCount)! + SECTOR - (ends.at(-1 - lostCount)! % SECTOR);
    const intact = Buffer.from(content);
    writeFileSync(walFile, content.fill(0, offset));
    const first = content.findIndex((byte, i) => byte !== intact[i]);
    if (first >= 0) loggedCount -= ends.filter((end) => end > first).length;
  }

  let restarts = 0;
  if (random.below(2) === 0) {
    // A member that starts is not repaired, so only failed startups are kept.
    const copy = `${directory}.restarted`;
    cpSync(directory, copy, { recursive: true });
    while (restarts < RESTARTS && (await serve(command, copy)) === null) restarts++;
    if (restarts === RESTARTS) {
      rmSync(directory, { recursive: true });
      const filter = (path: string) =>
        !/\.(tmp|broken)$/.test(path) || path.endsWith(".snap.broken");
      cpSync(copy, directory, { recursive: true, filter });
    }
    rmSync(copy, { recursive: true });
  }
  const text = `copy ${at}, stale pages ${[...lost].join()} from ${depth} commits, ${recordsCount - loggedCount} WAL records lost, ${readdirSync(dataLayout(directory).walDirectory)}, ${restarts} failed restarts`;
  return {
    text,
    writtenIndex: lastIndexOf(records.slice(0, recordsCount)),
    loggedIndex: lastIndexOf(records.slice(0, loggedCount)),
  };
}

/** Starts Go etcd on the directory, and returns its keys. Null if it fails. */
export async function serve(command: ServerCommand, dataDirectory: string): Promise<Keys | null> {
  await using member = await MemberProcess.prepare({
    command,
    dataDirectory,
    flags: GO_FLAGS,
    startTimeoutMs: 15_000,
  });
  try {
    await member.start();
  } catch (error) {
    if (error instanceof StartError) return null;
    throw error;
  }
  const client = await RawClient.connect({ port: member.clientPort });
  // On some stale pages, etcd exits at the first read.
  const response = await client
    .invoke<etcdserverpb.RangeResponse>("KV/Range", ALL_KEYS)
    .catch(() => null);
  client.close();
  return response && keysOf(response);
}

export const keysOf = ({ kvs }: etcdserverpb.RangeResponse): Keys =>
  new Map(kvs.map((kv) => [Buffer.from(kv.key).toString(), fingerprintOf(kv)]));

/** Returns what Go etcd serves on a copy. `isReverted` has the effect of `bbolt surgery revert-meta-page`. */
export async function serveCopy(command: ServerCommand, directory: string, isReverted: boolean) {
  const copy = `${directory}.copy`;
  cpSync(directory, copy, { recursive: true });
  if (isReverted) {
    const { bboltFile } = dataLayout(copy);
    const db = readFileSync(bboltFile);
    const newer = db.readBigUInt64LE(64) > db.readBigUInt64LE(PAGE + 64) ? 0 : PAGE;
    db.copy(db, newer + 16, PAGE - newer + 16, 2 * PAGE - newer);
    writeFileSync(bboltFile, db);
  }
  return await serve(command, copy).finally(() => rmSync(copy, { recursive: true }));
}
