import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import {
  type Backend,
  type BackendEngine,
  BboltWriter,
  buildInMemory,
  exportBbolt,
  type FileSystem,
  lmdbEngine,
  MemoryBackend,
  metaKeys,
  NodeFileSystem,
  OFFLINE_GATE,
  SnapshotFiles,
  uint64Bytes,
  Wal,
  writeIdentity,
} from "@kvorum/storage";
import { RecordingFileSystem } from "@kvorum/storage/testing";
import {
  decodeConfState,
  encodeConfChangeContext,
  encodeMember,
  encodeSnapshotTree,
  type Member,
  readKeyspaceImage,
  readMembership,
} from "@kvorum/store";
import { Logger } from "@kvorum/telemetry";
import { prepareData } from "./data-preparation.ts";

const fileSystem = new NodeFileSystem();
const timers = new FakeTime({ isSoonReal: true });
const logger = Logger.create({
  level: "fatal",
  format: "json",
  sinks: [],
  clock: { monotonicMs: () => 0, wallMs: () => 0 },
});
const engine = lmdbEngine({ nowMs: () => 0, fileSystem, timers });
const settings = {
  forceNewCluster: false,
  quotaBackendBytes: 0,
  maxLearners: 1,
  serverVersion: "3.7.1",
};

const directories: string[] = [];
after(() => {
  for (const directory of directories) fs.rmSync(directory, { recursive: true, force: true });
});

const { ConfChangeAddNode, ConfChangeRemoveNode } = raftpb.ConfChangeType;

function member(id: bigint, name = ""): Member {
  const clientUrls = name === "" ? [] : [`http://127.0.0.1:${id}9`];
  return { id, name, peerUrls: [`http://127.0.0.1:${id}0`], clientUrls, isLearner: false };
}

/** An entry in a Go member's WAL. Its index and term are assigned when it is written. */
type Content = Omit<raftpb.Entry, "Index" | "Term">;

function adds(added: Member): Content {
  const context = encodeConfChangeContext({ member: added, isPromote: false });
  const Data = raftpb.encodeConfChange({
    id: 1n,
    type: ConfChangeAddNode,
    nodeId: added.id,
    context,
  });
  return { Type: raftpb.EntryType.EntryConfChange, Data };
}

function removes(nodeId: bigint): Content {
  const Data = raftpb.encodeConfChange({
    id: 1n,
    type: ConfChangeRemoveNode,
    nodeId,
    context: null,
  });
  return { Type: raftpb.EntryType.EntryConfChange, Data };
}

/** Encodes a v2 PUT as etcd 3.4 does, with only fields 1 to 4, which are all that readers need. */
function v2Put(path: string, value: string): Content {
  const text = (field: number, content: string): number[] => {
    const bytes = utf8ToBytes(content);
    return [(field << 3) | 2, bytes.length, ...bytes];
  };
  const Data = Uint8Array.from([8, 7, ...text(2, "PUT"), ...text(3, path), ...text(4, value)]);
  return { Type: raftpb.EntryType.EntryNormal, Data };
}

const empty: Content = { Type: raftpb.EntryType.EntryNormal, Data: null };

interface GoData {
  readonly entries?: readonly Content[];
  /**
   * The database's consistent index. If undefined, no index is written, as in a database that never
   * held a key.
   */
  readonly consistentIndex?: number;
  readonly snapshotIndex?: number;
  readonly tree?: Uint8Array;
  readonly fill?: (backend: MemoryBackend) => void;
}

const TERM = 2;

async function writeDatabase(
  path: string,
  consistentIndex: number | undefined,
  fill?: (backend: MemoryBackend) => void,
): Promise<void> {
  const backend = new MemoryBackend();
  if (consistentIndex !== undefined) {
    backend.put("meta", metaKeys.consistentIndex, uint64Bytes(consistentIndex));
  }
  backend.putRevision(2, 0, false, utf8ToBytes("\x0a\x01k\x10\x02\x18\x02\x20\x01"));
  fill?.(backend);
  backend.commit();
  const view = backend.openView();
  await exportBbolt({ view, fileSystem, path, timers });
  view.close();
}

