/**
 * Imports the database of a Go member (releases 3.4 to 3.7) into a Kvorum store. The membership and
 * raft configuration as of the database's applied index are imported in the same atomic step. The
 * store applies later log entries when it opens.
 *
 * The import is rejected before anything is changed if it finds unknown buckets, a database of a
 * newer release, a member that is still running, or data that would not fit the quota. The error
 * names the file and the reason. See docs/spec/disk-format.md 2, 4 and 8; docs/spec/apply.md 3 and 9.
 */

import { join, resolve } from "node:path";
import { CorruptionError, importFitsQuota, isNewerVersion, neededQuotaBytes } from "@kvorum/base";
import {
  type Backend,
  BBOLT_FILE,
  type FileSystem,
  finishTakeOver,
  LockedLog,
  type SnapshotMarker,
  StorageError,
  takeOverDatabase,
  Wal,
} from "@kvorum/storage";
import {
  Alarms,
  EMPTY_KEYSPACE,
  encodeConfState,
  type KeyspaceImage,
  Members,
  type MembershipState,
  readMembership,
  type StoredConfState,
  type StoredIndex,
  writeKeyspaceImage,
} from "@kvorum/store";
import { DEFAULT_QUOTA_BYTES } from "../common/member-options.ts";
import { type DatabaseFacts, readDatabaseFacts } from "./database-facts.ts";
import { loadIndex } from "./long-steps.ts";
import { replayMembership, UnsupportedEntry } from "./membership-replay.ts";
import { PeerReleaseFile } from "./peer-release-file.ts";
import {
  type ImportedIndex,
  type PreparationSettings,
  type PreparationTask,
  storedConfState,
  treeOf,
} from "./preparation-task.ts";

/**
 * Imports the database. Returns null if an earlier startup had already completed the import except
 * for the final renames.
 */
export async function takeOverGoMember(task: PreparationTask): Promise<ImportedIndex | null> {
  const { directory, snapshotFiles, environment } = task;
  const { fileSystem, engine, timers, logger } = environment;
  const { snapDirectory, walDirectory } = directory;
  const database = join(snapDirectory, BBOLT_FILE);
  if (!directory.hasWal) {
    throw rejection(
      database,
      `no WAL found in ${walDirectory}; if it has a separate directory, pass --wal-dir`,
    );
  }
  // Go etcd takes the same lock on the log, so this call fails if the Go member is still running.
  using log = LockedLog.open({
    fileSystem,
    directory: walDirectory,
    onRepair: ({ file, backup, offset }) =>
      logger.warn("repaired the torn tail of the log", {
        path: file,
        "broken-path": backup,
        offset,
      }),
  });
  const received = snapshotFiles
    .databases()
    .filter(({ name }) => name.endsWith(".snap.db"))
    .map(({ name }) => join(snapDirectory, name));
  if (directory.stores === "both") {
    await finishTakeOver({
      directory: snapDirectory,
      fileSystem,
      engine,
      otherSources: received,
    });
    snapshotFiles.removeDatabasesBelow(Number.POSITIVE_INFINITY);
    return null;
  }
  const plan = planTakeOver(task, log);
  logger.info("taking over the database of a Go member", {
    path: plan.source,
    "snapshot-index": plan.snapshotIndex,
    "consistent-index": plan.applied.index,
  });
  let keyIndex!: StoredIndex;
  const { pairsCount } = await takeOverDatabase({
    directory: snapDirectory,
    fileSystem,
    timers,
    engine,
    source: plan.source,
    readRevisions: async (view) => {
      keyIndex = await loadIndex(view, plan.source, environment);
    },
    amend: async (backend) => {
      amend(backend, plan, task);
      await checkQuota(backend, plan.source, task);
      recordPeersAsGo(backend, task);
    },
  });
  snapshotFiles.removeDatabasesBelow(Number.POSITIVE_INFINITY);
  logger.info("took over the database of a Go member", {
    path: plan.source,
    "renamed-to": `${database}.imported`,
    records: pairsCount,
    "consistent-index": plan.applied.index,
  });
  return { appliedIndex: plan.applied.index, keyIndex };
}

/**
 * Rejects a data directory that has an ambiguous second log. A restore writes its log next to the
 * database, but a startup with --wal-dir ignores that log. The member would then resume from the
 * old log, which predates the restore.
 *
 * A log that is left over from moving the WAL to a dedicated disk is harmless. It ends before the
 * database's index.
 */
