/**
 * Detects a watch that resumes at a revision from before a restore. Such a watch would silently skip
 * every write until the cluster reaches that revision again. docs/spec/api.md 4.
 */

import type { Timers } from "@kvorum/base";
import { hasRestoreMark } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";

/** The delay before a failed read index is requested again. */
const RETRY_MS = 100;

/** A watcher that a stream has just created. */
interface NewWatcher {
  readonly startRevision: number;
  isActive(): boolean;
  /** Cancels the watcher as compacted. */
  cancel(compactRevision: number): void;
}

/** Cancels the watcher if the store was restored and the cluster has not reached its start. */
export function cancelIfRevisionLost(
  member: Pick<GrpcMember, "store" | "afterReadIndex">,
  timers: Timers,
  watcher: NewWatcher,
): void {
  const isAhead = (): boolean =>
    watcher.isActive() && watcher.startRevision > member.store.revision + 1;
  if (!isAhead() || !hasRestoreMark(member.store.backend)) return;
  // The member may only be behind the one that the client used before.
  member.afterReadIndex((error) => {
    if (!isAhead() || error?.code === "Stopped") return;
    if (error === null) watcher.cancel(member.store.revision + 1);
    else timers.after(RETRY_MS, () => cancelIfRevisionLost(member, timers, watcher));
  });
}
