/**
 * Ready: the work that the driver must do after a member has processed its input. docs/spec/raft.md
 * 15 and 16.
 */

import { assert } from "@kvorum/base";
import type { ReadState } from "./core.ts";
import {
  type Entry,
  type HardState,
  type Message,
  MessageType,
  type Snapshot,
} from "./messages.ts";
import type { SoftState } from "./roles.ts";

/**
 * Work for the driver. All of its contents are read-only and remain valid.
 *
 * Without asyncStorageWrites, do the following in order:
 *   1. Persist `snapshot`, then `entries` (discarding stored entries at or above the first
 *      one), then `hardState`. Sync if `mustSync` or if there is a snapshot. Update Storage.
 *   2. Send `messages` in order. MsgAppResp, MsgVoteResp, MsgPreVoteResp and MsgVote must wait
 *      until step 1 is durable. Other types may be sent immediately.
 *   3. Apply `snapshot` to the state machine (only once it is durable), then
 *      `committedEntries` in order, passing every conf change to applyConfChange().
 *   4. Call advance().
 *
 * With asyncStorageWrites, the same work arrives as two messages, one for each worker thread. Each
 * thread must process its messages in order and never drop one. There is no ordering between the
 * threads. advance() is not called, and several Readys may be in progress.
 * - `storageAppend`: persist its entries, hard state (term, vote, commit; all zero means unchanged)
 *   and snapshot, and update Storage. Then deliver its `responses` in order, with step() for this
 *   member and over the network for others. If there are no responses, the write need not be
 *   durable.
 * - `storageApply`: apply its entries, passing every conf change to applyConfChange(), then step()
 *   its response. This requires no durability. With `maxEarlyEntries`, the entries may not be
 *   stored yet. The driver must neither persist their effects nor compact them before they are.
 * - `messages` may be sent immediately, except for MsgVote, which must wait like the responses of
 *   `storageAppend`. holdVoteRequests() moves vote requests there.
 *
 * A vote request implies that its sender has durably entered the term. If it were sent earlier, the
 * sender could win the election, crash, and restart in an earlier term. It could then lead the same
 * term again and write different entries at the same indexes. A leader's other messages need no
 * such wait, because no member leads a term without having requested votes or persisted its own
 * vote in that term.
 *
 * A snapshot replaces the whole state machine. Entries that were handed out earlier and are still
 * unapplied when the snapshot takes effect must be acknowledged but not applied.
 *
 * A commit index alone need not be durable, so after a crash the commit index may be behind the
 * applied index. A driver that restarts from an older configuration must therefore either make a
 * conf change's index durable before acting on it, or store the configuration with the state
 * machine and skip the conf changes that it already includes.
 */
export interface Ready {
  /** The current leader and this member's role, or null if unchanged. Not persisted. */
  readonly softState: SoftState | null;
  /** Null if unchanged. */
  readonly hardState: HardState | null;
  /** Local reads that may be served once their index is applied. */
  readonly readStates: readonly ReadState[];
  /** Entries to append to the log. If there is also a snapshot, store the snapshot first. */
  readonly entries: readonly Entry[];
  /** A snapshot that replaces the whole log, or null. */
  readonly snapshot: Snapshot | null;
  /** Entries to apply. They follow those of the previous Ready without a gap. */
  readonly committedEntries: readonly Entry[];
  /** Messages to send to other members. */
  readonly messages: readonly Message[];
  /**
   * Whether the write must be synced. Entries, term and vote must survive a crash; a commit index
   * alone need not.
   */
  readonly mustSync: boolean;
  /** asyncStorageWrites only: work for the append thread. */
  readonly storageAppend: Message | null;
  /** asyncStorageWrites only: work for the apply thread. */
  readonly storageApply: Message | null;
}

/**
 * For asyncStorageWrites: moves vote requests from `messages` to the responses of `storageAppend`.
 * The remaining messages may be sent immediately.
 */
export function holdVoteRequests(ready: Ready): Pick<Ready, "messages" | "storageAppend"> {
  const { messages, storageAppend } = ready;
  if (!messages.some(isVoteRequest)) return ready;
  // Vote requests are always in the same Ready as the term change that they belong to.
  assert(storageAppend !== null, "vote requests without a term to be stored");
  const responses = [...storageAppend.responses, ...messages.filter(isVoteRequest)];
  return {
    messages: messages.filter((message) => !isVoteRequest(message)),
    storageAppend: { ...storageAppend, responses },
  };
}

export function isVoteRequest(message: Message): boolean {
  return message.type === MessageType.MsgVote;
}
