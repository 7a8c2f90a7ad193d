/**
 * Linearizable reads without a log entry (ReadIndex). The leader responds with its commit index
 * once it has confirmed its leadership. docs/spec/raft.md 14.
 *
 * In two cases, upstream responds immediately but this implementation waits, because an immediate
 * result could be stale:
 * - A sole voter has not yet committed an entry in its term. The commit index is not synced to
 *   disk, so after a crash it may be lower than the index of earlier reads.
 * - The sole voter is a member other than the leader.
 */

import type { Core } from "./core.ts";
import { MAX_WAITING_READS } from "./limits.ts";
import { createMessage, type Message, MessageType, NONE } from "./messages.ts";
import { broadcastHeartbeat } from "./sending.ts";
import type { Progress } from "./tracker/progress.ts";

/** Handles a read index request on the leader. */
export function handleReadIndex(core: Core, request: Message): void {
  if (!core.hasCommittedInTerm()) {
    // The commit index may lag behind what an earlier leader committed.
    if (core.parkedReads.length >= MAX_WAITING_READS) dropRead(core, core.parkedReads.length);
    else core.parkedReads.push(request);
    return;
  }
  startRead(core, request);
}

/** Starts the reads that waited for the first commit of the term, in order. */
export function releaseParkedReads(core: Core): void {
  if (core.parkedReads.length === 0 || !core.hasCommittedInTerm()) return;
  const requests = core.parkedReads;
  core.parkedReads = [];
  for (const request of requests) startRead(core, request);
}

function startRead(core: Core, request: Message): void {
  const { reads, tracker } = core;
  if (isSoleVoter(core)) {
    serveRead(core, request, core.log.committed);
    return;
  }
  if (reads.waitingCount >= MAX_WAITING_READS) {
    dropRead(core, reads.waitingCount);
    return;
  }
  reads.push({ request, index: core.log.committed });
  if (tracker.self !== null) tracker.self.readPosition = reads.position;
  broadcastHeartbeat(core);
}

/**
 * Records a member's echoed read position and responds to the reads that a quorum has now
 * confirmed.
 */
export function confirmReads(core: Core, progress: Progress, context: Uint8Array): void {
  const position = core.reads.positionOf(context);
  if (position <= progress.readPosition) return;
  progress.readPosition = position;
  serveConfirmedReads(core);
}

/**
 * Responds to the reads that a quorum has confirmed. Also called when the configuration changes.
 */
export function serveConfirmedReads(core: Core): void {
  for (const read of core.reads.confirm(core.tracker.confirmedReadPosition())) {
    serveRead(core, read.request, read.index);
  }
}

function serveRead(core: Core, request: Message, index: number): void {
  if (request.from === NONE || request.from === core.id) {
    core.readStates.push({ index, context: request.entries[0]?.Data ?? new Uint8Array(0) });
    return;
  }
  const response = createMessage(MessageType.MsgReadIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  core.send(response);
}

function isSoleVoter(core: Core): boolean {
  const { configuration } = core.tracker;
  return configuration.voters.length === 1 && configuration.voters[0] === core.id;
}

function dropRead(core: Core, waitingCount: number): void {
  core.logger.warn(`dropped a read, since ${waitingCount} are waiting already`);
}
