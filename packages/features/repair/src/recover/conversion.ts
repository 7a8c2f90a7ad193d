/** Runs the conversion to a sole voter, which `recover` and `repair` share, on the local disk. */

import { randomBytes } from "node:crypto";
import { hashPassword } from "@kvorum/archive";
import { unreferencedTimers } from "@kvorum/base/system";
import { type RecoveryIntent, recover } from "@kvorum/member";
import type { raftpb } from "@kvorum/proto";
import {
  type DataDirectory,
  lmdbEngine,
  NodeFileSystem,
  SnapshotFiles,
  writeIdentity,
} from "@kvorum/storage";

export const randomId = (): bigint => randomBytes(8).readBigUInt64BE() | 1n;

/** See `recover`. */
export async function convertDirectory(
  directory: DataDirectory,
  intent: RecoveryIntent,
  salvaged?: Iterable<raftpb.Entry>,
): Promise<void> {
  const fileSystem = new NodeFileSystem();
  const snapshotFiles = new SnapshotFiles({ fileSystem, directory: directory.snapDirectory });
  const engine = lmdbEngine({
    fileSystem,
    timers: unreferencedTimers,
    nowMs: () => performance.now(),
  });
  const environment = { fileSystem, engine, passwordHasher: { hash: hashPassword } };
  await recover({ directory, snapshotFiles, environment }, intent, salvaged);
  writeIdentity(fileSystem, directory.path, {
    clusterId: intent.clusterId,
    memberId: intent.newMemberId,
  });
}
