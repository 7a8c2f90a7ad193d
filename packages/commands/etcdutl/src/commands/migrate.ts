import { compareVersions, formatVersion, type MinorVersion, parseInt64 } from "@kvorum/base";
import {
  badArguments,
  type CommandCall,
  CommandError,
  ExitCode,
  type LogFields,
  parseOrFail,
  requireFlags,
  writeLog,
} from "@kvorum/command-kit";
import { unreferencedTimers } from "@kvorum/http2";
import {
  checkLog,
  databasePath,
  lowerVersions,
  type MemberDatabase,
  MigrationError,
  OLDEST_SCHEMA,
  openMemberDatabase,
  planMigration,
  Release,
  schemaVersion,
  schemaVersionText,
  setSchemaVersion,
  walDirectoryOf,
  wrapExpectedError,
} from "@kvorum/offline";
import type { raftpb } from "@kvorum/proto";
import { type FileSystem, LMDB_FILE, LockedLog, NodeFileSystem, Wal } from "@kvorum/storage";
import { Members } from "@kvorum/store";
import { requireFile } from "./open-file.ts";

/** `migrate --data-dir <dir> --target-version X.Y` */
export async function run(call: CommandCall): Promise<number> {
  const { flags, terminal } = call;
  requireFlags(call, ["data-dir", "target-version"]);
  const target = parseTarget(flags.string("target-version"));
  const dataDirectory = flags.string("data-dir");
  const fileSystem = new NodeFileSystem();
  const log: Log = (message, fields, level = "info") =>
    writeLog(terminal, { level, caller: "commands/migrate.ts", message, fields });
  try {
    const path = databasePath(fileSystem, dataDirectory);
    requireFile(path, fileSystem);
    const database = await openMemberDatabase(call, path, {
      fileSystem,
      timers: unreferencedTimers,
    });
    try {
      if (path.endsWith(LMDB_FILE)) {
        throw new MigrationError(
          `no version of Go etcd can read ${path}; convert it with 'etcdutl hand-back --target-version ${schemaVersionText(target)}'. Kvorum itself needs no migration`,
        );
      }
      const entries = (): readonly raftpb.Entry[] =>
        newestEntries(fileSystem, walDirectoryOf(call));
      await migrate(database, { target, entries, log, isForced: flags.bool("force") });
    } finally {
      await database.close();
    }
    return ExitCode.Success;
  } catch (error) {
    if (!(error instanceof MigrationError)) throw wrapExpectedError(error);
    throw new CommandError(ExitCode.Error, error.message, error);
  }
}

type Log = (message: string, fields: LogFields, level?: "info" | "warn") => void;

async function migrate(
  database: MemberDatabase,
  options: {
    readonly target: MinorVersion;
    readonly entries: () => readonly raftpb.Entry[];
    readonly log: Log;
    readonly isForced: boolean;
  },
): Promise<void> {
  const { target, log } = options;
  const { content } = database;
  try {
    const current = schemaVersion(content);
    const steps = planMigration(current, target);
    if (steps.length === 0) {
      log("storage version up-to-date", { "storage-version": schemaVersionText(current) });
      if (lowerClusterVersion(database, target, log)) await database.save();
      return;
    }
    if (compareVersions(target, current) < 0) checkLog(options.entries(), target.minor);
    for (const version of steps) setSchemaVersion(content, version);
    lowerClusterVersion(database, target, log);
    await database.save();
    for (const version of steps) {
      log("updated storage version", { "new-storage-version": formatVersion(version) });
    }
  } catch (error) {
    const isOverruled =
      options.isForced && error instanceof MigrationError && target.major === OLDEST_SCHEMA.major;
    if (!isOverruled) throw error;
    log("normal migrate failed, trying with force", { error: error.message });
    setSchemaVersion(content, target);
    lowerClusterVersion(database, target, log);
    await database.save();
    if (compareVersions(target, OLDEST_SCHEMA) === 0)
      log("forcefully cleared storage version", {}, "warn");
    else {
      const version = { "storage-version": schemaVersionText(target) };
      log("forcefully set storage version", version, "warn");
    }
  }
}

/** Go etcd also checks the cluster version. Returns whether the content was changed. */
function lowerClusterVersion(database: MemberDatabase, target: MinorVersion, log: Log): boolean {
  const release = Release.parse(schemaVersionText(target));
  const members = new Members({ backend: database.content });
  if (release === null || !release.isBelow(members.clusterVersion ?? release.version)) return false;
  lowerVersions(database.content, members, { release, log });
  return true;
}

/** @throws CommandError with etcd's error message. */
function parseTarget(text: string): MinorVersion {
  const parts = text.split(".");
  if (parts.length !== 2) {
    throw badArguments(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  }
  const [major, minor] = parts.map((part) => {
    return parseOrFail(
      () => Number(parseInt64(part, 10)),
      (reason) => badArguments(`failed to parse target version: ${reason}`),
    );
  });
  const target = { major: major!, minor: minor! };
  if (compareVersions(target, OLDEST_SCHEMA) < 0) {
    const minimal = schemaVersionText(OLDEST_SCHEMA);
    throw badArguments(`target version "${text}" not supported. Minimal "${minimal}"`);
  }
  return target;
}

/** Returns the WAL entries that a member would read at startup. */
function newestEntries(fileSystem: FileSystem, directory: string): readonly raftpb.Entry[] {
  if (!Wal.exists({ fileSystem, directory })) {
    throw new MigrationError(
      `failed to open wal: there is no log in ${directory} (if it has a separate directory, pass --wal-dir)`,
    );
  }
  using log = LockedLog.open({ fileSystem, directory, mayRepair: false });
  const newest = log.records.snapshots.at(-1);
  return log.readFrom({ index: newest?.index ?? 0, term: newest?.term ?? 0 }).entries;
}