function rejectSecondLog(
  { directory, environment: { fileSystem } }: PreparationTask,
  database: { readonly path: string; readonly consistentIndex: number },
): void {
  const { path, walDirectory } = directory;
  const beside = join(path, "member", "wal");
  const isSecond = resolve(walDirectory) !== resolve(beside);
  if (!isSecond || !Wal.exists({ fileSystem, directory: beside })) return;
  if (committedIndexOf(fileSystem, beside) < database.consistentIndex) return;
  throw rejection(
    database.path,
    `found a WAL in both ${beside} and ${walDirectory}. After a restore, ` +
      "the first is current: start without --wal-dir, or replace the second with it. " +
      "If the first is an old copy, move it away",
  );
}

/**
 * Returns the log's commit index. Returns -1 if the log is corrupt or is locked because it is in
 * use, since such a log cannot come from a restore.
 */
function committedIndexOf(fileSystem: FileSystem, directory: string): number {
  try {
    using log = LockedLog.open({ fileSystem, directory, mayRepair: false });
    return log.records.hardState?.commit ?? 0;
  } catch (error) {
    const isSameLog = error instanceof StorageError && error.code === "locked";
    if (isSameLog || error instanceof CorruptionError) return -1;
    throw error;
  }
}

interface StartState {
  readonly marker: SnapshotMarker;
  readonly confState: StoredConfState;
  /** The v2 store; empty for 3.6 and later, which have none. */
  readonly keyspace: KeyspaceImage;
  /** Null if the database's records are authoritative, as in 3.6 and later. */
  readonly membership: MembershipState | null;
}

interface Plan {
  readonly source: string;
  readonly snapshotIndex: number;
  readonly applied: SnapshotMarker;
  /** `membership` and `confState` are both null if the values in the database are used. */
  readonly membership: MembershipState | null;
  readonly confState: StoredConfState | null;
  readonly keyspace: KeyspaceImage;
}

function planTakeOver(task: PreparationTask, log: LockedLog): Plan {
  const { directory, snapshotFiles, settings } = task;
  const { fileSystem } = task.environment;
  let source = join(directory.snapDirectory, BBOLT_FILE);
  let facts = readDatabaseFacts(fileSystem, source);
  rejectSecondLog(task, { path: source, consistentIndex: facts.consistentIndex });
  const start = chooseStart(task, log, facts);
  const { marker } = start;
  if (facts.consistentIndex < marker.index) {
    // The member crashed after recording a snapshot but before swapping in its database.
    const received = snapshotFiles.databasePath(marker.index);
    if (fileSystem.status(received) === null) {
      throw new CorruptionError(
        `the database ends at index ${facts.consistentIndex}, before the snapshot at ${marker.index}`,
        { file: source, offset: -1 },
      );
    }
    source = received;
    facts = { ...readDatabaseFacts(fileSystem, source), consistentIndex: marker.index };
  }
  rejectNewer(source, facts, settings);
  const { entries } = log.readFrom(marker);
  const index = facts.consistentIndex;
  const last = entries[entries.length - 1]?.Index ?? marker.index;
  if (index > last) {
    throw new CorruptionError(
      `the database holds index ${index}, but the log in ${directory.walDirectory} ends at ${last}`,
      { file: source, offset: -1 },
    );
  }
  const term = index === marker.index ? marker.term : entries[index - marker.index - 1]!.Term;
  const state = rejectingEntries(directory.walDirectory, () =>
    replayMembership({
      start: { ...start, membership: start.membership ?? NO_MEMBERS },
      entries,
      // If the database's records are authoritative, only validate the log.
      index: start.membership === null ? 0 : index,
      maxLearners: settings.maxLearners,
    }),
  );
  return {
    source,
    snapshotIndex: marker.index,
    applied: { index, term },
    membership: start.membership === null ? null : state.membership,
    confState: start.membership === null ? null : state.confState,
    keyspace: state.keyspace,
  };
}

const NO_MEMBERS: MembershipState = { members: [], removedIds: [], clusterVersion: null };

/**
 * Chooses the newest snapshot that is recorded in the log and has a readable file. In 3.6 and later
 * the file may be missing, because the database holds the membership.
 */
