/** Finds the writes that a member's database lacks, because they are only in the WAL next to it. */

import { realpathSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { bytesToUtf8, EMPTY_BYTES, finishSteps } from "@kvorum/base";
import { DecodeError, type raftpb } from "@kvorum/proto";
import {
  dataLayout,
  type FileSystem,
  LogSurvey,
  metaKeys,
  readUint64,
  tryLockForReading,
  Wal,
} from "@kvorum/storage";
import { decodeV2Request } from "@kvorum/store";
import type { DatabaseFile } from "../database/database-file.ts";
import { effectOf, isWrite } from "./log-writes.ts";

/** The state of the member that a database file belongs to. */
export interface DatabaseOwner {
  readonly dataDirectory: string;
  readonly isRunning: boolean;
  /**
   * Counts the readable writes that the database lacks, committed or not. Returns null if the data
   * directory has no WAL.
   */
  countLaterWrites(): number | null;
}

const V2_WRITES: readonly string[] = ["PUT", "POST", "DELETE"];

/** Returns null unless the file is the database of a data directory. */
export function ownerOfDatabase(
  database: Pick<DatabaseFile, "path" | "kind" | "view">,
  fileSystem: FileSystem,
): DatabaseOwner | null {
  const layout = [database.path, realpathSync(database.path)]
    .map((path) => resolve(path))
    .flatMap((path) => {
      const found = dataLayout(dirname(dirname(dirname(path))));
      return path === found.lmdbFile || path === found.bboltFile ? [found] : [];
    })[0];
  if (layout === undefined) return null;
  const lock = tryLockForReading(fileSystem, layout);
  lock?.close();
  const wal = { fileSystem, directory: layout.walDirectory };
  return {
    dataDirectory: layout.path,
    isRunning: lock === null,
    countLaterWrites: () => (Wal.exists(wal) ? countLaterWrites(database, wal) : null),
  };
}

function countLaterWrites(
  { kind, view }: Pick<DatabaseFile, "kind" | "view">,
  wal: { readonly fileSystem: FileSystem; readonly directory: string },
): number {
  const stored = view.get("meta", metaKeys.term);
  const term = stored === undefined ? 0 : readUint64(stored, 0);
  const changesDatabase = (entry: raftpb.Entry): boolean => {
    const effect = effectOf(entry);
    // Go etcd 3.4 stores no term, and stores its index only with a new revision.
    if (kind === "bbolt" && stored === undefined) return isWrite(effect) && effect.alwaysWrites;
    if (effect !== "v2") return isWrite(effect) || effect === "access";
    if (kind === "bbolt") return false;
    const { command } = decodeV2Request(entry.Data!);
    return (
      command.kind === "keyspace" &&
      V2_WRITES.includes(bytesToUtf8(command.request.Method ?? EMPTY_BYTES))
    );
  };
  const indexes: number[] = [];
  const survey = LogSurvey.read(wal, (entry) => {
    // A new leader has replaced these entries.
    while ((indexes.at(-1) ?? 0) >= entry.Index) indexes.pop();
    if (entry.Index <= view.appliedIndex || entry.Term < term) return;
    try {
      if (changesDatabase(entry)) indexes.push(entry.Index);
    } catch (error) {
      // No member can apply such an entry, so it was never acknowledged.
      if (!(error instanceof DecodeError)) throw error;
    }
  });
  finishSteps(survey);
  return indexes.length;
}
