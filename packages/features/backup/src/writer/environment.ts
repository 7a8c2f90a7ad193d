/**
 * The dependencies of the archiver and its jobs. `main.ts` supplies the real ones, and the
 * simulation supplies deterministic ones.
 */

import type { Archive, Chunks, LoadState, Manifest } from "@kvorum/archive";
import type { Clock, Random, Timers } from "@kvorum/base";
import type { FileSystem } from "@kvorum/storage";
import type { BackupSettings, JobCalls, MemberCalls, MemberFacts, Spooled } from "./protocol.ts";
import type { Remote } from "./rpc.ts";

interface SharedEnvironment {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Validates the settings without accessing the archive. Rejects with a BackupError. */
  openArchive(settings: BackupSettings, member?: MemberFacts): Promise<Archive>;
}

export interface ArchiverEnvironment extends SharedEnvironment {
  readonly random: Random;
  /** The file system that holds the member's WAL and the work directory. */
  readonly fileSystem: FileSystem;
  /** Copies a snapshot of the member to the work directory. */
  spool(calls: Remote<MemberCalls>, workDirectory: string): Promise<Spooled>;
  runJob<Result>(
    priority: "normal" | "low",
    call: (job: Remote<JobCalls>) => Promise<Result>,
  ): Promise<Result>;
}

export interface JobEnvironment extends SharedEnvironment {
  /** See `ReplayContext`. */
  readonly prefetchCount?: number;
  readonly load: LoadState;
  openSpooled(paths: Spooled["paths"]): Promise<SpooledFiles>;
}

export interface SpooledFiles {
  readonly contents: Pick<Manifest, "state" | "keysCount" | "databaseBytes">;
  /** Yields a file as it is stored: compressed, and encrypted if there are recipients. */
  pack(part: "db" | "v2", recipients: readonly string[]): Chunks;
}
