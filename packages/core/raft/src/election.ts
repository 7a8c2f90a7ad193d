/**
 * Elections: campaigning, handling vote requests and counting votes. docs/spec/raft.md 8.1 to 8.7.
 */

import { latin1ToBytes } from "@kvorum/base";
import { isConfChangeEntry } from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import type { LogPosition } from "./events.ts";
import { createMessage, type Message, MessageType, NONE } from "./messages.ts";
import { broadcastAppend } from "./sending.ts";
import { allVoters } from "./tracker/configuration.ts";

/**
 * The kind of campaign. "pre-election" runs a pre-vote first. "transfer" is requested by the leader
 * and bypasses leader leases.
 */
export type Campaign = "pre-election" | "election" | "transfer";

/**
 * Context of the vote requests in a leadership transfer. Shared between messages and never
 * modified.
 */
const TRANSFER_CONTEXT = latin1ToBytes("CampaignTransfer");

/**
 * Whether a vote request bypasses leader leases. It does if the leader itself requested the
 * election to transfer leadership.
 */
export function isForced(message: Message): boolean {
  const { context } = message;
  return (
    context !== null &&
    context.length === TRANSFER_CONTEXT.length &&
    context.every((byte, i) => byte === TRANSFER_CONTEXT[i])
  );
}

/**
 * Starts a campaign unless this member is the leader, is not promotable, or has a committed but
 * unapplied conf change.
 */
export function maybeCampaign(core: Core, kind: Campaign): void {
  const { events, id, term } = core;
  if (core.role === "leader") {
    events.event({ kind: "campaign-ignored-leader", id });
    return;
  }
  if (!core.isPromotable()) {
    events.event({ kind: "campaign-unpromotable", id });
    return;
  }
  // Campaigning with a committed but unapplied conf change could elect a second leader.
  const range = { to: core.log.committed, pageBytes: core.config.maxApplyingBytes };
  if (core.log.hasUnapplied(isConfChangeEntry, range)) {
    events.event({ kind: "campaign-pending-conf-change", id, term });
    return;
  }
  events.event({ kind: "election-starts", id, term });
  campaign(core, kind);
}

function campaign(core: Core, kind: Campaign): void {
  if (kind === "pre-election") core.becomePreCandidate();
  else core.becomeCandidate();
  const isPoll = kind === "pre-election";
  const type = isPoll ? MessageType.MsgPreVote : MessageType.MsgVote;
  const term = isPoll ? core.term + 1 : core.term;
  const last = lastPosition(core);
  for (const to of allVoters(core.tracker.configuration)) {
    if (to === core.id) {
      // Like any other vote, the local vote is counted only once it is durable.
      const vote = createMessage(responseType(type), to);
      vote.term = term;
      core.send(vote);
      continue;
    }
    core.events.event({ kind: "vote-requested", id: core.id, last, type, to, term: core.term });
    const request = createMessage(type, to);
    request.term = term;
    request.index = last.index;
    request.logTerm = last.term;
    if (kind === "transfer") request.context = TRANSFER_CONTEXT;
    core.send(request);
  }
}

/**
 * Whether to ignore a vote request with a higher term because a live leader is known. This stops a
 * partitioned or removed member from deposing the leader.
 */
export function isHeldByLease(core: Core, message: Message): boolean {
  const { checkQuorum, electionTicks } = core.config;
  if (!checkQuorum || core.lead === NONE || core.electionElapsed >= electionTicks) return false;
  if (isForced(message)) return false;
  core.events.event({
    kind: "vote-ignored-lease",
    id: core.id,
    last: lastPosition(core),
    vote: core.vote,
    message,
    term: core.term,
    remainingTicks: electionTicks - core.electionElapsed,
  });
  return true;
}

/**
 * Responds to a vote or pre-vote request. Runs in any role, including on learners and non-members.
 */
export function handleVoteRequest(core: Core, message: Message): void {
  const isPoll = message.type === MessageType.MsgPreVote;
  const canVote =
    core.vote === message.from ||
    (core.vote === NONE && core.lead === NONE) ||
    (isPoll && message.term > core.term);
  if (!canVote || !core.log.isUpToDate({ term: message.logTerm, index: message.index })) {
    rejectVote(core, message);
    return;
  }
  core.events.event({
    kind: "vote-cast",
    id: core.id,
    last: lastPosition(core),
    vote: core.vote,
    message,
    term: core.term,
  });
  const response = createMessage(responseType(message.type), message.from);
  // Respond with the requested term, because a pre-vote is for the next term. A grant with the
  // local term would look stale.
  response.term = message.term;
  core.send(response);
  if (!isPoll) {
    core.electionElapsed = 0;
    core.vote = message.from;
    return;
  }
  // Two pre-candidates that grant each other's pre-votes would both become candidates and split the
  // vote. A pre-vote is not binding, so it is safe to abandon.
  if (core.config.yieldPreVotes && core.role === "pre-candidate" && message.from > core.id) {
    core.events.event({ kind: "poll-yielded", id: core.id, to: message.from, term: core.term });
    core.becomeFollower(core.term, NONE);
  }
}

/**
 * Rejects a vote request. The rejection carries the local term, so that a lagging candidate learns
 * the current term.
 */
export function rejectVote(core: Core, message: Message): void {
  core.events.event({
    kind: "vote-rejected",
    id: core.id,
    last: lastPosition(core),
    vote: core.vote,
    message,
    term: core.term,
  });
  // At term 0 there is no term to report. The candidate will retry.
  if (core.term === 0) return;
  const response = createMessage(responseType(message.type), message.from);
  response.term = core.term;
  response.reject = true;
  core.send(response);
}

/** Handles a response to this candidate's vote or pre-vote request. */
export function handleVoteResponse(core: Core, message: Message): void {
  const { events, id, tracker } = core;
  const { type, from } = message;
  const isGranted = !message.reject;
  events.event({ kind: "vote-received", id, type, from, term: core.term, isGranted });
  tracker.recordVote(from, isGranted);
  const { granted, rejected, result } = tracker.tallyVotes();
  events.event({ kind: "votes-counted", id, type, granted, rejected });
  switch (result) {
    case "won":
      if (core.role === "pre-candidate") {
        campaign(core, "election");
      } else {
        core.becomeLeader();
        broadcastAppend(core);
      }
      return;
    case "lost":
      core.becomeFollower(core.term, NONE);
      return;
    case "pending":
      return;
  }
}

/** Makes the leader step down unless a quorum has been active within the last election timeout. */
export function checkQuorum(core: Core): void {
  const { tracker } = core;
  if (!tracker.isQuorumActive()) {
    core.events.event({ kind: "quorum-lost", id: core.id });
    core.becomeFollower(core.term, NONE);
  }
  for (const progress of tracker.members) {
    if (progress.id !== core.id) progress.recentActive = false;
  }
}

function lastPosition(core: Core): LogPosition {
  return { term: core.log.lastTerm(), index: core.log.lastIndex() };
}

function responseType(type: number): number {
  return type === MessageType.MsgPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
}
