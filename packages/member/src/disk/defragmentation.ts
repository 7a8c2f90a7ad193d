/** Gives back what the store's file does not use, and tells how much that was. */

import { RequestError } from "@kvorum/proto";
import type { MemberWorld } from "../common/member-options.ts";
import type { Disk } from "./disk.ts";

/** Reads and writes go on meanwhile. Rejects with RequestError NoSpace; nothing is lost then. */
export async function defragment(
  { backend, directory }: Disk,
  { metrics, logger, clock }: Pick<MemberWorld, "metrics" | "logger" | "clock">,
): Promise<void> {
  const before = { size: backend.sizeBytes, inUse: backend.sizeInUseBytes };
  const startMs = clock.monotonicMs();
  metrics.defragInflight.set(1);
  try {
    await backend.defragment();
  } catch (error) {
    // The old file is still in use, and nothing is lost.
    logger.error("failed to defragment", { error: String(error) });
    throw new RequestError("NoSpace");
  } finally {
    metrics.defragInflight.set(0);
  }
  const tookMs = clock.monotonicMs() - startMs;
  metrics.backendDefragDuration.observe(tookMs / 1000);
  logger.info("finished defragmenting directory", {
    path: directory.snapDirectory,
    "current-db-size-bytes-diff": backend.sizeBytes - before.size,
    "current-db-size-bytes": backend.sizeBytes,
    "current-db-size-in-use-bytes-diff": backend.sizeInUseBytes - before.inUse,
    "current-db-size-in-use-bytes": backend.sizeInUseBytes,
    took: `${tookMs.toFixed(3)}ms`,
  });
}
