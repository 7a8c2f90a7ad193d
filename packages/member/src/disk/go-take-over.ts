/**
 * The database of a Go member (releases 3.4 to 3.7) is taken over: its content goes into a store of
 * ours, and with it, in one step, the membership and raft's configuration as of its applied index.
 * Log entries behind that index are left to the store, which applies them when it opens.
 *
 * What cannot be carried over is refused, with the file and the reason, before anything is changed:
 * v2 user data, unknown buckets, databases of newer releases, a member that still runs.
 * docs/spec/disk-format.md 2, 4 and 8; docs/spec/apply.md 3 and 9.
 */

import { join, resolve } from "node:path";
import { CorruptionError, isNewerVersion } from "@kvorum/base";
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
  EMPTY_KEYSPACE,
  encodeConfState,
  type KeyspaceImage,
  Members,
  type MembershipState,
  readMembership,
  type StoredConfState,
  writeKeyspaceImage,
} from "@kvorum/store";
import { type DatabaseFacts, readDatabaseFacts } from "./database-facts.ts";
import { replayMembership, UnsupportedEntry } from "./membership-replay.ts";
import {
  type PreparationSettings,
  type PreparationTask,
  storedConfState,
  treeOf,
} from "./preparation-task.ts";

/** Null: an earlier start had done it, all but the last renames. */
export async function takeOverGoMember(
  task: PreparationTask,
): Promise<{ readonly appliedIndex: number } | null> {
  const { directory, snapshotFiles, world } = task;
  const { fileSystem, engine, timers, logger } = world;
  const { snapDirectory, walDirectory } = directory;
  const database = join(snapDirectory, BBOLT_FILE);
  if (!directory.hasWal) {
    throw refusal(
      database,
      `its log is not in ${walDirectory}; if it has a separate directory, pass --wal-dir`,
    );
  }
  // A Go member locks its log as we do: while it runs, this ends here.
  const log = LockedLog.open({
    fileSystem,
    directory: walDirectory,
    onRepair: ({ file, backup, offset }) =>
      logger.warn("repaired the torn tail of the log", {
        path: file,
        "broken-path": backup,
        offset,
      }),
  });
  try {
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
    const { pairsCount } = await takeOverDatabase({
      directory: snapDirectory,
      fileSystem,
      timers,
      engine,
      source: plan.source,
      amend: (backend) => amend(backend, plan, task),
    });
    snapshotFiles.removeDatabasesBelow(Number.POSITIVE_INFINITY);
    logger.info("took over the database of a Go member", {
      path: plan.source,
      "renamed-to": `${database}.imported`,
      records: pairsCount,
      "consistent-index": plan.applied.index,
    });
    return { appliedIndex: plan.applied.index };
  } finally {
    log.close();
  }
}

/**
 * A restore puts the log beside the database, where a start with --wal-dir does not look: with the old
 * log, the member would go on from before the restore. What was left there when a log moved to a disk
 * of its own ends before the database does, and is in nobody's way.
 */
function refuseSecondLog(
  { directory, world: { fileSystem } }: PreparationTask,
  database: { readonly path: string; readonly consistentIndex: number },
): void {
  const { path, walDirectory } = directory;
  const beside = join(path, "member", "wal");
  const isSecond = resolve(walDirectory) !== resolve(beside);
  if (!isSecond || !Wal.exists({ fileSystem, directory: beside })) return;
  if (committedIndexOf(fileSystem, beside) < database.consistentIndex) return;
  throw refusal(
    database.path,
    `there is a log in ${beside} and another in ${walDirectory}; only one belongs to it. After a ` +
      "restore that is the first: start without --wal-dir, or move it to the place of the second. " +
      "If the first is an old copy, move it away",
  );
}

/** -1 where nobody could have restored to it. The log in use is locked. */
function committedIndexOf(fileSystem: FileSystem, directory: string): number {
  try {
    const log = LockedLog.open({ fileSystem, directory, mayRepair: false });
    log.close();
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
  /** The v2 API's data; empty where releases from 3.6 have none. */
  readonly keyspace: KeyspaceImage;
  /** Null: the database's own records count, as for releases from 3.6. */
  readonly membership: MembershipState | null;
}

interface Plan {
  readonly source: string;
  readonly snapshotIndex: number;
  readonly applied: SnapshotMarker;
  /** Both null: as the database has them. */
  readonly membership: MembershipState | null;
  readonly confState: StoredConfState | null;
  readonly keyspace: KeyspaceImage;
}

function planTakeOver(task: PreparationTask, log: LockedLog): Plan {
  const { directory, snapshotFiles, settings } = task;
  const { fileSystem } = task.world;
  let source = join(directory.snapDirectory, BBOLT_FILE);
  let facts = readDatabaseFacts(fileSystem, source);
  refuseSecondLog(task, { path: source, consistentIndex: facts.consistentIndex });
  const start = chooseStart(task, log, facts);
  const { marker } = start;
  if (facts.consistentIndex < marker.index) {
    // A crash came between a snapshot's record and the exchange of the database.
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
  refuseNewer(source, facts, settings);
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
  const state = refusingEntries(directory.walDirectory, () =>
    replayMembership({
      start: { ...start, membership: start.membership ?? NOBODY },
      entries,
      // Where the database's own records count, the log is only looked through.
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

const NOBODY: MembershipState = { members: [], removedIds: [], clusterVersion: null };

/**
 * The newest snapshot that the log records and whose file can be read. From 3.6 on the file may be
 * missing, since the database says who the members are.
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
    membership: NOBODY,
    keyspace: EMPTY_KEYSPACE,
  };
}

/** Its index is settled with the first request of the v2 API. */
const UNKNOWN_KEYSPACE: KeyspaceImage = { ...EMPTY_KEYSPACE, isSettled: false };

/** Into the new store, before it counts. */
function amend(backend: Backend, plan: Plan, task: PreparationTask): void {
  const { maxLearners } = task.settings;
  if (plan.membership !== null) new Members({ backend, maxLearners }).replace(plan.membership);
  writeKeyspaceImage(backend, plan.keyspace);
  if (plan.applied.index === 0) return;
  const confState = plan.confState ?? confStateOf(readMembership(backend));
  backend.setApplied({ ...plan.applied, confState: encodeConfState(confState) });
}

function confStateOf({ members }: MembershipState): StoredConfState {
  return {
    voters: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    learners: members.filter(({ isLearner }) => isLearner).map(({ id }) => id),
  };
}

function refuseNewer(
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
      throw refusal(path, `its ${what} version ${version} is newer than ${newest}`);
    }
  }
}

function refusingEntries<T>(walDirectory: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof UnsupportedEntry) throw refusal(walDirectory, error.message);
    throw error;
  }
}

function refusal(path: string, reason: string): StorageError {
  return new StorageError("unusable", {
    action: "take over the data of a Go member:",
    path,
    cause: new Error(reason),
  });
}
