/** Defragmentation of the store, with etcd's log lines and metrics. */

import { formatSize } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import { isOutOfSpace, StorageError } from "@kvorum/storage";
import type { MemberEnvironment } from "../common/member-options.ts";
import type { Disk } from "./disk.ts";

/**
 * Defragments the store while reads and writes continue. On failure, rejects with StorageError
 * `in-use` or `defragmentation-failed`, or with RequestError NoSpace, and loses no data.
 */
export async function defragment(
  { backend, directory }: Disk,
  { metrics, logger, clock }: Pick<MemberEnvironment, "metrics" | "logger" | "clock">,
): Promise<void> {
  const path = directory.snapDirectory;
  const { sizeBytes, sizeInUseBytes } = backend;
  logger.info("defragmenting", { path, ...databaseSizeFields(backend) });
  const startMs = clock.monotonicMs();
  metrics.defragInflight.set(1);
  try {
    await backend.defragment();
  } catch (error) {
    logger.warn("failed to defragment", { error: String(error) });
    if (error instanceof StorageError && error.code === "in-use") throw error;
    if (isOutOfSpace(error)) throw new RequestError("NoSpace");
    throw new StorageError("defragmentation-failed", { action: "defragment", path, cause: error });
  } finally {
    metrics.defragInflight.set(0);
  }
  const tookMs = clock.monotonicMs() - startMs;
  metrics.backendDefragDuration.observe(tookMs / 1000);
  logger.info("finished defragmenting directory", {
    path,
    "current-db-size-bytes-diff": backend.sizeBytes - sizeBytes,
    "current-db-size-in-use-bytes-diff": backend.sizeInUseBytes - sizeInUseBytes,
    ...databaseSizeFields(backend),
    took: `${tookMs.toFixed(3)}ms`,
  });
}

/** The fields that etcd's log lines about defragmentation share. */
export function databaseSizeFields(
  backend: Pick<Disk["backend"], "sizeBytes" | "sizeInUseBytes">,
): {
  readonly [field: string]: string | number;
} {
  return {
    "current-db-size-bytes": backend.sizeBytes,
    "current-db-size": formatSize(backend.sizeBytes),
    "current-db-size-in-use-bytes": backend.sizeInUseBytes,
    "current-db-size-in-use": formatSize(backend.sizeInUseBytes),
  };
}
