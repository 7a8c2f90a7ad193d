/**
 * Converts a stopped member's data into a data directory from which Go etcd can start as the same
 * member of the same cluster:
 *
 *   member/snap/db       the store in bbolt format
 *   member/snap/*.snap   membership and configuration at its applied index
 *   member/wal/          metadata, hard state, the snapshot record, and the entries after it
 *
 * The source is locked and never written. The store is copied first, because LMDB writes to any
 * file it opens. Entries that the target release cannot apply are applied to the copy. The output
 * is built under a temporary name and renamed once it is complete and durable.
 *
 * docs/spec/disk-format.md 8.
 */

import { join, resolve } from "node:path";
import { finishSteps, type Timers, utf8ToBytes } from "@kvorum/base";
import type { LogFields } from "@kvorum/command-kit";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import {
  BBOLT_FILE,
  BboltReader,
  databaseChecksums,
  differingBuckets,
  exportBbolt,
  exportedView,
  type FileSystem,
  fastCrc32c,
  isVacantLogDirectory,
  LMDB_FILE,
  LmdbBackend,
  SnapshotFiles,
  type SnapshotMarker,
  validateBbolt,
  Wal,
} from "@kvorum/storage";
import {
  encodeSnapshotTree,
  readKeyspaceImage,
  Store,
  type StoredConfState,
  withoutRemainingTtls,
} from "@kvorum/store";
import { counted } from "../database/counted-view.ts";
import { placeOfLog, publish, syncWayTo } from "../database/publish.ts";
import { RunningMemberError } from "../stopped/stopped-files.ts";
import { applyForeign } from "./foreign-entries.ts";
import { HandBackError } from "./hand-back-error.ts";
import { openRunningSource } from "./live-source.ts";
import { lowerVersions } from "./lower-versions.ts";
import { Release } from "./release.ts";
import { lockSource, type Source } from "./source.ts";
import { withoutV3Keys } from "./v2-alone.ts";

export interface HandBackOptions {
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly dataDirectory: string;
  /** If null, the WAL is inside the data directory. */
  readonly walDirectory: string | null;
  readonly outputDirectory: string;
  /** If null, the WAL is written inside the output directory. */
  readonly outputWalDirectory: string | null;
  /** If null, the release is derived from the cluster version. */
  readonly release: Release | null;
  /** The IDs to write to the output. Defaults to the source member's IDs. */
  readonly identity?: { readonly memberId: bigint; readonly clusterId: bigint };
  /**
   * Allows the source member to be running. Requires `identity`, because two members must not share
   * an ID.
   */
  readonly mayRun?: boolean;
  /** Called if the copy of a running member omits the end of its log. */
  readonly onWarning?: (message: string) => void;
  /** If false, v3 keys, leases and auth data are omitted. */
  readonly hasV3Keys?: boolean;
  readonly log: (message: string, fields: LogFields) => void;
  /** Receives the number of bytes read so far. The store is read twice: to export and to verify it. */
  readonly onProgress?: (doneBytes: number) => void;
}

const BUILDING_SUFFIX = ".hand-back.tmp";
/** Affects only replayed grants. Existing leases keep their stored TTL. */
const MIN_LEASE_TTL_SECONDS = 2;
const NO_QUOTA = -1;
/** The member's peer URL until it is assigned a new one. --force-new-cluster uses the same URL. */
const ALONE_PEER_URL = "http://localhost:2380";

/**
 * Writes the data directory for Go etcd. A failure leaves no output behind, except possibly a
 * partial directory with the suffix `.tmp`, which the next run removes.
 * @throws HandBackError, or a StorageError or CorruptionError that names the file.
 */
