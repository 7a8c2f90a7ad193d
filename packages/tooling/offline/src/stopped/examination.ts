/** Verifies all data of a stopped member, and compares its log with its store. Changes nothing. */

import { CorruptionError, finishSteps } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import { PeerReleaseFile, RecoveryIntentFile } from "@kvorum/member/files";
import { DecodeError, etcdserverpb, raftpb } from "@kvorum/proto";
import {
  findIntactCommit,
  LogSurvey,
  type MemberIdentity,
  type ReadableFile,
  ReadableRecords,
  RollbackMark,
  readIdentity,
  type SnapshotMarker,
} from "@kvorum/storage";
import { AuthField, authFieldOf, EntryParser, memberIdText } from "@kvorum/store";
import type { ExaminedStore, RunWork } from "./examined-store.ts";
import { examineGo, type GoFindings, type VersionAt, versionSetBy } from "./go-examination.ts";
import { type KnownMembers, knownMembers } from "./known-members.ts";
import { databaseConflict } from "./second-database.ts";
import type { StoppedFiles } from "./stopped-files.ts";
import { readStoreFacts, type StoreFacts } from "./store-facts.ts";

export interface Examination {
  readonly identity: MemberIdentity | null;
  readonly members: KnownMembers;
  readonly log: LogSurvey;
  readonly store: ExaminedStore | null;
  /** The highest index and term of which any file has evidence. */
  readonly highest: SnapshotMarker;
  /** The last entry that the member knew to be committed, or else had applied. */
  readonly committed: SnapshotMarker;
  /** The last readable entry that enables authentication or logs in. 0 if it was disabled afterwards. */
  readonly lastAuthIndex: number;
  readonly damage: readonly string[];
  /** Set if the leader has reported writes that the files lack, even if they are intact. */
  readonly suspicion: string | null;
  /** Damage to files that the member no longer needs. */
  readonly harmless: readonly string[];
  /** Set if a Go database next to Kvorum's store prevents a startup until one of them is moved. */
  readonly conflict: string | null;
  /** Set if Go etcd wrote the directory. */
  readonly go: GoFindings | null;
}

const CHECK_WAL_DIR = "if the WAL has a separate directory, check --wal-dir";

/** @throws CommandError if the WAL belongs to another member. */
export async function examine(
  files: StoppedFiles,
  runWork: RunWork = async (_action, work) => finishSteps(work),
): Promise<Examination> {
  const { fileSystem, isGo } = files;
  const { walDirectory: directory, snapDirectory } = files.layout;
  let lastAuthIndex = 0;
  let version: VersionAt | null = null;
  const log = await runWork(
    "verifying the WAL",
    LogSurvey.read({ fileSystem, directory }, (entry) => {
      if (isGo) version = versionSetBy(entry) ?? version;
      const field = decodedAuthField(entry);
      if (field === AuthField.ENABLE || field === AuthField.AUTHENTICATE)
        lastAuthIndex = entry.Index;
      else if (field === AuthField.DISABLE) lastAuthIndex = 0;
    }),
  );
  const go = isGo ? await examineGo(files, runWork, log, version) : null;
  const own = files.store && (await examineStore(runWork, files.store, log));
  const store = go?.database ?? own;
  const members = go?.members ?? knownMembers(files, store, log);
  const { needed, obsolete } = log.corruptions();
  const applied = store?.applied ?? { index: 0, term: 0 };
  const damage = [
    ...needed.map(({ message }) =>
      log.metadata === null ? `${message}; ${CHECK_WAL_DIR}` : message,
    ),
    ...(go?.damage ?? []),
    own === null && !isGo
      ? `there is no store in ${snapDirectory}`
      : (own?.corruption?.message ?? null),
    own?.corruption === null && needed.length === 0 ? mismatch(applied, log) : null,
    intentCorruption(files),
  ].filter((message) => message !== null);
  return {
    identity: identify(files, go === null ? store : withoutStaleMembers(go, log), log),
    members,
    log,
    store,
    highest: {
      index: Math.max(applied.index, store?.newest.applied.index ?? 0, log.highest.index),
      term: Math.max(applied.term, log.highest.term),
    },
    committed: committedOf(applied, log),
    lastAuthIndex,
    damage,
    suspicion: suspicionOf(files, log),
    harmless: obsolete.map(({ message }) => message),
    conflict: own && databaseConflict(files, own),
    go,
  };
}

