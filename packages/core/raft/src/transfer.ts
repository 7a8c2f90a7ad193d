/**
 * Leadership transfer. docs/spec/raft.md 8.8.
 *
 * The leader rejects proposals while it brings the target's log up to date, then instructs the
 * target to campaign immediately. The leader's tick aborts the transfer after an election timeout.
 */

import type { Core } from "./core.ts";
import { createMessage, type Message, MessageType, NONE } from "./messages.ts";
import type { Progress } from "./tracker/progress.ts";

/** Starts a leadership transfer on the leader. Returns true if the target must first catch up. */
export function startTransfer(core: Core, target: Progress): boolean {
  const { events, id, term } = core;
  const to = target.id;
  if (target.isLearner) {
    events.event({ kind: "transfer-ignored", id, term, to, reason: "it is a learner" });
    return false;
  }
  if (core.leadTransferee === to) {
    events.event({ kind: "transfer-ignored", id, term, to, reason: "it is in progress" });
    return false;
  }
  if (core.leadTransferee !== NONE) {
    const previous = core.leadTransferee;
    core.abortTransfer();
    events.event({ kind: "transfer-aborted", id, term, to: previous, reason: "another is wanted" });
  }
  if (to === id) {
    events.event({ kind: "transfer-ignored", id, term, to, reason: "it is the leader" });
    return false;
  }
  events.event({ kind: "transfer-starts", id, term, to });
  // The transfer must finish within one election timeout, so reset the timer.
  core.electionElapsed = 0;
  core.leadTransferee = to;
  if (target.match !== core.log.lastIndex()) return true;
  sendTimeoutNow(core, to);
  events.event({ kind: "timeout-now-sent-at-once", id, to });
  return false;
}

/**
 * Sends MsgTimeoutNow if the follower is the transfer target and has caught up. Called when a
 * follower has acknowledged entries.
 */
export function maybeFinishTransfer(core: Core, progress: Progress): void {
  if (progress.id !== core.leadTransferee || progress.match !== core.log.lastIndex()) return;
  sendTimeoutNow(core, progress.id);
  core.events.event({ kind: "timeout-now-sent", id: core.id, to: progress.id });
}

/**
 * Forwards a transfer request from a follower or learner to the leader. `from` still identifies the
 * target.
 */
export function forwardTransfer(core: Core, request: Message): void {
  if (core.lead === NONE) {
    core.events.event({ kind: "transfer-without-leader", id: core.id, term: core.term });
    return;
  }
  const forwarded = createMessage(MessageType.MsgTransferLeader, core.lead);
  forwarded.from = request.from;
  core.send(forwarded);
}

function sendTimeoutNow(core: Core, to: bigint): void {
  core.send(createMessage(MessageType.MsgTimeoutNow, to));
}