export async function handBack(options: HandBackOptions): Promise<void> {
  const { fileSystem, outputDirectory, log } = options;
  checkOutput(fileSystem, outputDirectory);
  const { outputWalDirectory } = options;
  if (outputWalDirectory !== null && !isVacantLogDirectory(fileSystem, outputWalDirectory)) {
    checkOutput(fileSystem, outputWalDirectory);
  }
  const source = await openSource(options);
  const target = resolve(outputDirectory);
  const building = `${target}${BUILDING_SUFFIX}`;
  const data = { from: building, to: target };
  const { directory: buildingLog, apart } = placeOfLog(
    resolve(options.outputWalDirectory ?? join(target, "member", "wal")),
    { fileSystem, data, suffix: BUILDING_SUFFIX },
  );
  try {
    fileSystem.removeTree(building);
    fileSystem.removeTree(buildingLog);
    const snapDirectory = join(building, "member", "snap");
    fileSystem.makeDirectory(snapDirectory);
    const copy = join(building, "copy");
    fileSystem.makeDirectory(copy);
    await source.copyStore(join(copy, LMDB_FILE));
    const state = await writeState(options, { source, copy, snapDirectory });
    fileSystem.removeTree(copy);
    writeLog(options, { source, state, directory: buildingLog });
    syncWayTo(fileSystem, buildingLog, building);
    syncTree(fileSystem, [building, join(building, "member"), snapDirectory]);
    publish(fileSystem, [...apart, data]);
    log("handed back the data directory", {
      path: outputDirectory,
      "target-version": state.release.text,
      "snapshot-index": state.marker.index,
      "log-entries": state.tail.length,
      revision: state.revision,
      hash: state.hash,
    });
  } finally {
    await source.release();
    fileSystem.removeTree(building);
    fileSystem.removeTree(buildingLog);
  }
}

async function openSource(options: HandBackOptions): Promise<Source> {
  try {
    return await lockSource(options);
  } catch (error) {
    const mayRun = options.mayRun === true && options.identity !== undefined;
    if (!(error instanceof RunningMemberError && mayRun)) throw error;
    return openRunningSource({ ...options, memberId: options.identity!.memberId });
  }
}

// State ------------------------------------------------------------------------------------------

/** Describes the exported store and the data that the WAL must add to it. */
interface WrittenState {
  readonly release: Release;
  /** Index 0 means that nothing was ever applied and the log holds the entire state. */
  readonly marker: SnapshotMarker;
  readonly confState: StoredConfState;
  readonly hardState: raftpb.HardState | null;
  /** Entries after the marker. */
  readonly tail: readonly raftpb.Entry[];
  readonly revision: number;
  readonly hash: number;
}

async function writeState(
  options: HandBackOptions,
  places: { source: Source; copy: string; snapDirectory: string },
): Promise<WrittenState> {
  const { fileSystem, timers, log } = options;
  const { source, copy, snapDirectory } = places;
  let failure: unknown = null;
  const backend = LmdbBackend.open({
    directory: copy,
    fileSystem,
    timers,
    onFailure: (error) => {
      failure ??= error;
    },
  });
  try {
    const store = Store.open({
      backend,
      crc32c: fastCrc32c,
      minLeaseTtlSeconds: MIN_LEASE_TTL_SECONDS,
      quotaBackendBytes: NO_QUOTA,
      maxLearners: Number.POSITIVE_INFINITY,
    });
    const release = options.release ?? Release.ofClusterVersion(store.members.clusterVersion);
    if (release === null) {
      throw new HandBackError(
        `cluster version ${store.members.clusterVersion} is not a supported target`,
      );
    }
    log("handing back a data directory", {
      path: options.dataDirectory,
      "target-version": release.text,
      "applied-index": store.appliedIndex,
    });
    const { entries, hardState } = source.readTail(store.appliedIndex);
    applyForeign({ store, entries, hardState, release, memberId: source.memberId, log });
    lowerVersions(backend, store.members, { release, log });
    if (options.identity !== undefined) standAlone(store, options.identity.memberId);
    const hash = finishSteps(store.hashKv(0));
    const marker = { index: store.appliedIndex, term: store.appliedTerm };
    const confState = store.confState ?? { voters: [], learners: [] };
    await flush(backend);
    if (!release.storesTerm) {
      // If the member is upgraded again, the newer release would mistake these stale values for
      // current values.
      backend.delete("meta", utf8ToBytes("term"));
      backend.delete("meta", utf8ToBytes("confState"));
      await flush(backend);
    }
    const opened = backend.openView();
    const exported = exportedView(options.hasV3Keys === false ? withoutV3Keys(opened) : opened);
    const view = options.onProgress ? counted(exported, options.onProgress) : exported;
    const path = join(snapDirectory, BBOLT_FILE);
    try {
      await exportBbolt({ view, fileSystem, path, timers });
      await checkExport(options, { view, path });
    } finally {
      opened.close();
    }
    if (marker.index > 0) {
      const { list, removedIds, clusterVersion } = store.members;
      const keyspace = release.servesV2 ? readKeyspaceImage(backend) : null;
      const keysCount = store.keyspace.usersNodesCount;
      if (keyspace === null && keysCount > 0) {
        log("skipped v2 keys, which the target release does not serve", { keysCount });
      }
      new SnapshotFiles({ fileSystem, directory: snapDirectory }).save({
        data: encodeSnapshotTree({ members: list, removedIds, clusterVersion }, keyspace),
        metadata: { confState: raftConfState(confState), ...marker },
      });
    }
    if (failure !== null) throw failure;
    return {
      release,
      marker,
      confState,
      hardState,
      tail: entries.filter((entry) => entry.Index > marker.index).map(withoutRemainingTtls),
      revision: store.revision,
      hash: hash.hash,
    };
  } finally {
    await backend.close();
  }
}

