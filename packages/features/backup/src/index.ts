/** Reads a backup archive: listing, verification and replay. The writer's API is in control.ts. */

export { Archive } from "./archive/archive.ts";
export { type Chain, isUsable, type UsableChain } from "./archive/chains.ts";
export { findRestorePoint, type RestorePoint, type Target } from "./archive/restore-point.ts";
export { type ChainSummary, summarize } from "./archive/summary.ts";
export { parseLocation, type S3Settings } from "./destination/location.ts";
export { openDestination } from "./destination/open-destination.ts";
export { BackupError } from "./errors.ts";
export { readIdentities } from "./format/encryption.ts";
export { describePoint } from "./format/metadata.ts";
export type { OfflineStore } from "./replay/offline-store.ts";
export { basesOf, type ReplayContext, replayTo } from "./replay/replay.ts";
export { describeProblem, type Verification, verifyChain } from "./replay/verify.ts";
