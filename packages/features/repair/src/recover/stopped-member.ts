/** The data directory of a stopped member, locked so that the member cannot start. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { unreferencedTimers } from "@kvorum/base/system";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  type RecoveryIntent,
  RecoveryIntentFile,
  readSurvivor,
  type Survivor,
} from "@kvorum/member";
import { databasePath, openDatabaseFile, ownerOf, RunningMemberError } from "@kvorum/offline";
import {
  type DataDirectory,
  dataLayout,
  NodeFileSystem,
  openDataDirectory,
  readIdentity,
  StorageError,
  Wal,
} from "@kvorum/storage";
import { convertDirectory } from "./conversion.ts";

const fileSystem = new NodeFileSystem();
const ports = { fileSystem, timers: unreferencedTimers };

export class StoppedMember {
  readonly #directory: DataDirectory;
  readonly #database: string;

  static exists(path: string): boolean {
    return fileSystem.status(databasePath(fileSystem, path)) !== null;
  }

  /** @throws CommandError if the member is running or has no WAL. */
  constructor(path: string, separateWal: string) {
    const { walDirectory } = dataLayout(path, separateWal);
    if (!Wal.exists({ fileSystem, directory: walDirectory })) {
      throw new CommandError(
        ExitCode.Error,
        `there is no WAL in ${walDirectory}; if it has a separate directory, pass --wal-dir; if it is lost, run 'kvorum repair'`,
      );
    }
    this.#database = databasePath(fileSystem, path);
    this.#directory = unlessRunning(() => openDataDirectory({ fileSystem, path, walDirectory }));
  }

  /** Whether the store is in the format of Go etcd. */
  get needsImport(): boolean {
    return this.#directory.stores !== "lmdb";
  }

  /** The ID of the member that last ran on the directory, if it is recorded. */
  get storedId(): bigint | null {
    return readIdentity(fileSystem, this.#directory.path)?.memberId ?? null;
  }

  interruptedRecovery(): RecoveryIntent | null {
    return new RecoveryIntentFile(fileSystem, this.#directory.snapDirectory).read();
  }

  async read(): Promise<Survivor> {
    const database = openDatabaseFile(this.#database, ports);
    try {
      const wal = { fileSystem, directory: this.#directory.walDirectory };
      return unlessRunning(() => readSurvivor(wal, database.view));
    } finally {
      await database.close();
    }
  }

  recover(intent: RecoveryIntent): Promise<void> {
    return convertDirectory(this.#directory, intent);
  }

  /** Releases the lock, and gives the files that root has created to the member's user. */
  [Symbol.dispose](): void {
    const { path, snapDirectory, walDirectory } = this.#directory;
    const giveToOwner = ownerOf(this.#database);
    for (const directory of [join(path, "member"), snapDirectory, walDirectory]) {
      const files = readdirSync(directory, { withFileTypes: true }).filter((entry) =>
        entry.isFile(),
      );
      giveToOwner(...files.map(({ name }) => join(directory, name)));
    }
    this.#directory.release();
  }
}

function unlessRunning<Result>(open: () => Result): Result {
  try {
    return open();
  } catch (error) {
    if (!(error instanceof StorageError && error.code === "locked")) throw error;
    throw new RunningMemberError();
  }
}
