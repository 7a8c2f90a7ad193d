/** Layer 0: utilities that any package may depend on. Has no dependencies. */
export {
  AssertionError,
  assert,
  assertFeature,
  CorruptionError,
  FeatureAssertionError,
} from "./assert.ts";
export { BackgroundSync } from "./background-sync.ts";
export { backoff } from "./backoff.ts";
export { BoundedMap } from "./bounded-map.ts";
export { BufferedCrc32c } from "./buffered-crc32c.ts";
export { bytesToText, byteToText, sequenceLength, textToBytes } from "./byte-text.ts";
export {
  bytesToHex,
  bytesToLatin1,
  bytesToUtf8,
  bytesToUtf8WithBom,
  compareBytes,
  compareRanges,
  concatBytes,
  copyBytes,
  copySharedBytes,
  EMPTY_BYTES,
  equalBytes,
  latin1ToBytes,
  latin1ToPooledBytes,
  readUint32,
  utf8ToBytes,
  writeUint32,
} from "./bytes.ts";
export { CallerQueue, type QueuedWork, type QueueStatus } from "./caller-queue.ts";
export { type Crc32c, carryCrc32c, crc32c, crc32cRange } from "./crc32c.ts";
export { isWithinEdits } from "./edit-distance.ts";
export { messageOf } from "./error-message.ts";
export { missingGoFixes, nextPatchRelease } from "./go-patch-releases.ts";
export {
  jsonString,
  jsonStrings,
  maxQuotedBytes,
  quoteBytes,
  quotedEnd,
  quoteText,
  unquote,
  writeEscape,
  writeQuoted,
} from "./go-quote.ts";
export {
  formatDuration,
  parseBool,
  parseDuration,
  parseInt64,
  parseUint64,
  RangeValueError,
  ValueError,
} from "./go-values.ts";
export { GrpcStatus } from "./grpc-status.ts";
export { importFitsQuota, neededQuotaBytes } from "./import-quota.ts";
export { IndexedHeap } from "./indexed-heap.ts";
export { LineReader } from "./line-reader.ts";
export type { Clock, Random, TimerHandle, Timers } from "./ports.ts";
export { keyAfterPrefix, prefixEnd } from "./prefix-end.ts";
export { OPEN_END, RangeIndex } from "./range-index.ts";
export { KVORUM_COMMIT, KVORUM_VERSION } from "./release.ts";
export {
  GRPC_REQUESTER,
  HTTP_REQUESTER,
  MEMBER_REQUESTER,
  type Requester,
  VIA_METADATA,
} from "./requester.ts";
export { BUDGET_MS, type EventLoop, type Priority, Scheduler, type Task } from "./scheduler.ts";
export { SeededRandom } from "./seeded-random.ts";
export { SequenceMap } from "./sequence-map.ts";
export { shellWord } from "./shell-word.ts";
export { formatSize, parseSize } from "./size-text.ts";
export { finishSteps, runInSlices, tryFirstStep } from "./steps.ts";
export { StopStack } from "./stop-stack.ts";
export { decodeLossy, decodeTextFile } from "./text-file.ts";
export { setSuspendAwareTimeout, unboundedTimers } from "./timers.ts";
export { withoutUrlPasswords } from "./url-passwords.ts";
export {
  compareVersions,
  formatVersion,
  isNewerVersion,
  isOneMinorBelow,
  type MinorVersion,
  parseVersion,
} from "./version.ts";
export { WorkQueue } from "./work-queue.ts";
