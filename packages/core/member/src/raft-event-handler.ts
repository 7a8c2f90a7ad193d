/**
 * Dispatches raft events (an applied entry, a new leader, a replaced store) to the member's
 * components. The loop calls the handlers in event order, and components are notified only from
 * here.
 */

import { RequestError, raftpb } from "@kvorum/proto";
import type { ApplyOutcome } from "@kvorum/store";
import type { MemberMetrics } from "./common/member-metrics.ts";
import { promoteLessor } from "./leases/lease-promotion.ts";
import type { ApplyBacklog } from "./log/apply-queue.ts";
import { goDuration } from "./log/apply-timing.ts";
import type { EffectLoopEvents } from "./log/effect-loop.ts";
import { StallLog } from "./log/stall-log.ts";
import type { MemberParts } from "./parts.ts";

/**
 * How long a member keeps running after applying its own removal, so that peers learn that the
 * removal is committed.
 */
const REMOVAL_DELAY_MS = 1000;

/** A WAL sync that takes longer than this is logged, as in etcd. */
const SLOW_SYNC_MS = 1000;

export class RaftEventHandler implements EffectLoopEvents {
  readonly #parts: MemberParts;
  readonly #metrics: MemberMetrics;
  readonly #stallLog: StallLog;

  /** The last term whose first entry was applied while that term was current. */
  #startedTerm = -1;
  /** The term of the last applied entry or snapshot. */
  #appliedTerm = 0;
  /** The current leader, or 0 for none. */
  #leaderId = 0n;

  constructor(parts: MemberParts, metrics: MemberMetrics) {
    this.#parts = parts;
    this.#metrics = metrics;
    this.#stallLog = new StallLog(parts.logger);
  }

  // Entries ----------------------------------------------------------------------------------

  admit(entry: raftpb.Entry, backlog: ApplyBacklog): boolean {
    const { background, store } = this.#parts;
    // After a restart, the log starts with entries that the store already has.
    if (entry.Index <= store.appliedIndex) return true;
    return background.pacing.admit(entry.Data?.length ?? 0, backlog);
  }

  applied(outcome: ApplyOutcome, entry: raftpb.Entry): void {
    const { appliedLog, applyTiming, duties, leadership, logger, loop, background, waiters } =
      this.#parts;
    if (outcome.fault !== null) {
      logger.warn("skipped an invalid log entry", {
        index: entry.Index,
        reason: outcome.fault,
      });
    }
    if (outcome.requestField !== 0) {
      applyTiming.count(outcome.requestField, outcome.error === null);
    }
    appliedLog.applied(entry, outcome);
    background.snapshots.applied(entry.Index, entry.Term);
    if (outcome.raiseNoSpace) duties.alarms.raiseNoSpace();
    if (outcome.compaction !== null) background.compactions.wake();
    if (outcome.confChange !== null) this.#onConfChange(outcome, entry, outcome.confChange);
    if (entry.Term > this.#appliedTerm) this.#onTermApplied(entry.Term);
    // A term's first entry is empty, but raft also replaces a rejected conf change with an empty
    // entry.
    const isEmpty = entry.Type === raftpb.EntryType.EntryNormal && entry.Data === null;
    if (!isEmpty || entry.Term !== loop.term || entry.Term === this.#startedTerm) return;
    this.#startedTerm = entry.Term;
    if (leadership.isLeader) this.#onLeading();
    waiters.failOrphaned();
    this.#parts.membership.failOrphaned();
  }

  #onTermApplied(term: number): void {
    this.#appliedTerm = term;
    this.#parts.loop.requeueLost(term);
  }

  batchApplied(durationMs: number): void {
    const { applyTiming, duties, loopHolds, background } = this.#parts;
    duties.version.follow();
    applyTiming.finish(durationMs);
    loopHolds.note("apply", durationMs);
    background.batchApplied();
  }

  walSynced(durationMs: number, isInline: boolean, writeMs: number): void {
    const { logger, loopHolds, background } = this.#parts;
    this.#metrics.walWriteDuration.observe(writeMs / 1000);
    this.#metrics.walFsyncDuration.observe(durationMs / 1000);
    if (durationMs > SLOW_SYNC_MS) {
      logger.warn("slow fdatasync", {
        took: goDuration(durationMs),
        "expected-duration": goDuration(SLOW_SYNC_MS),
      });
    }
    this.#stallLog.synced(durationMs);
    this.#parts.leadership.walSynced();
    if (isInline) loopHolds.note("wal_fsync", durationMs);
    background.snapshots.afterSync();
  }

  #onConfChange(outcome: ApplyOutcome, entry: raftpb.Entry, change: raftpb.ConfChange): void {
    const { links, membership, background } = this.#parts;
    background.configurationChanged(entry.Index);
    if (outcome.error === null) links.changed(change.nodeId);
    membership.applied(outcome);
    this.#onMembersChanged();
  }

