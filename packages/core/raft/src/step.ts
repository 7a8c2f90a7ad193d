/**
 * Message processing: checks the term, then dispatches on message type and role. Each case
 * delegates to one handler. docs/spec/raft.md 6 and 7.
 */

import type { Core } from "./core.ts";
import {
  type Campaign,
  checkQuorum,
  handleVoteRequest,
  handleVoteResponse,
  isHeldByLease,
  maybeCampaign,
  rejectVote,
} from "./election.ts";
import { handleAppend, handleHeartbeat, handleSnapshot } from "./following.ts";
import { hex, messageTypeName } from "./logging.ts";
import {
  createMessage,
  type Entry,
  entriesSizeBytes,
  type Message,
  MessageType,
  NONE,
  payloadSizeBytes,
  snapshotIndex,
} from "./messages.ts";
import { proposeEntries } from "./proposals.ts";
import { handleReadIndex } from "./reads.ts";
import {
  handleAppendResponse,
  handleHeartbeatResponse,
  handleSnapshotStatus,
  handleUnreachable,
} from "./replication.ts";
import { roleNames } from "./roles.ts";
import { broadcastHeartbeat, trySend } from "./sending.ts";
import { forwardTransfer, startTransfer } from "./transfer.ts";

/**
 * Why an input had no effect. "dropped" means that this member could neither append nor forward a
 * proposal, so it definitely did not take effect.
 */
export type StepRejection = "dropped" | "local-message" | "peer-not-found" | "malformed";

/** Processes a message that has passed the checks in raw-node.ts. */
export function step(core: Core, message: Message): StepRejection | null {
  if (message.term !== 0 && message.term !== core.term) {
    if (message.term > core.term) {
      if (!admitHigherTerm(core, message)) return null;
    } else {
      handleLowerTerm(core, message);
      return null;
    }
  }
  switch (message.type) {
    case MessageType.MsgHup:
      maybeCampaign(core, electionKind(core));
      return null;
    case MessageType.MsgVote:
    case MessageType.MsgPreVote:
      handleVoteRequest(core, message);
      return null;
    case MessageType.MsgStorageAppendResp:
      handleStorageAppendResponse(core, message);
      return null;
    case MessageType.MsgStorageApplyResp:
      handleStorageApplyResponse(core, message.entries);
      return null;
  }
  switch (core.role) {
    case "leader":
      return stepLeader(core, message);
    case "follower":
      return stepFollower(core, message);
    case "candidate":
    case "pre-candidate":
      return stepCandidate(core, message);
  }
}

/** Advances the logical clock, which drives elections, heartbeats and other timeouts. */
export function tick(core: Core): void {
  if (core.role === "leader") tickLeader(core);
  else tickElection(core);
}

function tickElection(core: Core): void {
  core.electionElapsed++;
  if (core.electionElapsed < core.randomizedElectionTimeout || !core.isPromotable()) return;
  core.electionElapsed = 0;
  maybeCampaign(core, electionKind(core));
}

function tickLeader(core: Core): void {
  core.heartbeatElapsed++;
  core.electionElapsed++;
  if (core.electionElapsed >= core.config.electionTicks) {
    core.electionElapsed = 0;
    if (core.config.checkQuorum) checkQuorum(core);
    if (core.role === "leader" && core.leadTransferee !== NONE) {
      core.abortTransfer("it took too long");
    }
  }
  // The quorum check may have made the leader step down.
  if (core.role !== "leader") return;
  if (core.heartbeatElapsed >= core.config.heartbeatTicks) {
    core.heartbeatElapsed = 0;
    broadcastHeartbeat(core);
  }
}

function electionKind(core: Core): Campaign {
  return core.config.preVote ? "pre-election" : "election";
}

/**
 * Handles a message with a higher term, moving to that term if required. Returns false if the
 * message must be ignored.
 */
