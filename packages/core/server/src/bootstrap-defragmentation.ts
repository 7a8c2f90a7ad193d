import { formatSize } from "@kvorum/base";
import { databaseSizeFields } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { GrpcMember } from "./calls/grpc-member.ts";

/**
 * Implements --bootstrap-defrag-threshold-megabytes: defragments the store if it contains at least
 * `thresholdMegabytes` of free space. A threshold of 0 disables defragmentation at startup. A
 * failed defragmentation leaves the store as it was, so the startup continues.
 */
export async function defragmentAtBootstrap(
  member: GrpcMember,
  { thresholdMegabytes, logger }: { thresholdMegabytes: number; logger: Logger },
): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const { backend } = member.replica.disk;
  const thresholdBytes = thresholdMegabytes * 2 ** 20;
  if (backend.sizeBytes - backend.sizeInUseBytes >= thresholdBytes) {
    try {
      await member.replica.maintenance.defragment();
    } catch (error) {
      if (!(error instanceof RequestError || error instanceof StorageError)) throw error;
      logger.warn("starting without defragmentation", { error: error.message });
    }
    return;
  }
  logger.info("Skipping defragmentation", {
    ...databaseSizeFields(backend),
    "bootstrap-defrag-threshold-bytes": thresholdBytes,
    "bootstrap-defrag-threshold": formatSize(thresholdBytes),
  });
}
