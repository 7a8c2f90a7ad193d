/**
 * Elections: campaigning, handling vote requests and counting votes. docs/spec/raft.md 8.1 to 8.7.
 */

import { latin1ToBytes } from "@kvorum/base";
import { isConfChangeEntry } from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import { hex, messageTypeName } from "./logging.ts";
import { createMessage, type Message, MessageType, NONE } from "./messages.ts";
import { broadcastAppend } from "./sending.ts";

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
  const { term } = core;
  if (core.role === "leader") {
    core.logger.debug("ignoring MsgHup because already leader");
    return;
  }
  if (!core.isPromotable()) {
    core.logger.warn("is unpromotable and can not campaign");
    return;
  }
  // Campaigning with a committed but unapplied conf change could elect a second leader.
  const range = { to: core.log.committed, pageBytes: core.config.maxApplyingBytes };
  if (core.log.hasUnapplied(isConfChangeEntry, range)) {
    core.logger.warn(
      `cannot campaign at term ${term} since there are still pending configuration changes to ` +
        "apply",
    );
    return;
  }
  core.logger.info(`is starting a new election at term ${term}`);
  campaign(core, kind);
}

function campaign(core: Core, kind: Campaign): void {
  if (kind === "pre-election") core.becomePreCandidate();
  else core.becomeCandidate();
  const isPoll = kind === "pre-election";
  const type = isPoll ? MessageType.MsgPreVote : MessageType.MsgVote;
  const term = isPoll ? core.term + 1 : core.term;
  const last = { term: core.log.lastTerm(), index: core.log.lastIndex() };
  for (const to of core.tracker.configuration.voters) {
    if (to === core.id) {
      // Like any other vote, the local vote is counted only once it is durable.
      const vote = createMessage(responseType(type), to);
      vote.term = term;
      core.send(vote);
      continue;
    }
    core.logger.info(
      `[logterm: ${last.term}, index: ${last.index}] sent ${messageTypeName(type)} request to ` +
        `${hex(to)} at term ${core.term}`,
    );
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
  core.logger.info(
    `${voteText(core, "ignored", message)}: lease is not expired (remaining ticks: ` +
      `${electionTicks - core.electionElapsed})`,
  );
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
  core.logger.info(voteText(core, "cast", message));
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
    core.logger.info(`yields its pre-vote to ${hex(message.from)} at term ${core.term}`);
    core.becomeFollower(core.term, NONE);
  }
}

/**
 * Rejects a vote request. The rejection carries the local term, so that a lagging candidate learns
 * the current term.
 */
export function rejectVote(core: Core, message: Message): void {
  core.logger.info(voteText(core, "rejected", message));
  // At term 0 there is no term to report. The candidate will retry.
  if (core.term === 0) return;
  const response = createMessage(responseType(message.type), message.from);
  response.term = core.term;
  response.reject = true;
  core.send(response);
}

/** Handles a response to this candidate's vote or pre-vote request. */
export function handleVoteResponse(core: Core, message: Message): void {
  const { tracker } = core;
  const { type, from } = message;
  const isGranted = !message.reject;
  core.logger.info(
    `received ${messageTypeName(type)}${isGranted ? "" : " rejection"} from ${hex(from)} at ` +
      `term ${core.term}`,
  );
  tracker.recordVote(from, isGranted);
  const { granted, rejected, result } = tracker.tallyVotes();
  core.logger.info(
    `has received ${granted} ${messageTypeName(type)} votes and ${rejected} vote rejections`,
  );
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
    core.logger.warn("stepped down to follower since quorum is not active");
    core.becomeFollower(core.term, NONE);
  }
  for (const progress of tracker.members) {
    if (progress.id !== core.id) progress.recentActive = false;
  }
}

function voteText(core: Core, action: "cast" | "rejected" | "ignored", request: Message): string {
  const { log, vote, term } = core;
  return (
    `[logterm: ${log.lastTerm()}, index: ${log.lastIndex()}, vote: ${hex(vote)}] ` +
    `${action} ${messageTypeName(request.type)} ${action === "cast" ? "for" : "from"} ` +
    `${hex(request.from)} [logterm: ${request.logTerm}, index: ${request.index}] at term ${term}`
  );
}

function responseType(type: number): number {
  return type === MessageType.MsgPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
}
