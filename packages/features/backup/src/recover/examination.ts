/** Verifies all data of a stopped member, and compares its log with its store. Changes nothing. */

import { CorruptionError } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { PeerReleaseFile, RecoveryIntentFile } from "@kvorum/member";
import { DecodeError, etcdserverpb, type raftpb } from "@kvorum/proto";
import {
  findIntactCommit,
  LogSurvey,
  type MemberIdentity,
  type ReadableFile,
  ReadableRecords,
  readIdentity,
  type SnapshotMarker,
} from "@kvorum/storage";
import { AuthField, EntryParser, memberIdText } from "@kvorum/store";
import { authFieldOf } from "../format/redaction.ts";
import { type KnownMembers, knownMembers } from "./known-members.ts";
import { runWork } from "./long-work.ts";
import type { StoppedFiles } from "./stopped-files.ts";
import { readStoreFacts, type StoreFacts } from "./store-facts.ts";

export interface ExaminedStore extends StoreFacts {
  /** The file as of its newest intact commit, or null if there is none. */
  readonly intact: ReadableFile | null;
  readonly records: ReadableRecords;
  readonly sizeBytes: number;
  readonly corruption: CorruptionError | null;
}

export interface Examination {
  readonly identity: MemberIdentity | null;
  readonly members: KnownMembers;
  readonly log: LogSurvey;
  readonly store: ExaminedStore | null;
  /** The highest index and term of which any file has evidence. */
  readonly highest: SnapshotMarker;
  /** The last readable entry that enables authentication or logs in. 0 if it was disabled afterwards. */
  readonly lastAuthIndex: number;
  readonly damage: readonly string[];
  /** Damage to files that the member no longer needs. */
  readonly harmless: readonly string[];
}

const CHECK_WAL_DIR = "if the WAL has a separate directory, check --wal-dir";

/** @throws CommandError if the WAL belongs to another member. */
export async function examine(session: Session, files: StoppedFiles): Promise<Examination> {
  const { fileSystem, walDirectory: directory } = files;
  let lastAuthIndex = 0;
  const log = await runWork(
    session,
    "verifying the WAL",
    LogSurvey.read({ fileSystem, directory }, (entry) => {
      const field = decodedAuthField(entry);
      if (field === AuthField.ENABLE || field === AuthField.AUTHENTICATE)
        lastAuthIndex = entry.Index;
      else if (field === AuthField.DISABLE) lastAuthIndex = 0;
    }),
  );
  const store = files.store && (await examineStore(session, files.store, log));
  const members = knownMembers(files, store, log);
  const { needed, obsolete } = log.corruptions();
  const applied = store?.applied ?? { index: 0, term: 0 };
  const damage = [
    ...needed.map(({ message }) =>
      log.metadata === null ? `${message}; ${CHECK_WAL_DIR}` : message,
    ),
    store === null
      ? `there is no store in ${files.snapDirectory}`
      : (store.corruption?.message ?? null),
    store?.corruption === null && needed.length === 0 ? mismatch(applied, log) : null,
    intentCorruption(files),
  ].filter((message) => message !== null);
  return {
    identity: identify(files, store, log),
    members,
    log,
    store,
    highest: {
      index: Math.max(applied.index, log.highest.index),
      term: Math.max(applied.term, log.highest.term),
    },
    lastAuthIndex,
    damage,
    harmless: obsolete.map(({ message }) => message),
  };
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
  session: Session,
  file: ReadableFile,
  log: LogSurvey,
): Promise<ExaminedStore> {
  const { corruption, intact } = await runWork(
    session,
    "verifying the store",
    findIntactCommit(file),
  );
  const read = (commit: ReadableFile | null): ExaminedStore => {
    const records = new ReadableRecords(commit ?? file);
    return {
      ...readStoreFacts(records),
      corruption,
      intact: commit,
      records,
      sizeBytes: file.sizeBytes(),
    };
  };
  const store = read(intact);
  if (corruption === null || intact === null) return store;
  // The previous commit is of use only if the log has the entries of the corrupt one.
  const newest = read(null);
  return log.reach(store.applied).index >= newest.applied.index ? store : newest;
}

function mismatch({ index }: SnapshotMarker, log: LogSurvey): string | null {
  if (index > log.highest.index) {
    return `the store holds index ${index}, but the WAL ends at ${log.highest.index}; ${CHECK_WAL_DIR}`;
  }
  const start = log.start?.index ?? 0;
  if (index >= start) return null;
  return `the store ends at index ${index}, before the last snapshot at ${start}; if the member was installing that snapshot, start it once`;
}

function intentCorruption({ fileSystem, snapDirectory }: StoppedFiles): string | null {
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
  const file = readIdentity(files.fileSystem, files.path);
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
  if (isSame && (term === 0 || (log.termAt(index) ?? term) === term))
    return { clusterId, memberId };
  throw new CommandError(
    ExitCode.Error,
    `the WAL in ${files.walDirectory}, of member ${memberIdText(memberId)}, does not belong to the store in ${files.path}; check --wal-dir`,
  );
}

/** Earlier releases do not record a member's own ID outside the WAL, but they record its peers. */
function isPeer({ fileSystem, path }: StoppedFiles, id: bigint): boolean {
  // An unreadable file is no evidence, and the next startup reports it.
  return new PeerReleaseFile(path, { fileSystem, logger: { warn() {} } }).read().has(id);
}
