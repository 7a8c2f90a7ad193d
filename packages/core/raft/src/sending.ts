/**
 * Messages that a leader initiates: appends, heartbeats, and snapshots if the needed entries were
 * compacted. docs/spec/raft.md 10.1 to 10.3 and 12S.1.
 */

import { AssertionError } from "@kvorum/base";
import type { Core } from "./core.ts";
import { followerText, hex, snapshotPosition } from "./logging.ts";
import {
  countWithin,
  createMessage,
  type Entry,
  isEmptySnapshot,
  type Message,
  MessageType,
  payloadSizeBytes,
  snapshotIndex,
} from "./messages.ts";
import type { Progress } from "./tracker/progress.ts";

/** The purpose of an append that has no entries. */
export type EmptyAppend =
  /** The append has no purpose, so it is not sent. */
  | "useless"
  /** The append carries the commit index. */
  | "news"
  /** The response to the append shows how far the follower's log matches. */
  | "question";

/**
 * Sends the follower its next entries, or a snapshot if they were compacted. Returns true if
 * anything was sent.
 */
export function trySend(core: Core, progress: Progress, empty: EmptyAppend): boolean {
  if (progress.isPaused()) return false;
  const { log } = core;
  const previousIndex = progress.next - 1;
  const previousTerm = log.term(previousIndex);
  if (typeof previousTerm !== "number") return trySendArchived(core, progress, empty);

  // If the window is full, an empty append can still carry the commit index.
  const isWindowFull = progress.state === "replicate" && progress.inflights.isFull();
  const entries = isWindowFull ? [] : log.entriesFrom(progress.next, core.config.maxMessageBytes);
  if (empty === "useless" && entries.length === 0) return false;
  if (typeof entries === "string") return trySendSnapshot(core, progress);

  // Request no response if it would only duplicate the responses to earlier appends. If those
  // responses were lost, the leader requests a new one after a heartbeat.
  const isQuiet =
    core.config.quietCommits &&
    empty === "news" &&
    entries.length === 0 &&
    progress.state === "replicate" &&
    !isWindowFull;
  sendAppend(core, progress, previousTerm, entries, isQuiet);
  return true;
}

/** Like `trySend`, for a follower whose next entry was compacted. */
function trySendArchived(core: Core, progress: Progress, empty: EmptyAppend): boolean {
  const { archive, maxMessageBytes } = core.config;
  if (archive === null || !progress.recentActive) return trySendSnapshot(core, progress);
  const isWindowFull = progress.state === "replicate" && progress.inflights.isFull();
  if (isWindowFull && empty !== "question") return false;
  const archived = archive.entriesFor(progress, maxMessageBytes);
  if (archived === "pending") return false;
  if (archived === "compacted") return trySendSnapshot(core, progress);
  const entries = isWindowFull ? [] : extendFromLog(core, archived.entries);
  sendAppend(core, progress, archived.previousTerm, entries, false);
  return true;
}

/** Fills the message from the log, so that a new leader's first commit needs no further round trip. */
function extendFromLog({ config, log }: Core, archived: readonly Entry[]): readonly Entry[] {
  const following = log.entriesFrom(archived.at(-1)!.Index + 1, config.maxMessageBytes);
  if (typeof following === "string") return archived;
  const entries = archived.concat(following);
  return entries.slice(0, countWithin(entries, config.maxMessageBytes));
}

function sendAppend(
  core: Core,
  progress: Progress,
  previousTerm: number,
  entries: readonly Entry[],
  isQuiet: boolean,
): void {
  const message = createMessage(MessageType.MsgApp, progress.id);
  message.index = progress.next - 1;
  message.logTerm = previousTerm;
  message.entries = entries as Message["entries"];
  message.commit = core.log.committed;
  message.reject = isQuiet;
  core.send(message);
  progress.sentEntries(entries.length, payloadSizeBytes(entries));
  progress.sentCommit = core.log.committed;
}

function trySendSnapshot(core: Core, progress: Progress): boolean {
  const { log } = core;
  if (!progress.recentActive) {
    core.config.logger.debug(
      `ignore sending snapshot to ${hex(progress.id)} since it is not recently active`,
    );
    return false;
  }
  const snapshot = log.snapshot();
  if (snapshot === "temporarily-unavailable") {
    core.logger.debug(
      `failed to send snapshot to ${hex(progress.id)} because snapshot is temporarily ` +
        "unavailable",
    );
    return false;
  }
  if (isEmptySnapshot(snapshot)) throw new AssertionError("need a non-empty snapshot to send");
  core.logger.debug(
    `[firstindex: ${log.firstIndex()}, commit: ${log.committed}] sent ` +
      `snapshot${snapshotPosition(snapshot)} to ${followerText(progress)}`,
  );
  progress.becomeSnapshot(snapshotIndex(snapshot));
  core.logger.debug(`paused sending replication messages to ${followerText(progress)}`);
  const message = createMessage(MessageType.MsgSnap, progress.id);
  message.snapshot = snapshot;
  core.send(message);
  return true;
}

/**
 * Sends an append to all other members, including learners, even if it carries only the commit
 * index.
 */
export function broadcastAppend(core: Core): void {
  for (const progress of core.tracker.members) {
    if (progress.id !== core.id) trySend(core, progress, "news");
  }
}

/** Sends appends only to members that have entries left to receive. */
export function sendWhatIsMissing(core: Core): void {
  for (const progress of core.tracker.members) {
    if (progress.id !== core.id) trySend(core, progress, "useless");
  }
}

/**
 * Sends a heartbeat with the latest read position to all other members, regardless of flow control.
 */
export function broadcastHeartbeat(core: Core): void {
  const context = core.reads.context();
  for (const progress of core.tracker.members) {
    if (progress.id === core.id) continue;
    // Cap the commit index at the match index, because the follower accepts the commit index
    // without checking its log.
    const commit = Math.min(progress.match, core.log.committed);
    const message = createMessage(MessageType.MsgHeartbeat, progress.id);
    message.commit = commit;
    message.context = context;
    core.send(message);
    progress.sentCommit = commit;
  }
}
