/**
 * Leader handling of append responses, heartbeat responses and the driver's delivery reports.
 * docs/spec/raft.md 10.4, 10.5 and 12S.6.
 */

import type { Core } from "./core.ts";
import { followerText, hex } from "./logging.ts";
import type { Message } from "./messages.ts";
import { confirmReads, releaseParkedReads } from "./reads.ts";
import { broadcastAppend, trySend } from "./sending.ts";
import { type Progress, renderProgress } from "./tracker/progress.ts";
import { maybeFinishTransfer } from "./transfer.ts";

/**
 * Handles a response to an append or snapshot, or the acknowledgement that the leader's own write
 * is durable.
 */
export function handleAppendResponse(core: Core, progress: Progress, message: Message): void {
  progress.recentActive = true;
  if (message.reject) handleRejection(core, progress, message);
  else handleAcceptance(core, progress, message.index);
}

function handleRejection(core: Core, progress: Progress, message: Message): void {
  const { log } = core;
  core.logger.debug(
    `received MsgAppResp(rejected, hint: (index ${message.rejectHint}, term ` +
      `${message.logTerm})) from ${hex(message.from)} for index ${message.index}`,
  );
  let hint = message.rejectHint;
  // Use the term of the follower's entry at the hint index to skip all entries with higher terms,
  // which cannot match.
  if (message.logTerm > 0) hint = log.findByTerm({ index: hint, term: message.logTerm }).index;
  // The terms of archived entries are unknown, so a conflict among them would take one probe per
  // entry. Step back exponentially instead. Probing too low an index is harmless.
  const isArchivedConflict =
    core.config.archive !== null && hint >= message.index && hint < log.firstIndex() - 1;
  if (isArchivedConflict) hint = Math.max(1, message.index - 4 ** progress.archivedConflicts);
  if (!progress.maybeDecrease({ rejected: message.index, hint })) return;
  if (isArchivedConflict) progress.archivedConflicts++;
  core.logger.debug(`decreased progress of ${hex(progress.id)} to [${renderProgress(progress)}]`);
  if (progress.state === "replicate") progress.becomeProbe();
  trySend(core, progress, "question");
}

function handleAcceptance(core: Core, progress: Progress, index: number): void {
  const { id, log } = core;
  // No follower can be ahead of the leader in this term. Accepting such an index would block
  // commits.
  if (index > log.lastIndex()) return;
  // Probing also finishes if the probed index was already known to match. The response to a message
  // from an earlier term has no index, so it does not confirm the probed index.
  const isProbeConfirmed =
    progress.state === "probe" && progress.match === index && progress.next === index + 1;
  if (!progress.maybeUpdate(index) && !isProbeConfirmed) return;
  switch (progress.state) {
    case "probe":
      progress.becomeReplicate();
      break;
    case "snapshot":
      // Regardless of which snapshot the follower installed, it can now catch up from the log.
      if (progress.match + 1 >= log.firstIndex()) {
        core.logger.debug(
          "recovered from needing snapshot, resumed sending replication messages to " +
            followerText(progress),
        );
        progress.becomeProbe();
        progress.becomeReplicate();
      }
      break;
    case "replicate":
      progress.inflights.freeUpTo(index);
      break;
  }
  const isSelf = progress.id === id;
  if (core.maybeCommit()) {
    releaseParkedReads(core);
    broadcastAppend(core);
  } else if (!isSelf && progress.canBumpCommit(log.committed)) {
    trySend(core, progress, "news");
  }
  if (isSelf) return;
  // The response may have freed window capacity for several messages.
  while (trySend(core, progress, "useless"));
  maybeFinishTransfer(core, progress);
}

export function handleHeartbeatResponse(core: Core, progress: Progress, message: Message): void {
  progress.recentActive = true;
  // A follower that waits for its storage cannot respond to a probe yet. Each retry would carry a
  // full message of entries, once for every read index round.
  const isProbePending = progress.state === "probe" && message.index > 0;
  if (!isProbePending) progress.isFlowPaused = false;
  progress.inflights.receivedUpTo(message.index);
  // Send an append even if it is empty. This restarts replication if appends were lost or the
  // in-flight window is full.
  if (progress.match < core.log.lastIndex() || progress.state === "probe") {
    trySend(core, progress, "question");
  }
  if (message.context !== null && message.context.length > 0) {
    confirmReads(core, progress, message.context);
  }
}

/** Handles a delivery failure reported by the driver: stops streaming and returns to probing. */
export function handleUnreachable(core: Core, progress: Progress): void {
  if (progress.state === "replicate") progress.becomeProbe();
  core.logger.debug(
    `failed to send message to ${hex(progress.id)} because it is unreachable ` +
      `[${renderProgress(progress)}]`,
  );
}

/** Handles the driver's report that sending a snapshot succeeded or failed. */
export function handleSnapshotStatus(core: Core, progress: Progress, message: Message): void {
  if (progress.state !== "snapshot") return;
  if (message.reject) {
    progress.pendingSnapshot = 0;
    progress.becomeProbe();
    core.logger.debug(
      `snapshot failed, resumed sending replication messages to ${followerText(progress)}`,
    );
  } else {
    progress.becomeProbe();
    core.logger.debug(
      `snapshot succeeded, resumed sending replication messages to ${followerText(progress)}`,
    );
  }
  // Wait for a response from the follower before the next append.
  progress.isFlowPaused = true;
}
