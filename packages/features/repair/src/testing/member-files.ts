/** Writes a history as a member and a backup writer would, without starting a process. */

import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import {
  anchorOf,
  chainName,
  digestOf,
  encodeMetadata,
  encodeSegment,
  encodeV2File,
  fullDataName,
  manifestName,
  openStore,
  redact,
  sha256Of,
} from "@kvorum/archive";
import type { SeededRandom } from "@kvorum/base";
import { unreferencedTimers as timers } from "@kvorum/base/system";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import {
  type DataLayout,
  exportBbolt,
  LmdbBackend,
  MemoryBackend,
  NodeFileSystem,
  purgeSegments,
  SnapshotFiles,
  Wal,
  writeIdentity,
} from "@kvorum/storage";
import { EMPTY_KEYSPACE, encodeSnapshotTree, readMembership } from "@kvorum/store";
import { applyEntry, CLUSTER_ID, type History } from "./history.ts";

const fileSystem = new NodeFileSystem();
const KEPT_COMMITS = 8;

export interface Written {
  /** The store after each of its last commits, oldest first. */
  readonly commits: readonly { readonly index: number; readonly bytes: Buffer }[];
  /** An earlier copy of the WAL. */
  readonly olderWal: { readonly path: string; readonly first: number; readonly last: number };
  /** The log is certain to hold the entries from this index. */
  readonly first: number;
}

export async function writeMember(
  random: SeededRandom,
  { entries, memberIds }: History,
  { path, snapDirectory, walDirectory: directory, lmdbFile }: DataLayout,
  { memberId, lastIndex }: { readonly memberId: bigint; readonly lastIndex: number },
): Promise<Written> {
  mkdirSync(snapDirectory, { recursive: true });
  writeIdentity(fileSystem, path, { clusterId: CLUSTER_ID, memberId });
  const metadata = etcdserverpb.encodeMetadata({ ClusterID: CLUSTER_ID, NodeID: memberId });
  const wal = Wal.create({ fileSystem, directory, metadata, segmentBytes: 32_768 });
  const backend = LmdbBackend.open({
    directory: snapDirectory,
    timers,
    isSynced: false,
    onFailure() {},
  });
  const store = openStore(backend);
  const confState = { ...raftpb.createConfState(), voters: [...memberIds] };
  const commits: Written["commits"][number][] = [];
  const snapshotAt = random.below(4) === 0 ? Infinity : 10 + random.below(lastIndex);
  const copyAt = lastIndex - 1 - random.below(30);
  let olderWal: Written["olderWal"] | undefined;
  let first = 1;
  for (let index = 0; index < lastIndex;) {
    const batch = entries.slice(index, Math.min(lastIndex, index + 4 + random.below(12)));
    const { Index, Term: term } = batch.at(-1)!;
    index = Index;
    wal.append({ entries: batch, hardState: { term, vote: 0n, commit: index } });
    wal.sync();
    if (olderWal === undefined && index >= copyAt) {
      olderWal = { path: `${path}.wal`, first, last: index };
      cpSync(directory, olderWal.path, { recursive: true });
    }
    // A crash leaves the store behind the log.
    if (index === lastIndex && commits.length > 0 && random.below(2) === 0) break;
    for (const entry of batch) applyEntry(store, entry);
    await promisify(backend.flush.bind(backend))();
    commits.push({ index, bytes: readFileSync(lmdbFile) });
    if (commits.length > KEPT_COMMITS) commits.shift();
    if (first > 1 || index < snapshotAt) continue;
    const data = encodeSnapshotTree(readMembership(backend));
    new SnapshotFiles({ fileSystem, directory: snapDirectory }).save({
      data,
      metadata: { index, term, confState },
    });
    wal.saveSnapshot({ index, term, confState });
    wal.sync();
    wal.release(index);
    purgeSegments({ fileSystem, directory, keep: 1 });
    first = index + 1;
  }
  wal.close();
  await backend.close();
  return { commits, olderWal: olderWal!, first };
}

/** Archives a history up to a random index. */
export async function writeChain(
  random: SeededRandom,
  { entries }: History,
  archive: string,
  segmentRecipients: readonly string[] = [],
): Promise<{ readonly name: string; readonly lastIndex: number }> {
  const timeMs = 1_800_000_000_000 + 1000 * random.below(100_000);
  const chain = chainName(timeMs, "0123abcd");
  const save = (name: string, bytes: Buffer) => {
    mkdirSync(dirname(join(archive, name)), { recursive: true });
    writeFileSync(join(archive, name), bytes);
    return { sizeBytes: bytes.length, sha256: sha256Of(bytes) };
  };
  const lastIndex = entries.length - random.pick([0, random.below(10), random.below(50)]);
  const index = 6 + random.below(lastIndex - 6);
  const backend = new MemoryBackend();
  const store = openStore(backend);
  for (const entry of entries.slice(0, index)) applyEntry(store, entry);
  backend.commit();
  const path = `${archive}.db`;
  await exportBbolt({ view: backend.openView(), fileSystem, path, timers });
  const database = readFileSync(path);
  rmSync(path);
  const file = Buffer.concat([database, createHash("sha256").update(database).digest()]);
  const full = { chain, index, recipients: [] };
  const point = { index, revision: store.revision, timeMs };
  const clusterId = CLUSTER_ID.toString(16);
  const manifest = encodeMetadata({
    ...full,
    ...point,
    chainStart: point,
    clusterId,
    memberId: "1",
    term: store.appliedTerm,
    anchor: anchorOf(entries.slice(0, index)),
    retentionMs: 86_400_000,
    state: digestOf(store),
    keysCount: store.keysCount,
    databaseBytes: file.length,
    db: save(fullDataName(full, "db"), gzipSync(file)),
    v2: save(fullDataName(full, "v2"), gzipSync(encodeV2File(EMPTY_KEYSPACE))),
  });
  save(manifestName(chain, index), manifest);
  for (let next = index; next < lastIndex; next += 20) {
    const batch = entries.slice(next, Math.min(lastIndex, next + 20));
    const before = store.revision;
    for (const entry of batch) applyEntry(store, entry);
    const fields = {
      chain,
      clusterId,
      revisions: [before, store.revision] as const,
      timeMs: timeMs + next,
      marks: [],
      anchor: anchorOf(batch),
      fullIndex: index,
      applySettings: { minLeaseTtlSeconds: 2, maxLearners: 1 },
    };
    const { name, chunks } = await encodeSegment(fields, redact(batch), segmentRecipients);
    save(name, Buffer.concat(chunks));
  }
  return { name: chain, lastIndex };
}
