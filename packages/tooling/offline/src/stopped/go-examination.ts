/** The part of the examination that is specific to the files of Go etcd 3.4 to 3.7. */

import { join } from "node:path";
import { CorruptionError, parseVersion } from "@kvorum/base";
import { DecodeError, membershippb, raftpb } from "@kvorum/proto";
import {
  type LogSurvey,
  readSnapshotFile,
  SnapshotFiles,
  type SnapshotMarker,
} from "@kvorum/storage";
import {
  decodeSnapshotTree,
  decodeV2Request,
  EntryParser,
  RequestField,
  type SnapshotTree,
} from "@kvorum/store";
import type { RunWork } from "./examined-store.ts";
import { type GoDatabase, verifyGoDatabase } from "./go-database.ts";
import { type KnownMembers, knownMembers } from "./known-members.ts";
import type { StoppedFiles } from "./stopped-files.ts";

export type GoFault =
  | NonNullable<GoDatabase["fault"]>
  | "no database"
  | "old database"
  | "snapshot file"
  | "log"
  | "short log";

export interface GoFindings {
  /** Null if `db` is missing or wholly unreadable. */
  readonly database: GoDatabase | null;
  /** The intact `.snap.db` files that are newer than an intact `db`, newest first. */
  readonly received: readonly (GoDatabase & { readonly path: string })[];
  /** The newest `.snap` file that holds members. Up to 3.5, it also holds the v2 keys. */
  readonly snapshot: (SnapshotMarker & { readonly tree: SnapshotTree }) | null;
  /** The last cluster version that any file records. Null unless it is 3.4 or later. */
  readonly clusterVersion: string | null;
  /** Whether the members and v2 keys are in the `.snap` files. True if the version is unknown. */
  readonly hasV2Store: boolean;
  readonly members: KnownMembers;
  readonly faults: readonly GoFault[];
  /** The damage outside the WAL. */
  readonly damage: readonly string[];
}

/** A cluster version, and the index at which it applied. */
export interface VersionAt {
  readonly index: number;
  readonly version: string | null;
}

const parser = new EntryParser();

/** Returns the cluster version that an entry sets, or null. */
export function versionSetBy({ Type, Index: index, Data }: raftpb.Entry): VersionAt | null {
  if (Type !== raftpb.EntryType.EntryNormal || !Data?.length) return null;
  try {
    parser.parse(Data);
    if (parser.isV2) {
      const { command } = decodeV2Request(Data);
      return command.kind === "version" ? { index, version: command.version } : null;
    }
    if (parser.field !== RequestField.CLUSTER_VERSION_SET) return null;
    return { index, version: membershippb.decodeClusterVersionSetRequest(parser.body).ver };
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

export async function examineGo(
  files: StoppedFiles,
  runWork: RunWork,
  log: LogSurvey,
  logged: VersionAt | null,
): Promise<GoFindings> {
  const { fileSystem, layout } = files;
  const verify = (path: string, against?: LogSurvey) =>
    runWork("verifying the database", verifyGoDatabase(files.open(path), against));
  const faults: GoFault[] = log.corruptions().needed.length > 0 ? ["log"] : [];
  const damage: string[] = [];
  const report = (fault: GoFault, message: string): void => {
    faults.push(fault);
    damage.push(message);
  };

  const sizeBytes = fileSystem.status(layout.bboltFile)?.sizeBytes;
  const verified = sizeBytes ? await verify(layout.bboltFile, log) : null;
  const database = verified instanceof CorruptionError ? null : verified;
  if (verified === null)
    report("no database", `${layout.bboltFile} is ${sizeBytes === 0 ? "empty" : "missing"}`);
  else if (verified instanceof CorruptionError) report("meta pages", verified.message);
  else if (verified.fault !== null) report(verified.fault, verified.corruption!.message);

  const index = database?.intact ? database.applied.index : 0;
  const directory = new SnapshotFiles({ fileSystem, directory: layout.snapDirectory });
  const hasDirectory = fileSystem.status(layout.snapDirectory) !== null;
  const received: GoFindings["received"][number][] = [];
  for (const { name, index: at } of hasDirectory ? directory.databases() : []) {
    if (at <= index) continue;
    const path = join(layout.snapDirectory, name);
    const file = await verify(path);
    if (file instanceof CorruptionError || file.intact === null || file.fault === "pages") continue;
    // Go etcd 3.4 does not store the index of an entry that changes no key.
    const applied = file.applied.index < at ? { ...file.applied, index: at } : file.applied;
    received.push({ ...file, applied, path });
  }

  const start = log.start ?? { index: 0, term: 0 };
  // A startup completes the installation of the leader's database.
  const isInstalling = received.some(({ path }) => path === directory.databasePath(start.index));
  if (database?.intact && !database.isFallback && index < start.index && !isInstalling) {
    report(
      index === 0 ? "no database" : "old database",
      `${layout.bboltFile} ends at index ${index}, before the last snapshot at ${start.index}`,
    );
  } else if (index > log.highest.index && !faults.includes("log")) {
    report(
      "short log",
      `${layout.bboltFile} holds index ${index}, but the WAL ends at ${log.highest.index}; if the WAL has a separate directory, check --wal-dir`,
    );
  }

  const snapshot = hasDirectory ? newestTree(files, directory) : null;
  const clusterVersion = lastVersion([
    logged,
    snapshot && { index: snapshot.index, version: snapshot.tree.clusterVersion },
    ...[database, ...received].map(
      (one) => one && { index: one.applied.index, version: one.membership.clusterVersion },
    ),
  ]);
  const minor = parseVersion(clusterVersion ?? "")?.minor ?? 0;
  // The last readable record of a damaged WAL can name a file that was purged since.
  const isSuperseded = (snapshot?.index ?? 0) > start.index && faults.includes("log");
  // Go etcd 3.7 starts from the WAL's snapshot record alone.
  if (start.index > 0 && minor < 7 && !isSuperseded) {
    const path = directory.path(start);
    const file = fileSystem.status(path) === null ? "missing" : readSnapshotFile(fileSystem, path);
    if (typeof file === "string")
      report("snapshot file", file === "missing" ? `${path} is missing` : `${file} in ${path}`);
  }
  const hasV2Store = minor < 6;
  const members = membersOf(files, received[0] ?? database, log, hasV2Store);
  return { database, received, snapshot, clusterVersion, hasV2Store, members, faults, damage };
}

function newestTree({ fileSystem }: StoppedFiles, directory: SnapshotFiles) {
  for (const { index, term } of directory.list()) {
    const file = readSnapshotFile(fileSystem, directory.path({ index, term }));
    if (typeof file === "string" || !file.data?.length) continue;
    const tree = decodeSnapshotTree(file.data);
    if (tree.members.length > 0) return { index, term, tree };
  }
  return null;
}

/** A new cluster has version 3.0 until its members have reported their releases. */
function lastVersion(records: readonly (VersionAt | null)[]): string | null {
  const known = records.filter((at) => (parseVersion(at?.version ?? "")?.minor ?? 0) >= 4);
  return known.toSorted((a, b) => b!.index - a!.index)[0]?.version ?? null;
}

/** Up to 3.5, the database can still list the members of the cluster from which it was restored. */
function membersOf(
  files: StoppedFiles,
  database: GoDatabase | null,
  log: LogSurvey,
  hasV2Store: boolean,
): KnownMembers {
  const all = knownMembers(files, database, log);
  const logged = hasV2Store ? knownMembers(files, null, log) : null;
  if (!logged?.isComplete) return all;
  const list = logged.list.map((member) => all.list.find(({ id }) => id === member.id) ?? member);
  return { list, isComplete: true };
}
