/**
 * The flags that describe the data directory that a restore creates. `kvorum backup restore` has
 * the same flags.
 */

import type { FlagSet } from "@kvorum/command-kit";
import { missingFileLocks, NodeFileSystem } from "@kvorum/storage";
import { parseRelease } from "../hand-back/parse-release.ts";
import { newCluster } from "./new-cluster.ts";
import { checkTargets, type RestoreOptions } from "./restore.ts";
import { RestoreError } from "./restore-error.ts";

export type RestoreTarget = Pick<
  RestoreOptions,
  "fileSystem" | "dataDirectory" | "walDirectory" | "cluster" | "release"
>;

/** Rejects if a flag is invalid, a target directory is not empty, or the runtime cannot lock files. */
export async function readRestoreTarget(flags: FlagSet): Promise<RestoreTarget> {
  // The WAL is locked last, after the database has been copied.
  if (missingFileLocks !== null) throw new RestoreError(missingFileLocks);
  const version = flags.string("target-version");
  const name = flags.string("name");
  const target = {
    fileSystem: new NodeFileSystem(),
    release: version === "" ? null : parseRelease(version),
    dataDirectory: flags.string("data-dir") || `${name}.etcd`,
    walDirectory: flags.string("wal-dir") || null,
    cluster: await newCluster({
      name,
      initialCluster: flags.string("initial-cluster"),
      token: flags.string("initial-cluster-token"),
      peerUrls: flags.list("initial-advertise-peer-urls"),
    }),
  };
  checkTargets(target);
  return target;
}
