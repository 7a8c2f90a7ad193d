/** Opens the database file named on the command line. Failures use etcdutl's error messages. */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { CorruptionError } from "@kvorum/base";
import { type CommandCall, CommandError, ExitCode, writeLog } from "@kvorum/command-kit";
import { unreferencedTimers } from "@kvorum/http2";
import {
  type DatabaseFile,
  type FileLock,
  lockDatabase,
  openDatabaseFile,
  wrapExpectedError,
} from "@kvorum/offline";
import { BBOLT_FILE, type FileSystem, LMDB_FILE, NodeFileSystem } from "@kvorum/storage";
import { avoidPidConflict } from "../pid-conflict.ts";

/**
 * Returns the path of the database that the command's argument refers to. Runbooks for Go etcd pass
 * `member/snap/db`, which does not exist in a Kvorum data directory. For such an argument, returns
 * the path of the Kvorum store instead.
 */
export function databaseArgument({ args, terminal }: CommandCall): string {
  const path = args[0]!;
  const store = join(dirname(path), LMDB_FILE);
  if (basename(path) !== BBOLT_FILE || existsSync(path) || !existsSync(store)) return path;
  writeLog(terminal, {
    level: "info",
    caller: "commands/open-file.ts",
    message: `this member keeps its data in ${LMDB_FILE} instead of ${BBOLT_FILE}; using that file`,
    fields: { path: store },
  });
  return store;
}

/** @throws CommandError `stat <path>: no such file or directory` */
export function requireFile(path: string, fileSystem: FileSystem = new NodeFileSystem()): void {
  try {
    if (fileSystem.status(path) !== null) return;
  } catch (error) {
    throw wrapExpectedError(error);
  }
  throw new CommandError(ExitCode.Error, `stat ${path}: no such file or directory`);
}

export interface LockedFile {
  readonly database: DatabaseFile;
  close(): Promise<void>;
}

/**
 * Waits until no Go member is writing to the file, and then opens it for reading.
 * @param options.exitCode - used if the file is not a database or the lock times out.
 */
export async function openToRead(
  call: CommandCall,
  path: string,
  options: { readonly exitCode: number; readonly timeoutNs: bigint },
): Promise<LockedFile> {
  const { terminal } = call;
  const { exitCode, timeoutNs } = options;
  await avoidPidConflict(terminal, path);
  const lock = await lockDatabase({ path, kind: "shared", timeoutNs, terminal }).catch(
    (error: unknown) => {
      throw wrapExpectedError(error);
    },
  );
  if (lock === null) throw new CommandError(exitCode, `failed to open ${path}: timeout`);
  try {
    const database = openDatabaseFile(path, {
      fileSystem: new NodeFileSystem(),
      timers: unreferencedTimers,
    });
    return { database, close: () => closeBoth(database, lock) };
  } catch (error) {
    lock.release();
    if (!(error instanceof CorruptionError)) throw wrapExpectedError(error);
    throw new CommandError(exitCode, `invalid database: ${error.message}`, error);
  }
}

async function closeBoth(database: DatabaseFile, lock: FileLock): Promise<void> {
  try {
    await database.close();
  } finally {
    lock.release();
  }
}
