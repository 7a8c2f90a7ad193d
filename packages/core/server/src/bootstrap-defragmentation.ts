import { formatSize } from "@kvorum/base";
import { databaseSizeFields } from "@kvorum/member";
import type { Logger } from "@kvorum/telemetry";
import type { GrpcMember } from "./member/grpc-member.ts";

/**
 * Implements --bootstrap-defrag-threshold-megabytes: defragments the store if it contains at least
 * `thresholdMegabytes` of free space. A threshold of 0 disables defragmentation at startup.
 */
export async function defragmentAtBootstrap(
  member: GrpcMember,
  { thresholdMegabytes, logger }: { thresholdMegabytes: number; logger: Logger },
): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const { backend } = member.disk;
  const thresholdBytes = thresholdMegabytes * 2 ** 20;
  if (backend.sizeBytes - backend.sizeInUseBytes >= thresholdBytes) {
    await member.defragment();
    return;
  }
  logger.info("Skipping defragmentation", {
    ...databaseSizeFields(backend),
    "bootstrap-defrag-threshold-bytes": thresholdBytes,
    "bootstrap-defrag-threshold": formatSize(thresholdBytes),
  });
}
