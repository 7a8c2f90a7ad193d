/**
 * Decides whether the local member may defragment now, based on the status of all members. Pure.
 *
 * A member publishes `queued` and waits until no member ahead of it is queued. It then publishes
 * `defragment` and checks again before it starts. If two members do this concurrently, at least one
 * of them sees the other and returns to the queue.
 */

import type { MemberReport, PublishedStatus } from "@kvorum/server/extension";
import { LEADER_DELAY_MS, MAX_LAG_ENTRIES, RETRY_INTERVAL_MS } from "./limits.ts";
import { sectionOf } from "./section.ts";

export type Clearance = "proceed" | "wait" | "unhealthy";

export function defragClearance(
  reports: readonly MemberReport[],
  { isUrgent, queuedMs }: { readonly isUrgent: boolean; readonly queuedMs: number },
): Clearance {
  const local = reports.find(({ isLocal }) => isLocal);
  if (local?.state !== "reported") return "unhealthy";
  const isHealthy = reports.every(
    (report) => report.member.isLearner || isVoterHealthy(report, local.status),
  );
  if (!isHealthy && !isUrgent) return "unhealthy";
  const others = reports.filter((report) => report !== local && sectionOf(report) !== null);
  const isLeader = ({ member }: MemberReport) => member.ID.toString(16) === local.status.leaderId;
  if (isLeader(local) && others.length > 0 && queuedMs < LEADER_DELAY_MS) return "wait";
  const isAhead = (other: MemberReport): boolean =>
    isLeader(local) || (!isLeader(other) && other.member.ID < local.member.ID);
  const mustWait = others.some((other) => {
    const { activity, blocker } = sectionOf(other)!;
    if (activity === "defragment") return true;
    if (activity === "queued") return isAhead(other);
    // The cluster has just become healthy, and the other member will notice at its next check.
    return (
      blocker === "unhealthy" && isAhead(other) && !isUrgent && queuedMs < 2 * RETRY_INTERVAL_MS
    );
  });
  return mustWait ? "wait" : "proceed";
}

/** A Go member publishes no status, so it is treated as healthy if it responds. */
function isVoterHealthy(report: MemberReport, local: PublishedStatus): boolean {
  if (report.state !== "reported") return report.state === "unsupported";
  const { appliedIndex, isDiskStalled, isServing, leaderId } = report.status;
  if (isDiskStalled) return false;
  return isServing && leaderId !== "0" && local.committedIndex - appliedIndex <= MAX_LAG_ENTRIES;
}
