/** Consensus as a pure state machine: messages and ticks in, effects out. */

export { decodeConfChange, isConfChangeEntry } from "./confchange/conf-change.ts";
export type { ReadState } from "./core.ts";
export { isForced } from "./election.ts";
export { DEFAULT_MAX_MESSAGE_BYTES } from "./limits.ts";
export { LostEntriesError } from "./log.ts";
export { messageTypeName } from "./logging.ts";
export { MemoryStorage } from "./memory-storage.ts";
export {
  countWithin,
  type Entry,
  isEmptySnapshot,
  type Message,
  MessageType,
  payloadSizeBytes,
} from "./messages.ts";
export { type Peer, RawNode } from "./raw-node.ts";
export { holdVoteRequests, type Ready } from "./ready.ts";
export { roleNames } from "./roles.ts";
export type { ArchivedEntries, LogArchive } from "./storage.ts";
export type { Progress, ProgressState } from "./tracker/progress.ts";