/** Creates the data directory of stopped member 1 of a Go etcd 3.4 cluster. */
async function goDirectory(data: GoData): Promise<{ dataDir: string; walDir: null }> {
  const dataDir = fs.mkdtempSync(join(tmpdir(), "kvorum-preparation-"));
  directories.push(dataDir);
  const snap = join(dataDir, "member", "snap");
  const walDirectory = join(dataDir, "member", "wal");
  fileSystem.makeDirectory(snap);
  await writeDatabase(join(snap, "db"), data.consistentIndex, data.fill);
  const wal = Wal.create({
    directory: walDirectory,
    fileSystem,
    metadata: etcdserverpb.encodeMetadata({ NodeID: 1n, ClusterID: 100n }),
    segmentBytes: 1 << 16,
  });
  const { snapshotIndex = 0 } = data;
  const entries = (data.entries ?? []).map((content, i) => ({
    ...content,
    Term: TERM,
    Index: i + 1,
  }));
  if (snapshotIndex > 0) {
    wal.append({
      entries: entries.slice(0, snapshotIndex),
      hardState: { term: TERM, vote: 1n, commit: snapshotIndex },
    });
    const marker = { index: snapshotIndex, term: TERM };
    const files = new SnapshotFiles({ fileSystem, directory: snap });
    const confState = { ...raftpb.createConfState(), voters: [1n, 2n] };
    files.save({ data: data.tree ?? twoMembers, metadata: { confState, ...marker } });
    wal.saveSnapshot({ ...marker, confState: null });
  }
  wal.append({
    entries: entries.slice(snapshotIndex),
    hardState: { term: TERM, vote: 1n, commit: entries.length },
  });
  wal.sync();
  wal.close();
  return { dataDir, walDir: null };
}

const twoMembers = encodeSnapshotTree({
  members: [member(1n, "one"), member(2n, "two")],
  removedIds: [99n],
  clusterVersion: "3.4.0",
});

const environment = { fileSystem, clock: timers, timers, engine, logger, hashSeed: 1 };

async function withStore<T>(dataDir: string, read: (backend: Backend) => T): Promise<T> {
  const backend = engine.open({
    logGate: OFFLINE_GATE,
    directory: join(dataDir, "member", "snap"),
    onFailure: (error) => assert.fail(String(error)),
  });
  try {
    return read(backend);
  } finally {
    await backend.close();
  }
}

function appliedOf(backend: Backend): { index: number; term: number } {
  const counter = (key: Uint8Array): number => {
    const value = backend.get("meta", key);
    return value === undefined ? 0 : Number(Buffer.from(value).readBigUInt64BE());
  };
  return { index: counter(metaKeys.consistentIndex), term: counter(metaKeys.term) };
}

function listing(dataDir: string): string[] {
  return (fs.readdirSync(dataDir, { recursive: true }) as string[])
    .filter((name) => !name.endsWith("kvorum.lock"))
    .sort();
}

const FIRST_MEMBERS = [adds(member(1n)), adds(member(2n))];

test("prepareData() imports membership and configuration as of the database's applied index", async () => {
  const places = await goDirectory({
    entries: [
      ...FIRST_MEMBERS,
      empty,
      v2Put("/0/members/1/attributes", '{"name":"one","clientURLs":["http://127.0.0.1:19"]}'),
      v2Put("/0/version", "3.4.0"),
      adds(member(3n)),
      removes(2n),
      empty,
      // These entries are after the applied index, so the store applies them itself.
      adds(member(4n)),
      removes(3n),
      v2Put("/0/version", "3.5.0"),
    ],
    consistentIndex: 8,
    // The database's copy of the membership is partly ahead of the applied index and partly stale.
    fill: (backend) => {
      for (const shadow of [member(1n), member(4n), member(7n)]) {
        backend.put("members", utf8ToBytes(`${shadow.id}`), encodeMember(shadow));
      }
      backend.put("members_removed", utf8ToBytes("3"), utf8ToBytes("removed"));
    },
  });
  const prepared = await prepareData(settings, places, environment);
  assert.deepEqual([prepared.takenOver?.appliedIndex, prepared.installed], [8, null]);
  assert.equal(prepared.takenOver?.keyIndex.index.liveCount, 1);
  await withStore(places.dataDir, (backend) => {
    assert.deepEqual(readMembership(backend), {
      members: [member(1n, "one"), member(3n)],
      removedIds: [2n],
      clusterVersion: "3.4.0",
    });
    assert.deepEqual(decodeConfState(backend.get("meta", metaKeys.confState)!), {
      voters: [1n, 3n],
      learners: [],
    });
    assert.deepEqual(appliedOf(backend), { index: 8, term: TERM });
    assert.ok(backend.getRevision(2, 0));
  });
  const after = listing(places.dataDir);
  assert.ok(after.includes("member/snap/db.imported"));
  assert.ok(!after.includes("member/snap/db"));
  assert.deepEqual(await prepareData(settings, places, environment), {
    takenOver: null,
    installed: null,
  });
});

