/** A small member store, and files derived from it, for tests of the offline tools. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { utf8ToBytes } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/http2";
import { etcdserverpb, type Init, raftpb } from "@kvorum/proto";
import {
  exportBbolt,
  fastCrc32c,
  LmdbBackend,
  NodeFileSystem,
  openDataDirectory,
  Wal,
} from "@kvorum/storage";
import { encodeConfChangeContext, Store } from "@kvorum/store";

const fileSystem = new NodeFileSystem();
const MEMBER_ID = 0x51n;
const TERM = 3;

export interface SampleStore {
  /** The data directory of a stopped Kvorum member. */
  readonly dataDirectory: string;
  /** Path of a snapshot file in the format that `snapshot save` writes. */
  readonly snapshot: string;
  readonly revision: number;
  readonly hash: number;
}

/** Puts k0, k1, ..., then deletes k0. */
export async function sampleStore(root: string, putsCount = 5): Promise<SampleStore> {
  const dataDirectory = join(root, "data");
  const directory = openDataDirectory({ fileSystem, path: dataDirectory });
  const member = { id: MEMBER_ID, name: "", peerUrls: ["http://127.0.0.1:1"], clientUrls: [] };
  const context = encodeConfChangeContext({
    member: { ...member, isLearner: false },
    isPromote: false,
  });
  const founded = raftpb.encodeConfChange({
    id: 1n,
    type: raftpb.ConfChangeType.ConfChangeAddNode,
    nodeId: MEMBER_ID,
    context,
  });
  const requests: Init<etcdserverpb.InternalRaftRequest>[] = [];
  for (let i = 0; i < putsCount; i++) {
    requests.push({ put: { key: utf8ToBytes(`k${i}`), value: utf8ToBytes("value") } });
  }
  requests.push({ deleteRange: { key: utf8ToBytes("k0") } });
  requests.push({ clusterVersionSet: { ver: "3.7.0" } });
  const entries: raftpb.Entry[] = [
    { Type: raftpb.EntryType.EntryConfChange, Data: founded, Index: 1, Term: TERM },
    ...requests.map((request, i) => ({
      Type: raftpb.EntryType.EntryNormal,
      Data: etcdserverpb.encodeInternalRaftRequest({ header: { ID: 7n }, ...request }),
      Index: i + 2,
      Term: TERM,
    })),
  ];
  const wal = Wal.create({
    directory: directory.walDirectory,
    fileSystem,
    metadata: etcdserverpb.encodeMetadata({ NodeID: MEMBER_ID, ClusterID: 0x99n }),
    segmentBytes: 1 << 16,
  });
  wal.append({ entries, hardState: { term: TERM, vote: MEMBER_ID, commit: entries.length } });
  wal.sync();
  wal.close();
  const backend = LmdbBackend.open({
    directory: directory.snapDirectory,
    timers: unreferencedTimers,
    onFailure: (error) => assert.fail(String(error)),
  });
  const store = Store.open({
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: 2,
    quotaBackendBytes: 0,
  });
  for (const { Index: index, Term: term, Type: type, Data: data } of entries) {
    const { error, confChange } = store.apply({ index, term, type, data }, { nowMs: 0 });
    assert.equal(error, null);
    if (confChange !== null) store.setConfState({ voters: [MEMBER_ID], learners: [] });
  }
  backend.put("meta", utf8ToBytes("storageVersion"), utf8ToBytes("3.7.0"));
  await new Promise<void>((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
  const snapshot = join(root, "snapshot.db");
  const view = backend.openView();
  await exportBbolt({ view, fileSystem, path: snapshot, timers: unreferencedTimers });
  view.close();
  appendFileSync(snapshot, createHash("sha256").update(readFileSync(snapshot)).digest());
  let hashing = store.hashKv(0).next();
  const job = store.hashKv(0);
  while (hashing.done !== true) hashing = job.next();
  const { revision } = store;
  await backend.close();
  directory.release();
  return { dataDirectory, snapshot, revision, hash: hashing.value.hash };
}