function admitHigherTerm(core: Core, message: Message): boolean {
  const { type } = message;
  const isVoteRequest = type === MessageType.MsgVote || type === MessageType.MsgPreVote;
  if (isVoteRequest && isHeldByLease(core, message)) return false;
  // A pre-vote request never changes the local term. A granted pre-vote does not change it either,
  // because the response carries the future term that this member requested.
  if (type === MessageType.MsgPreVote) return true;
  if (type === MessageType.MsgPreVoteResp && !message.reject) return true;
  core.logger.info(
    `[term: ${core.term}] received a ${messageTypeName(message.type)} message with higher term ` +
      `from ${hex(message.from)} [term: ${message.term}]`,
  );
  const isFromLeader =
    type === MessageType.MsgApp ||
    type === MessageType.MsgHeartbeat ||
    type === MessageType.MsgSnap;
  core.becomeFollower(message.term, isFromLeader ? message.from : NONE);
  return true;
}

function handleLowerTerm(core: Core, message: Message): void {
  const { term } = core;
  const { type } = message;
  const isFromLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat;
  if (isFromLeader && (core.config.checkQuorum || core.config.preVote || !core.isPromotable())) {
    // A stale leader would not learn the new term from vote requests, because leader leases and
    // pre-vote suppress them, or this member sends none. An empty response with this term makes it
    // step down.
    core.send(createMessage(MessageType.MsgAppResp, message.from));
    return;
  }
  // Its sender submits a bound proposal again, and every change of leader would log many.
  if (type === MessageType.MsgProp) return;
  if (type === MessageType.MsgPreVote) {
    // Reject explicitly. Otherwise a cluster in which only some members use pre-vote could
    // deadlock.
    rejectVote(core, message);
    return;
  }
  if (type === MessageType.MsgVote && !core.config.preVote && core.lead === NONE) {
    // A member that the candidate does not hear can keep this term ahead of the candidate's forever.
    rejectVote(core, message);
    return;
  }
  if (type === MessageType.MsgStorageAppendResp) {
    // Ignore the acknowledged entries, because a later write to the same index may be queued.
    // Accept the snapshot, which is never overwritten.
    if (message.index !== 0) {
      core.logger.info(
        `[term: ${term}] ignored entry appends from a ${messageTypeName(message.type)} message ` +
          `with lower term [term: ${message.term}]`,
      );
    }
    handleStoredSnapshot(core, message);
    return;
  }
  core.logger.info(
    `[term: ${term}] ignored a ${messageTypeName(message.type)} message with lower term from ` +
      `${hex(message.from)} [term: ${message.term}]`,
  );
}

function handleStorageAppendResponse(core: Core, message: Message): void {
  if (message.index !== 0) core.log.stableTo({ term: message.logTerm, index: message.index });
  handleStoredSnapshot(core, message);
}

function handleStoredSnapshot(core: Core, message: Message): void {
  if (message.snapshot === null) return;
  const index = snapshotIndex(message.snapshot);
  if (index === 0) return;
  core.log.unstable.stableSnapshotTo(index);
  appliedTo(core, index, 0);
}

function handleStorageApplyResponse(core: Core, entries: readonly Entry[]): void {
  if (entries.length === 0) return;
  appliedTo(core, entries[entries.length - 1]!.Index, entriesSizeBytes(entries));
  core.reduceUncommitted(payloadSizeBytes(entries));
}

function stepLeader(core: Core, message: Message): StepRejection | null {
  switch (message.type) {
    case MessageType.MsgBeat:
      broadcastHeartbeat(core);
      return null;
    case MessageType.MsgCheckQuorum:
      checkQuorum(core);
      return null;
    case MessageType.MsgProp:
      // Copy the entries before assigning term and index, because they may be shared.
      return proposeEntries(core, copyEntries(message.entries)) ? null : "dropped";
    case MessageType.MsgReadIndex:
      handleReadIndex(core, message);
      return null;
    case MessageType.MsgForgetLeader:
      return null;
  }
  const progress = core.tracker.find(message.from);
  if (progress === null) {
    core.logger.debug(`no progress available for ${hex(message.from)}`);
    return null;
  }
  switch (message.type) {
    case MessageType.MsgAppResp:
      handleAppendResponse(core, progress, message);
      break;
    case MessageType.MsgHeartbeatResp:
      handleHeartbeatResponse(core, progress, message);
      break;
    case MessageType.MsgUnreachable:
      handleUnreachable(core, progress);
      break;
    case MessageType.MsgSnapStatus:
      handleSnapshotStatus(core, progress, message);
      break;
    case MessageType.MsgTransferLeader:
      if (startTransfer(core, progress)) trySend(core, progress, "question");
      break;
  }
  return null;
}