test("prepareData() starts from the newest snapshot file recorded in the WAL", async () => {
  const places = await goDirectory({
    entries: [empty, empty, empty, empty, removes(2n), adds(member(3n))],
    snapshotIndex: 4,
    consistentIndex: 5,
  });
  await prepareData(settings, places, environment);
  await withStore(places.dataDir, (backend) => {
    assert.deepEqual(readMembership(backend), {
      members: [member(1n, "one")],
      removedIds: [2n, 99n].sort((a, b) => (a < b ? -1 : 1)),
      clusterVersion: "3.4.0",
    });
    assert.deepEqual(decodeConfState(backend.get("meta", metaKeys.confState)!).voters, [1n]);
    assert.deepEqual(appliedOf(backend), { index: 5, term: TERM });
  });
});

test("prepareData() leaves everything to WAL replay if the database has no consistent index", async () => {
  const places = await goDirectory({
    entries: [...FIRST_MEMBERS, empty],
    fill: (backend) => backend.put("members", utf8ToBytes("1"), encodeMember(member(1n))),
  });
  await prepareData(settings, places, environment);
  await withStore(places.dataDir, (backend) => {
    assert.deepEqual(readMembership(backend).members, []);
    assert.equal(backend.get("meta", metaKeys.confState), undefined);
    assert.deepEqual(appliedOf(backend), { index: 0, term: 0 });
  });
});

test("prepareData() trusts the records of a 3.6+ database whose snapshot has no file", async () => {
  const places = await goDirectory({
    entries: [empty, empty, empty],
    snapshotIndex: 2,
    consistentIndex: 3,
    fill: (backend) => {
      backend.put("meta", utf8ToBytes("storageVersion"), utf8ToBytes("3.7.0"));
      backend.put("members", utf8ToBytes("1"), encodeMember(member(1n, "one")));
      const learner = { ...member(2n, "two"), isLearner: true };
      backend.put("members", utf8ToBytes("2"), encodeMember(learner));
    },
  });
  // From 3.6 on, the WAL's snapshot record includes the configuration.
  const walDirectory = join(places.dataDir, "member", "wal");
  const marker = { index: 2, term: TERM };
  const { wal } = Wal.open({ directory: walDirectory, fileSystem, snapshot: marker });
  wal.append({ entries: [], hardState: { term: TERM, vote: 1n, commit: 3 } });
  const confState = { ...raftpb.createConfState(), voters: [1n], learners: [2n] };
  wal.saveSnapshot({ index: 3, term: TERM, confState });
  wal.sync();
  wal.close();
  await prepareData(settings, places, environment);
  await withStore(places.dataDir, (backend) => {
    assert.equal(readMembership(backend).members.length, 2);
    assert.deepEqual(decodeConfState(backend.get("meta", metaKeys.confState)!), {
      voters: [1n],
      learners: [2n],
    });
    assert.deepEqual(appliedOf(backend), { index: 3, term: TERM });
  });
});

test("prepareData() completes a take-over that crashed before the rename", async () => {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  await prepareData(settings, places, environment);
  const snap = join(places.dataDir, "member", "snap");
  fs.renameSync(join(snap, "db.imported"), join(snap, "db"));
  assert.deepEqual(await prepareData(settings, places, environment), {
    takenOver: null,
    installed: null,
  });
  assert.ok(fs.existsSync(join(snap, "db.imported")));
  // A database that a Go member has modified since the import is treated as a different database.
  await writeDatabase(join(snap, "db"), 3);
  await assert.rejects(prepareData(settings, places, environment), { code: "unusable" });
});

