/** The backup archive: its format, its destinations, and the replay of its chains. */

export { Archive, readAhead } from "./archive/archive.ts";
export {
  type Chain,
  clusterOf,
  compareAge,
  expiredIndex,
  gapName,
  gapsOf,
  isAheadOf,
  isBehind,
  isEndKnown,
  isExpiredByAnyWriter,
  isSameCluster,
  isUsable,
  lastConfirmed,
  newestSuccessor,
  problemsOf,
  resetAfter,
  restorableRanges,
  type SegmentFile,
  supersedingFull,
  type UsableChain,
  withoutUnreadable,
} from "./archive/chains.ts";
export { describeHole, type Hole, holesAt, holesOf } from "./archive/holes.ts";
export {
  findRestorePoint,
  namedChain,
  pointIn,
  type RestorePoint,
  type Target,
} from "./archive/restore-point.ts";
export {
  type ChainSummary,
  type FullSummary,
  type PointSummary,
  summarize,
  summarizeFull,
  summarizePoint,
} from "./archive/summary.ts";
export {
  describeSource,
  hasArchive,
  progressOf,
  selectPoint,
  setting,
  withArchive,
  withReplayContext,
  withState,
} from "./commands/archive.ts";
export { type Destination, openSource } from "./destination/destination.ts";
export { DirectoryDestination } from "./destination/directory.ts";
export {
  DEFAULT_S3_SETTINGS,
  type Location,
  parseLocation,
  type S3Settings,
} from "./destination/location.ts";
export { openDestination } from "./destination/open-destination.ts";
export { BackupError, type Damage, ObjectError, orObjectError, UnreadableError } from "./errors.ts";
export {
  type Chunks,
  checkRecipients,
  encrypt,
  MissingIdentityError,
  readIdentities,
} from "./format/encryption.ts";
export {
  type Anchor,
  type ApplySettings,
  decodeMetadata,
  describePoint,
  encodeMetadata,
  type Manifest,
  type Point,
  type SegmentHeader,
  type StateDigest,
  type StoredFile,
  sha256Of,
} from "./format/metadata.ts";
export {
  chainName,
  chainStartMs,
  damageMarkName,
  fullDataName,
  heartbeatName,
  manifestName,
  type ParsedName,
  parseName,
  segmentName,
} from "./format/names.ts";
export { anchorOf, hashPassword, redact } from "./format/redaction.ts";
export { encodeSegment, entriesOf, segmentBytes } from "./format/segment.ts";
export { encodeV2File, loadV2File } from "./format/v2-file.ts";
export { CLOCK_TOLERANCE_MS } from "./limits.ts";
export { type HistoryObserver, logsFrom, observeLog } from "./replay/later-history.ts";
export { OfflineStore } from "./replay/offline-store.ts";
export { applySegments, loadFull, type ReplayContext, replayTo } from "./replay/replay.ts";
export { differences, type LoadState, type ReplayState } from "./replay/replay-state.ts";
export { digestOf, openStore } from "./replay/state-digest.ts";
export { writeInSteps } from "./replay/stepped-write.ts";