function stepCandidate(core: Core, message: Message): StepRejection | null {
  const ownResponse =
    core.role === "pre-candidate" ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
  switch (message.type) {
    case MessageType.MsgProp:
      core.logger.info(`no leader at term ${core.term}; dropping proposal`);
      return "dropped";
    case MessageType.MsgApp:
    case MessageType.MsgHeartbeat:
    case MessageType.MsgSnap:
      // Another member has won the election for this term.
      core.becomeFollower(message.term, message.from);
      return stepFollower(core, message);
    case ownResponse:
      handleVoteResponse(core, message);
      return null;
    case MessageType.MsgTimeoutNow:
      core.logger.debug(
        `[term ${core.term} state ${roleNames[core.role]}] ignored MsgTimeoutNow from ` +
          hex(message.from),
      );
      return null;
  }
  return null;
}

function stepFollower(core: Core, message: Message): StepRejection | null {
  const { term } = core;
  switch (message.type) {
    case MessageType.MsgProp:
      return forwardProposal(core, message);
    case MessageType.MsgApp:
      followLeader(core, message);
      handleAppend(core, message);
      return null;
    case MessageType.MsgHeartbeat:
      followLeader(core, message);
      handleHeartbeat(core, message);
      return null;
    case MessageType.MsgSnap:
      followLeader(core, message);
      handleSnapshot(core, message);
      return null;
    case MessageType.MsgTransferLeader:
      forwardTransfer(core, message);
      return null;
    case MessageType.MsgForgetLeader:
      forgetLeader(core);
      return null;
    case MessageType.MsgTimeoutNow:
      core.logger.info(
        `[term ${term}] received MsgTimeoutNow from ${hex(message.from)} and starts an election ` +
          "to get leadership.",
      );
      // Skip the pre-vote even if it is enabled, because the leader requested this election.
      maybeCampaign(core, "transfer");
      return null;
    case MessageType.MsgReadIndex:
      forwardRead(core, message);
      return null;
    case MessageType.MsgReadIndexResp:
      takeReadResponse(core, message);
      return null;
  }
  return null;
}

function followLeader(core: Core, message: Message): void {
  core.electionElapsed = 0;
  core.lead = message.from;
}

function forwardProposal(core: Core, message: Message): StepRejection | null {
  const { lead, term } = core;
  if (lead === NONE) {
    core.logger.info(`no leader at term ${term}; dropping proposal`);
    return "dropped";
  }
  const forwarded = createMessage(MessageType.MsgProp, lead);
  forwarded.from = message.from;
  forwarded.entries = message.entries;
  forwarded.term = message.term;
  core.send(forwarded);
  return null;
}

function forwardRead(core: Core, message: Message): void {
  if (core.lead === NONE) {
    core.logger.info(`no leader at term ${core.term}; dropping index reading msg`);
    return;
  }
  const forwarded = createMessage(MessageType.MsgReadIndex, core.lead);
  forwarded.from = message.from;
  forwarded.entries = message.entries;
  core.send(forwarded);
}

function takeReadResponse(core: Core, message: Message): void {
  const entriesCount = message.entries.length;
  if (entriesCount !== 1) {
    core.logger.error(
      `invalid format of MsgReadIndexResp from ${hex(message.from)}, entries count: ${entriesCount}`,
    );
    return;
  }
  const context = message.entries[0]!.Data ?? new Uint8Array(0);
  core.readStates.push({ index: message.index, context });
}

function forgetLeader(core: Core): void {
  if (core.lead === NONE) return;
  const { lead, term } = core;
  core.logger.info(`forgetting leader ${hex(lead)} at term ${term}`);
  core.lead = NONE;
}

function copyEntries(entries: readonly Entry[]): Entry[] {
  return entries.map((entry) => ({ ...entry }));
}

/** Records that the application has applied entries up to `index`. `bytes` is their encoded size. */
function appliedTo({ log }: Core, index: number, bytes: number): void {
  log.appliedTo(Math.max(index, log.applied), bytes);
}