test("prepareData() uses the received database if Go etcd crashed before swapping it in", async () => {
  const places = await goDirectory({
    entries: [empty, empty, empty, empty, empty],
    snapshotIndex: 4,
    consistentIndex: 2,
  });
  const snap = join(places.dataDir, "member", "snap");
  await assert.rejects(prepareData(settings, places, environment), /ends at index 2, before.* 4/);
  await writeDatabase(join(snap, "0000000000000004.snap.db"), 4, (backend) =>
    backend.put("alarm", utf8ToBytes("x"), utf8ToBytes("")),
  );
  await prepareData(settings, places, environment);
  await withStore(places.dataDir, (backend) => {
    assert.ok(backend.get("alarm", utf8ToBytes("x")));
    assert.deepEqual(appliedOf(backend), { index: 4, term: TERM });
  });
  assert.deepEqual(fs.readdirSync(snap).sort(), [
    "0000000000000002-0000000000000004.snap",
    "db.README",
    "db.imported",
    "kvorum.mdb",
    "kvorum.mdb-lock",
  ]);
});

test("prepareData() imports v2 keys from the snapshot and the WAL entries after it", async () => {
  const tree = bytesToUtf8(twoMembers)
    .replace(
      /("Path":"\/1",[^}]*?"Children":)\{\}/,
      '$1{"old":{"Path":"/1/old","CreatedIndex":7,"ModifiedIndex":9,"Value":"kept",' +
        '"ExpireTime":"2100-01-01T00:00:00Z","Children":null}}',
    )
    .replace('"CurrentIndex":0', '"CurrentIndex":9');
  const places = await goDirectory({
    entries: [empty, empty, v2Put("/1/a/b", "bar"), removes(2n), v2Put("/1/late", "x")],
    snapshotIndex: 2,
    consistentIndex: 4,
    tree: utf8ToBytes(tree),
  });
  await prepareData(settings, places, environment);
  await withStore(places.dataDir, (backend) => {
    const { index, nodes, events } = readKeyspaceImage(backend);
    // Removing a member advances the v2 index by two.
    assert.equal(index, 12);
    assert.deepEqual(
      nodes.map(({ path, value, createdIndex }) => [path, value, createdIndex]),
      [
        ["/1/a", "", 10],
        ["/1/a/b", "bar", 10],
        ["/1/old", "kept", 7],
      ],
    );
    assert.deepEqual(
      events.map(({ action }) => action),
      ["set", "delete", "create"],
    );
  });
});

interface Rejection {
  readonly what: string;
  readonly data: GoData;
  readonly expected: RegExp;
}

const rejections: readonly Rejection[] = [
  {
    what: "an entry of a kind that etcd never applies",
    data: {
      entries: [{ Type: raftpb.EntryType.EntryConfChangeV2, Data: null }],
      consistentIndex: 1,
    },
    expected: /entry 1: it has type 2/,
  },
  {
    what: "a configuration change that cannot be read",
    data: {
      entries: [{ Type: raftpb.EntryType.EntryConfChange, Data: Uint8Array.of(255) }],
      consistentIndex: 1,
    },
    expected: /entry 1: /,
  },
  {
    what: "a snapshot whose membership cannot be read",
    data: {
      entries: [empty, empty],
      snapshotIndex: 2,
      consistentIndex: 2,
      tree: utf8ToBytes("{}"),
    },
    expected: /its membership cannot be read.*0000000000000002\.snap/,
  },
  {
    what: "bytes that are not a valid request",
    data: { entries: [{ ...empty, Data: Uint8Array.of(255, 255) }], consistentIndex: 1 },
    expected: /entry 1: /,
  },
  {
    what: "a storage version of a newer release",
    data: {
      entries: [empty],
      consistentIndex: 1,
      fill: (backend) => backend.put("meta", utf8ToBytes("storageVersion"), utf8ToBytes("3.8.0")),
    },
    expected: /snap.db: its storage version 3\.8\.0 is newer than 3\.7\.0/,
  },
  {
    what: "a cluster version of a newer release",
    data: {
      entries: [empty],
      consistentIndex: 1,
      fill: (backend) =>
        backend.put("cluster", utf8ToBytes("clusterVersion"), utf8ToBytes("4.0.0")),
    },
    expected: /its cluster version 4\.0\.0 is newer/,
  },
  {
    what: "a database ahead of the log",
    data: { entries: [empty, empty], consistentIndex: 9 },
    expected: /holds index 9, but the log in .*wal ends at 2 .*snap.db/,
  },
];

for (const { what, data, expected } of rejections) {
  test(`prepareData() rejects ${what}, and changes nothing`, async () => {
    const places = await goDirectory(data);
    const before = listing(places.dataDir);
    await assert.rejects(prepareData(settings, places, environment), expected);
    assert.deepEqual(listing(places.dataDir), before);
  });
}