/** Replaces the membership with a single new member. */
function standAlone(store: Store, id: bigint): void {
  const { clusterVersion } = store.members;
  const peerUrls = [ALONE_PEER_URL];
  const member = { id, name: "", peerUrls, clientUrls: [], isLearner: false };
  store.members.replace({ members: [member], removedIds: [], clusterVersion });
  store.setConfState({ voters: [id], learners: [] });
}

/** Verifies the exported file by reading it back as a Go member will. */
async function checkExport(
  ports: { fileSystem: FileSystem; timers: Timers },
  written: { view: Pick<LmdbBackend, "scan">; path: string },
): Promise<void> {
  using file = ports.fileSystem.open(written.path, "read");
  const reader = new BboltReader(file);
  finishSteps(validateBbolt(reader));
  const checksums = await databaseChecksums(reader, ports.timers);
  const differing = await differingBuckets(written.view, checksums, ports.timers);
  if (differing.length === 0) return;
  throw new HandBackError(`${written.path} does not match the store: ${differing}`);
}

// Log --------------------------------------------------------------------------------------------

function writeLog(
  options: HandBackOptions,
  parts: { source: Source; state: WrittenState; directory: string },
): void {
  const { fileSystem } = options;
  const { source, state, directory } = parts;
  const { marker, hardState, tail } = state;
  const { identity } = options;
  const metadata =
    identity === undefined
      ? source.metadata
      : etcdserverpb.encodeMetadata({ NodeID: identity.memberId, ClusterID: identity.clusterId });
  const wal = Wal.create({ directory, fileSystem, metadata });
  try {
    const promised = {
      ...(hardState ?? raftpb.createHardState()),
      ...(identity === undefined ? {} : { vote: 0n }),
    };
    const commit = Math.max(promised.commit, marker.index);
    if (marker.index > 0) {
      // The order matters. At startup, a member ignores a snapshot record whose index is above the
      // commit index that it has read so far.
      const term = Math.max(promised.term, marker.term);
      wal.append({ entries: [], hardState: { ...promised, term, commit: marker.index } });
      wal.saveSnapshot({ ...marker, confState: raftConfState(state.confState) });
      wal.append({ entries: tail, hardState: { ...promised, term, commit } });
    } else wal.append({ entries: tail, hardState });
    wal.sync();
  } finally {
    wal.close();
  }
}

function raftConfState({ voters, learners }: StoredConfState): raftpb.ConfState {
  return { ...raftpb.createConfState(), voters: [...voters], learners: [...learners] };
}

// ------------------------------------------------------------------------------------------------

function checkOutput(fileSystem: FileSystem, path: string): void {
  const status = fileSystem.status(path);
  if (status === null) return;
  if (status.kind !== "directory" || fileSystem.list(path).length > 0) {
    throw new HandBackError(`output directory "${path}" not empty or could not be read`);
  }
}

function syncTree(fileSystem: FileSystem, directories: readonly string[]): void {
  for (const directory of directories.toReversed()) fileSystem.syncDirectory(directory);
}

function flush(backend: LmdbBackend): Promise<void> {
  return new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}