function chooseStart(task: PreparationTask, log: LockedLog, facts: DatabaseFacts): StartState {
  const { snapshotFiles } = task;
  const { snapshots } = log.records;
  for (let i = snapshots.length - 1; i >= 0; i--) {
    const { index, term, confState: recorded } = snapshots[i]!;
    if (index === 0) continue;
    const marker = { index, term };
    const file = snapshotFiles.load(marker);
    const confState = recorded ?? file?.metadata?.confState ?? null;
    if (confState === null) continue;
    const tree = file === null ? null : treeOf(task, file, marker);
    if (tree !== null || facts.hasMembers) {
      return {
        marker,
        confState: storedConfState(confState),
        membership: tree,
        keyspace: tree?.keyspace ?? UNKNOWN_KEYSPACE,
      };
    }
  }
  return {
    marker: { index: 0, term: 0 },
    confState: { voters: [], learners: [] },
    membership: NO_MEMBERS,
    keyspace: EMPTY_KEYSPACE,
  };
}

/** A v2 store whose index is determined by the first v2 request. */
const UNKNOWN_KEYSPACE: KeyspaceImage = { ...EMPTY_KEYSPACE, isSettled: false };

/** Writes the membership, v2 store and applied index to the new store before it is activated. */
function amend(backend: Backend, plan: Plan, task: PreparationTask): void {
  const { maxLearners } = task.settings;
  if (plan.membership !== null) new Members({ backend, maxLearners }).replace(plan.membership);
  writeKeyspaceImage(backend, plan.keyspace);
  if (plan.applied.index === 0) return;
  const confState = plan.confState ?? confStateOf(readMembership(backend));
  backend.setApplied({ ...plan.applied, confState: encodeConfState(confState) });
}

/**
 * The same data can take more space than in bbolt, and the next write would then raise NOSPACE. A Go
 * member's import is rejected in that case, because Go etcd can keep running. A restored snapshot
 * always starts.
 */
async function checkQuota(
  backend: Backend,
  source: string,
  { settings, environment }: PreparationTask,
): Promise<void> {
  const quotaBytes = settings.quotaBackendBytes || DEFAULT_QUOTA_BYTES;
  if (quotaBytes < 0) return;
  await new Promise<void>((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
  const sourceBytes = environment.fileSystem.status(source)!.sizeBytes;
  const importedBytes = backend.sizeBytes;
  if (importFitsQuota({ sourceBytes, importedBytes, quotaBytes })) return;
  const startedCount = settings.forceNewCluster ? 0 : startedMembers(backend).length;
  const endangersCluster = startedCount > 1 || (startedCount === 1 && importedBytes >= quotaBytes);
  // If the alarm is already active, the member must start so that the operator can free space.
  if (!endangersCluster || new Alarms({ backend }).hasNoSpace) {
    environment.logger.warn("the imported store is near or above the quota", {
      "size-bytes": importedBytes,
      "quota-backend-bytes": quotaBytes,
      "needed-quota-backend-bytes": neededQuotaBytes(importedBytes),
    });
    return;
  }
  throw rejection(
    source,
    `the imported store would take ${importedBytes} bytes, too much for the quota of ${quotaBytes}; ` +
      `start with --quota-backend-bytes=${neededQuotaBytes(importedBytes)} or more. The data is unchanged`,
  );
}

/** The members of a restored snapshot have never run, so they have no client URLs. */
function startedMembers(backend: Backend): MembershipState["members"] {
  return readMembership(backend).members.filter(({ clientUrls }) => clientUrls.length > 0);
}

/** The peers of a Go member are presumed to run Go etcd until they connect. */
function recordPeersAsGo(backend: Backend, { directory, environment }: PreparationTask): void {
  const server = readMembership(backend).clusterVersion;
  const started = startedMembers(backend);
  if (server === null || started.length <= 1) return;
  new PeerReleaseFile(directory.path, environment).write(
    new Map(started.map(({ id }) => [id, { server }])),
  );
}

function confStateOf({ members }: MembershipState): StoredConfState {
  return {
    voters: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    learners: members.filter(({ isLearner }) => isLearner).map(({ id }) => id),
  };
}

function rejectNewer(
  path: string,
  facts: DatabaseFacts,
  { serverVersion }: PreparationSettings,
): void {
  const newest = serverVersion.replace(/\.\d+$/, ".0");
  for (const [what, version] of [
    ["storage", facts.storageVersion],
    ["cluster", facts.clusterVersion],
  ] as const) {
    if (isNewerVersion(version, newest)) {
      throw rejection(path, `its ${what} version ${version} is newer than ${newest}`);
    }
  }
}

function rejectingEntries<T>(walDirectory: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof UnsupportedEntry) throw rejection(walDirectory, error.message);
    throw error;
  }
}

function rejection(path: string, reason: string): StorageError {
  return new StorageError("unusable", {
    action: "take over the data of a Go member:",
    path,
    cause: new Error(reason),
  });
}