test("prepareData() skips attributes that are not valid JSON", async () => {
  const places = await goDirectory({
    entries: [...FIRST_MEMBERS, v2Put("/0/members/1/attributes", "{oops")],
    consistentIndex: 3,
  });
  const { takenOver } = await prepareData(settings, places, environment);
  assert.equal(takenOver?.appliedIndex, 3);
});

test("prepareData() rejects unknown buckets, and changes nothing", async () => {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  const path = join(places.dataDir, "member", "snap", "db");
  fs.rmSync(path);
  const file = fileSystem.open(path, "create");
  const writer = new BboltWriter({ file });
  writer.beginBucket(utf8ToBytes("strange"));
  writer.add(utf8ToBytes("key"), utf8ToBytes("value"));
  writer.endBucket();
  await writer.finish();
  file.close();
  const before = listing(places.dataDir);
  await assert.rejects(
    prepareData(settings, places, environment),
    /snap.db: unknown buckets strange/,
  );
  assert.deepEqual(listing(places.dataDir), before);
});

test("prepareData() rejects a database whose WAL is missing or whose member is running", async () => {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  const walDirectory = join(places.dataDir, "member", "wal");
  const marker = { index: 0, term: 0 };
  const { wal } = Wal.open({ directory: walDirectory, fileSystem, snapshot: marker });
  await assert.rejects(prepareData(settings, places, environment), { code: "locked" });
  wal.close();
  fs.renameSync(walDirectory, `${walDirectory}-elsewhere`);
  await assert.rejects(prepareData(settings, places, environment), /no WAL found in .*wal/);
  const elsewhere = { ...places, walDir: `${walDirectory}-elsewhere` };
  assert.equal((await prepareData(settings, elsewhere, environment)).takenOver?.appliedIndex, 2);
});

test("prepareData() rejects a database with one WAL in the default location and another in --wal-dir", async () => {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  const beside = join(places.dataDir, "member", "wal");
  const walDir = `${beside}-old`;
  fs.cpSync(beside, walDir, { recursive: true });
  const before = listing(places.dataDir);
  await assert.rejects(
    prepareData(settings, { ...places, walDir }, environment),
    /snap.db: found a WAL in both .*member.wal and .*wal-old/,
  );
  assert.deepEqual(listing(places.dataDir), before);
  await prepareData(settings, { ...places, walDir: beside }, environment);
});

test("prepareData() uses --wal-dir if the default location holds an old copy of the WAL or a symlink to it", async () => {
  for (const leftover of ["old copy", "link"]) {
    const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
    const beside = join(places.dataDir, "member", "wal");
    const walDir = `${beside}-moved`;
    fs.renameSync(beside, walDir);
    if (leftover === "link") fs.symlinkSync(walDir, beside);
    else {
      const old = await goDirectory({ entries: FIRST_MEMBERS.slice(0, 1), consistentIndex: 1 });
      fs.cpSync(join(old.dataDir, "member", "wal"), beside, { recursive: true });
    }
    const { takenOver } = await prepareData(settings, { ...places, walDir }, environment);
    assert.equal(takenOver?.appliedIndex, 2, leftover);
  }
});

/** Returns an imported directory in which Go etcd has created a `db` with the given records. */
async function startedByGo(records: readonly string[] = []) {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  await prepareData(settings, places, environment);
  const database = join(places.dataDir, "member", "snap", "db");
  const file = fileSystem.open(database, "create");
  const writer = new BboltWriter({ file });
  writer.beginBucket(utf8ToBytes("meta"));
  for (const key of records) writer.add(utf8ToBytes(key), utf8ToBytes("value"));
  writer.endBucket();
  await writer.finish();
  file.close();
  return { places, database, wal: join(places.dataDir, "member", "wal") };
}

test("prepareData() sets aside the empty database of an accidental start of Go etcd", async () => {
  const { places, database } = await startedByGo();
  const recorder = new RecordingFileSystem(join(database, ".."));
  const prepared = await prepareData(settings, places, { ...environment, fileSystem: recorder });
  assert.deepEqual(recorder.operations, ["rename to db.empty", "sync ."]);
  assert.deepEqual(prepared, { takenOver: null, installed: null });
  assert.deepEqual([database, `${database}.empty`].map(fs.existsSync), [false, true]);
});

