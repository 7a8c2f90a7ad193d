/**
 * Copies a member's data, including v2 keys, to seed a new cluster with --force-new-cluster. The
 * copy has new member and cluster IDs, so it can never communicate with the original cluster. It is
 * written in Go etcd's format, which both Go etcd and Kvorum can read.
 */

import { randomBytes } from "node:crypto";
import type { Terminal } from "@kvorum/command-kit";
import { referencedTimers } from "@kvorum/http2";
import { handBack, Release, wrapExpectedError } from "@kvorum/offline";
import { dataLayout, NodeFileSystem } from "@kvorum/storage";
import { avoidPidConflict } from "./pid-conflict.ts";

/**
 * The release whose format the backup uses. Every supported release that has the v2 API accepts
 * this format.
 */
const RELEASE = "3.4.0";

export interface BackupOptions {
  readonly terminal: Terminal;
  readonly dataDirectory: string;
  /** If null, the WAL is inside the data directory. */
  readonly walDirectory: string | null;
  readonly backupDirectory: string;
  /** If null, the WAL is written inside the backup directory. */
  readonly backupWalDirectory: string | null;
  /** If false, only v2 keys are backed up. */
  readonly hasV3Keys: boolean;
  readonly onWarning: (message: string) => void;
}

/** @throws CommandError with the reason. No backup is left behind in that case. */
export async function backUp(options: BackupOptions): Promise<void> {
  const newId = (): bigint => randomBytes(8).readBigUInt64BE() | 1n;
  await avoidPidConflict(options.terminal, dataLayout(options.dataDirectory, null).lmdbFile);
  try {
    await handBack({
      fileSystem: new NodeFileSystem(),
      timers: referencedTimers,
      dataDirectory: options.dataDirectory,
      walDirectory: options.walDirectory,
      outputDirectory: options.backupDirectory,
      outputWalDirectory: options.backupWalDirectory,
      release: Release.ofClusterVersion(RELEASE),
      hasV3Keys: options.hasV3Keys,
      mayRun: true,
      onWarning: options.onWarning,
      identity: { memberId: newId(), clusterId: newId() },
      log: () => {},
    });
  } catch (error) {
    throw wrapExpectedError(error);
  }
}