/** A Go member's database may not list the member yet, after a restore or while it catches up. */
function withoutStaleMembers(
  { database: store, snapshot, hasV2Store }: GoFindings,
  log: LogSurvey,
): StoreFacts | null {
  // A restore by Go etcd 3.4 writes the new members only to a `.snap` file of term 1.
  if (hasV2Store && snapshot?.term === 1 && store?.applied.index === snapshot.index) {
    const members = [...store.membership.members, ...snapshot.tree.members];
    return { ...store, membership: { ...store.membership, members } };
  }
  const logged = log.confChanges.map(({ Data }) => raftpb.decodeConfChange(Data!).nodeId);
  const isSameCluster = store?.membership.members.some(({ id }) => logged.includes(id));
  return store && isSameCluster ? { ...store, isMembershipComplete: false } : store;
}

const parser = new EntryParser();

/** An entry that cannot be decoded matters only if it is applied, which reports it. */
function decodedAuthField(entry: raftpb.Entry): number {
  try {
    return authFieldOf(entry, parser);
  } catch (error) {
    if (error instanceof DecodeError) return 0;
    throw error;
  }
}

async function examineStore(
  runWork: RunWork,
  file: ReadableFile,
  log: LogSurvey,
): Promise<ExaminedStore> {
  const { corruption, intact } = await runWork("verifying the store", findIntactCommit(file));
  const factsOf = (commit: ReadableFile) => {
    const records = new ReadableRecords(commit);
    return { ...readStoreFacts(records), records };
  };
  const newest = factsOf(file);
  const read = (commit: ReadableFile | null): ExaminedStore => {
    return {
      ...(commit === null || commit === file ? newest : factsOf(commit)),
      corruption,
      intact: commit,
      newest,
      sizeBytes: file.sizeBytes(),
    };
  };
  const store = read(intact);
  if (corruption === null || intact === null) return store;
  // The previous commit is of use only if the log has the entries of the corrupt one.
  return log.reach(store.applied).index >= newest.applied.index ? store : read(null);
}

function committedOf(applied: SnapshotMarker, log: LogSurvey): SnapshotMarker {
  const index = log.committedIndex;
  return index > applied.index ? { index, term: log.termAt(index) ?? applied.term } : applied;
}

function suspicionOf({ fileSystem, layout }: StoppedFiles, log: LogSurvey): string | null {
  const index = new RollbackMark(fileSystem, layout.path).read() ?? 0;
  if (index <= log.highest.index) return null;
  return `the member had acknowledged index ${index} to the leader, but its log ends at ${log.highest.index}; the data is an older copy, or the disk has lost writes`;
}

function mismatch({ index }: SnapshotMarker, log: LogSurvey): string | null {
  if (index > log.highest.index) {
    return `the store holds index ${index}, but the WAL ends at ${log.highest.index}; ${CHECK_WAL_DIR}`;
  }
  const start = log.start?.index ?? 0;
  if (index >= start) return null;
  return `the store ends at index ${index}, before the last snapshot at ${start}; if the member was installing that snapshot, start it once`;
}

function intentCorruption({ fileSystem, layout: { snapDirectory } }: StoppedFiles): string | null {
  try {
    new RecoveryIntentFile(fileSystem, snapDirectory).read();
    return null;
  } catch (error) {
    if (error instanceof CorruptionError) return error.message;
    throw error;
  }
}

function identify(
  files: StoppedFiles,
  store: StoreFacts | null,
  log: LogSurvey,
): MemberIdentity | null {
  const { members = [], removedIds = [] } = store?.membership ?? {};
  const file = readIdentity(files.fileSystem, files.layout.path);
  // A recovery by an earlier release changes the ID without updating the file.
  const recorded = file !== null && removedIds.includes(file.memberId) ? null : file;
  if (log.metadata === null) return recorded;
  const { ClusterID: clusterId, NodeID: memberId } = etcdserverpb.decodeMetadata(log.metadata);
  const listed = [...members.map(({ id }) => id), ...removedIds];
  const isSame =
    recorded === null
      ? !isPeer(files, memberId) &&
        (!store?.isMembershipComplete || listed.length === 0 || listed.includes(memberId))
      : recorded.memberId === memberId && recorded.clusterId === clusterId;
  const { index = 0, term = 0 } = store?.applied ?? {};
  // A restore by Go etcd 3.4 writes entries of term 1, and leaves a later release's term in the store.
  const isSameTerm =
    term === 0 || [null, term, ...(files.isGo ? [1] : [])].includes(log.termAt(index));
  if (isSame && isSameTerm) return { clusterId, memberId };
  throw new CommandError(
    ExitCode.Error,
    `the WAL in ${files.layout.walDirectory}, of member ${memberIdText(memberId)}, does not belong to the store in ${files.layout.path}; check --wal-dir`,
  );
}

/** Earlier releases do not record a member's own ID outside the WAL, but they record its peers. */
function isPeer({ fileSystem, layout: { path } }: StoppedFiles, id: bigint): boolean {
  // An unreadable file is no evidence, and the next startup reports it.
  return new PeerReleaseFile(path, { fileSystem, logger: { warn() {} } }).read().has(id);
}