test("prepareData() keeps a second database if it or the WAL leaves any doubt", async () => {
  const replaceLog = async (wal: string, data: GoData) => {
    fs.rmSync(wal, { recursive: true });
    fs.cpSync(join((await goDirectory(data)).dataDir, "member", "wal"), wal, { recursive: true });
  };
  const cases: Record<string, (site: Awaited<ReturnType<typeof startedByGo>>) => unknown> = {
    "a record": () => {},
    "a corrupt file": ({ database }) => fs.truncateSync(database, 5000),
    "a shorter log": ({ wal }) => replaceLog(wal, { entries: FIRST_MEMBERS.slice(0, 1) }),
    "a later snapshot": ({ wal }) =>
      replaceLog(wal, { entries: [empty, empty, empty], snapshotIndex: 3 }),
    "another term": ({ places }) =>
      withStore(places.dataDir, (backend) => {
        backend.setApplied({ index: 2, term: TERM + 1, confState: new Uint8Array(0) });
        backend.commit();
      }),
    "another member's log": ({ places }) =>
      writeIdentity(fileSystem, places.dataDir, { clusterId: 100n, memberId: 2n }),
  };
  for (const [name, change] of Object.entries(cases)) {
    const site = await startedByGo(name === "a record" ? ["key"] : []);
    await change(site);
    const rejection = name === "a corrupt file" ? /bbolt: 3 pages/ : /cannot choose/;
    await assert.rejects(prepareData(settings, site.places, environment), rejection, name);
    assert.ok(fs.existsSync(site.database), name);
  }
});

test("prepareData() rejects a store without its WAL, and does not create one", async () => {
  const places = await goDirectory({ entries: FIRST_MEMBERS, consistentIndex: 2 });
  await prepareData(settings, places, environment);
  const walDirectory = join(places.dataDir, "member", "wal");
  fs.renameSync(walDirectory, `${walDirectory}-elsewhere`);
  const before = listing(places.dataDir);
  const rejected = /kvorum.mdb: no WAL found in .*wal; .*--wal-dir.*--force-new-cluster/;
  await assert.rejects(prepareData(settings, places, environment), rejected);
  assert.deepEqual(listing(places.dataDir), before);
  await prepareData(settings, { ...places, walDir: `${walDirectory}-elsewhere` }, environment);
  await prepareData({ ...settings, forceNewCluster: true }, places, environment);
});

/** Returns an in-memory engine whose data persists across opens, like a disk. */
function memoryEngine(): BackendEngine {
  let present = new MemoryBackend();
  return {
    open: () => (present = present.crash({ surviving: present.volatileCommits })),
    build: (options) =>
      buildInMemory({ fileSystem, timers, backend: new MemoryBackend(), ...options }),
  };
}

for (const kind of ["lmdb", "memory"] as const) {
  test(`prepareData() installs a received database that is recorded in the WAL (${kind})`, async () => {
    const places = await goDirectory({
      entries: [empty, empty, empty, empty, empty],
      snapshotIndex: 4,
    });
    const snap = join(places.dataDir, "member", "snap");
    const ownEngine = kind === "lmdb" ? engine : memoryEngine();
    const ownEnvironment = { ...environment, engine: ownEngine };
    fs.rmSync(join(snap, "db"));
    const open = (): Backend =>
      ownEngine.open({
        logGate: OFFLINE_GATE,
        directory: snap,
        onFailure: (error) => assert.fail(String(error)),
      });
    let backend = open();
    backend.setApplied({ index: 2, term: TERM, confState: null });
    backend.put("lease", utf8ToBytes("old"), utf8ToBytes("lease"));
    await backend.close();
    // Write two received databases. Only the second is recorded in the WAL.
    await writeDatabase(join(snap, "0000000000000007.snap.db"), 7);
    const received = join(snap, "0000000000000004.snap.db");
    await writeDatabase(received, 5);
    await assert.rejects(prepareData(settings, places, ownEnvironment), /it is at index 5.* at 4/);
    fs.rmSync(received);
    await writeDatabase(received, 4, (stale) =>
      stale.put("members", utf8ToBytes("4d"), encodeMember(member(0x4dn))),
    );
    assert.deepEqual(await prepareData(settings, places, ownEnvironment), {
      takenOver: null,
      installed: { snapshotIndex: 4 },
    });
    backend = open();
    assert.equal(backend.get("lease", utf8ToBytes("old")), undefined);
    assert.deepEqual(appliedOf(backend), { index: 4, term: TERM });
    assert.deepEqual(
      readMembership(backend).members.map(({ name }) => name),
      ["one", "two"],
    );
    assert.deepEqual(decodeConfState(backend.get("meta", metaKeys.confState)!).voters, [1n, 2n]);
    await backend.close();
    const databases = fs.readdirSync(snap).filter((name) => name.endsWith(".snap.db"));
    assert.deepEqual(databases, []);
    assert.deepEqual(await prepareData(settings, places, ownEnvironment), {
      takenOver: null,
      installed: null,
    });
  });
}

