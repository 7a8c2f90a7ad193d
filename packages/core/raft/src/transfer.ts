/**
 * Leadership transfer. docs/spec/raft.md 8.8.
 *
 * The leader rejects proposals while it brings the target's log up to date, then instructs the
 * target to campaign immediately. The leader's tick aborts the transfer after an election timeout.
 */

import type { Core } from "./core.ts";
import { hex } from "./logging.ts";
import { createMessage, type Message, MessageType, NONE } from "./messages.ts";
import type { Progress } from "./tracker/progress.ts";

/** Starts a leadership transfer on the leader. Returns true if the target must first catch up. */
export function startTransfer(core: Core, target: Progress): boolean {
  const { id, term } = core;
  const to = target.id;
  if (target.isLearner) {
    logIgnored(core, to, "it is a learner");
    return false;
  }
  if (core.leadTransferee === to) {
    logIgnored(core, to, "it is in progress");
    return false;
  }
  if (core.leadTransferee !== NONE) {
    core.abortTransfer("another is wanted");
  }
  if (to === id) {
    logIgnored(core, to, "it is the leader");
    return false;
  }
  core.logger.info(`[term ${term}] starts to transfer leadership to ${hex(to)}`);
  // The transfer must finish within one election timeout, so reset the timer.
  core.electionElapsed = 0;
  core.leadTransferee = to;
  if (target.match !== core.log.lastIndex()) return true;
  sendTimeoutNow(core, to);
  core.logger.info(
    `sends MsgTimeoutNow to ${hex(to)} immediately as ${hex(to)} already has up-to-date log`,
  );
  return false;
}

/**
 * Sends MsgTimeoutNow if the follower is the transfer target and has caught up. Called when a
 * follower has acknowledged entries.
 */
export function maybeFinishTransfer(core: Core, progress: Progress): void {
  if (progress.id !== core.leadTransferee || progress.match !== core.log.lastIndex()) return;
  sendTimeoutNow(core, progress.id);
  core.logger.info(`sent MsgTimeoutNow to ${hex(progress.id)} after received MsgAppResp`);
}

/**
 * Forwards a transfer request from a follower or learner to the leader. `from` still identifies the
 * target.
 */
export function forwardTransfer(core: Core, request: Message): void {
  if (core.lead === NONE) {
    core.logger.info(`no leader at term ${core.term}; dropping leader transfer msg`);
    return;
  }
  const forwarded = createMessage(MessageType.MsgTransferLeader, core.lead);
  forwarded.from = request.from;
  core.send(forwarded);
}

function sendTimeoutNow(core: Core, to: bigint): void {
  core.send(createMessage(MessageType.MsgTimeoutNow, to));
}

function logIgnored({ logger, term }: Core, to: bigint, reason: string): void {
  logger.info(`[term ${term}] ignored transfer of leadership to ${hex(to)}: ${reason}`);
}