  #onMembersChanged(): void {
    const { selfRemoval, duties, id, leadership, store } = this.#parts;
    leadership.configurationChanged();
    if (store.members.isRemoved(id)) selfRemoval.leave(REMOVAL_DELAY_MS);
    duties.publication.check();
  }

  // Leaders ----------------------------------------------------------------------------------

  leaderChanged(leaderId: bigint): void {
    const { duties, failover, leadership, leases, node, store, transfer, waiters } = this.#parts;
    const wasLeader = leadership.isLeader;
    // Unbound proposals survive a leadership transfer, because the old leader relays them.
    const isLost = wasLeader || leadership.hasLeaderTimedOut || failover.isRecent;
    if (this.#leaderId !== 0n && isLost) this.#markOrphaned();
    // A learner receives no vote request, so it assumes a transfer if the last leader was responsive.
    if (node.isLearner && !isLost) waiters.markTransferred(node.term - 1, false);
    this.#logLeaderChange(leaderId);
    leadership.leaderChanged(leaderId);
    this.#updateHold();
    if (wasLeader && !leadership.isLeader) store.lessor.demote();
    if (leaderId !== 0n && !leadership.isLeader) this.#parts.leaseCheckpoints.following(leaderId);
    transfer.leaderChanged(leaderId);
    if (leaderId !== 0n) leases.leaderChanged();
    duties.publication.check();
  }

  #updateHold(): void {
    const { leadership, loop } = this.#parts;
    loop.holdClientWrites(leadership.holdsClientWrites);
    loop.retryProposals();
  }

  #markOrphaned(): void {
    const { loop, membership, waiters } = this.#parts;
    waiters.markOrphaned();
    membership.markOrphaned(loop.queuedChangeIds);
  }

  /**
   * Logs a leader change with the same message as etcd, because scripts and log alerts search for
   * it.
   */
  #logLeaderChange(leaderId: bigint): void {
    const { id, logger, node } = this.#parts;
    const [from, to] = [this.#leaderId.toString(16), leaderId.toString(16)];
    let change = `changed leader from ${from} to ${to}`;
    if (leaderId === 0n) change = `lost leader ${from}`;
    else if (this.#leaderId === 0n) change = `elected leader ${to}`;
    this.#leaderId = leaderId;
    logger.named("raft").info(`raft.node: ${id.toString(16)} ${change} at term ${node.term}`);
  }

  /**
   * Called when the first entry of this leader's term is applied. From then on, this member may act
   * as the leader.
   */
  #onLeading(): void {
    const { clock, duties, failover, failure, jobs, settings, store } = this.#parts;
    // A former leader that runs Go etcd or an earlier release acknowledges renewals until it detects
    // that it is partitioned, so extend all leases by that period. After an early election, also
    // extend them by the election timeout that was skipped.
    const extendMs = (failover.isRecent ? 2 : 1) * settings.electionTimeoutMs;
    const failed = failure.report;
    const ignoresCheckpoints = this.#parts.leaseCheckpoints.mayBeStale;
    promoteLessor({ lessor: store.lessor, jobs, clock, extendMs, ignoresCheckpoints, failed });
    duties.leading();
  }

  /** Called after each tick, once the effects of the tick have been executed. */
  ticked(nowMs: number): void {
    const { leadership, loop, proposer, requestTimeoutMs, walCatchUp } = this.#parts;
    const { leaderSilenceMs, isolation } = leadership;
    this.#stallLog.tick(loop.syncAgeMs);
    this.#updateHold();
    this.#parts.deferredReads.tick();
    this.#parts.learnerLag.tick(nowMs);
    loop.commits.tick(nowMs, { leaderSilenceMs, isIsolated: isolation.state !== "connected" });
    if (leadership.isLeader) loop.commits.leading(nowMs);
    leadership.probeLeader(proposer.pendingCount > 0 || this.#parts.leases.isForwarding, nowMs);
    if (!loop.isInLongEntry) {
      const errorOf = (proposedMs: number, isQueued: boolean) =>
        leadership.timeoutError(proposedMs, isQueued);
      proposer.expire(nowMs - requestTimeoutMs, errorOf);
    }
    walCatchUp.tick(nowMs);
    this.#parts.background.tick();
  }

  // Other members ----------------------------------------------------------------------------

  send(messages: readonly raftpb.Message[]): void {
    this.#parts.links.send(messages);
  }

  proposalCapacityOf(leaderId: bigint): number {
    return this.#parts.links.proposalCapacityOf(leaderId);
  }

  mayHaveGo(): boolean {
    const { releases } = this.#parts;
    return releases.mayHaveGo || releases.mayHaveGoBefore37;
  }

  isBehind(): boolean {
    return this.#parts.leadership.isolation.state === "behind";
  }

  rejected(requestIds: readonly bigint[]): void {
    this.#parts.proposer.rejected(requestIds);
  }

  mayChange(change: raftpb.ConfChange): boolean {
    return this.#parts.membership.rejectionOf(change) === null;
  }

  snapshotTaken(index: number): void {
    this.#parts.background.snapshots.superseded(index);
  }

  replacingStore(): void {
    this.#metrics.snapshotApplyInProgress.set(1);
    this.#parts.largeReads.replacingStore();
    this.#parts.pacedHashes.stop();
    this.#parts.jobs.abortAll(new RequestError("Stopped"));
  }

  storeReplaced(snapshot: { readonly index: number; readonly term: number }): void {
    const { duties, jobs, links, background } = this.#parts;
    this.#metrics.snapshotApplyInProgress.set(0);
    // Abort jobs that started while the store was waiting to be replaced.
    this.#parts.pacedHashes.stop();
    jobs.abortAll(new RequestError("Stopped"));
    this.#parts.largeReads.storeReplaced();
    background.storeReplaced(snapshot);
    links.replaced();
    duties.publication.storeReplaced();
    this.#onMembersChanged();
    this.#parts.waiters.forbidResubmission();
    this.#onTermApplied(snapshot.term);
  }

  failed(error: unknown): void {
    this.#parts.failure.report(error);
  }
}