/**
 * Returns a file system that simulates a host crash at mutation number `change`: that mutation and
 * all later ones fail.
 */
function failingAt(change: number): { fileSystem: FileSystem; count: () => number } {
  let changes = 0;
  const step = (): void => {
    if (changes++ >= change) throw new Error("the machine died");
  };
  const changing = new Set(["makeDirectory", "rename", "remove", "removeTree", "syncDirectory"]);
  const dying = new Proxy(fileSystem as FileSystem, {
    get(target, name: keyof FileSystem) {
      if (name === "rules") return target.rules;
      const method = target[name] as (...words: unknown[]) => unknown;
      return (...words: unknown[]) => {
        if (changing.has(name) || (name === "open" && words[1] !== "read")) step();
        return method.apply(target, words);
      };
    },
  });
  return { fileSystem: dying, count: () => changes };
}

test("prepareData() restarts or completes after a crash at any disk mutation", async () => {
  const data = { entries: [...FIRST_MEMBERS, empty, adds(member(3n))], consistentIndex: 3 };
  const template = (await goDirectory(data)).dataDir;
  const original = fs.readFileSync(join(template, "member", "snap", "db"));
  let seen = { before: 0, after: 0 };
  for (let change = 0; ; change++) {
    const dataDir = `${template}-${change}`;
    directories.push(dataDir);
    fs.cpSync(template, dataDir, { recursive: true });
    const places = { dataDir, walDir: null };
    const dying = failingAt(change);
    const ports = { fileSystem: dying.fileSystem, clock: timers, timers, hashSeed: 1 };
    const attempt = prepareData(settings, places, {
      ...ports,
      logger,
      engine: lmdbEngine({ ...ports, nowMs: () => 0 }),
    });
    const isDone = await attempt.then(
      () => true,
      (error: unknown) => {
        assert.match(String(error), /the machine died/);
        return false;
      },
    );
    if (isDone) break;
    const snap = join(dataDir, "member", "snap");
    const isTaken = fs.existsSync(join(snap, "kvorum.mdb"));
    const database = fs.existsSync(join(snap, "db")) ? "db" : "db.imported";
    assert.ok(isTaken || database === "db", `at change ${change}`);
    assert.deepEqual(fs.readFileSync(join(snap, database)), original);
    seen = { before: seen.before + (isTaken ? 0 : 1), after: seen.after + (isTaken ? 1 : 0) };
    await prepareData(settings, places, environment);
    await withStore(dataDir, (backend) => {
      assert.deepEqual(
        readMembership(backend).members.map(({ id }) => id),
        [1n, 2n],
      );
      assert.deepEqual(appliedOf(backend), { index: 3, term: TERM });
      assert.ok(backend.getRevision(2, 0));
    });
    // The member removes files that start with `tmp` when it opens the directory.
    const names = fs.readdirSync(snap).filter((name) => !name.startsWith("tmp"));
    assert.deepEqual(names.sort(), ["db.README", "db.imported", "kvorum.mdb", "kvorum.mdb-lock"]);
  }
  assert.ok(seen.before > 5 && seen.after > 2, JSON.stringify(seen));
});

test("a Go database with a record that cannot be read is left unchanged", async () => {
  const places = await goDirectory({
    entries: [adds(member(1n))],
    consistentIndex: 1,
    fill: (backend) => backend.putRevision(3, 0, false, Uint8Array.of(0xff)),
  });
  await assert.rejects(prepareData(settings, places, environment), /a stored record is malformed/);
  assert.deepEqual(fs.readdirSync(join(places.dataDir, "member", "snap")), ["db"]);
});
