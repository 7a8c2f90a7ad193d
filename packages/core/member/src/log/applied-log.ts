/** Read-only access to the log for code outside the member, such as audit and backup. */

import type { raftpb } from "@kvorum/proto";
import type { LogRetention } from "@kvorum/storage";
import type { ApplyOutcome } from "@kvorum/store";

/**
 * Receives each applied entry. The listener runs during apply, so it must be fast and must not
 * throw or call the member. It must copy any bytes of the entry that it needs later.
 * @param isAutomatic - true if this member proposed the entry without a client request: an expiry,
 *   an automatic compaction, an alarm or a version change.
 */
export type AppliedListener = (
  entry: raftpb.Entry,
  outcome: ApplyOutcome,
  isAutomatic: boolean,
) => void;

/**
 * Limit on the request IDs that are marked as automatic. A proposal discarded by a leader change is
 * never applied, so the oldest marks are evicted at this limit.
 */
const MAX_AUTOMATIC_MARKS = 65_536;

export class AppliedLog {
  readonly #listeners: AppliedListener[] = [];
  readonly #retentions: LogRetention[] = [];
  readonly #automatic = new Set<bigint>();

  get retentions(): readonly LogRetention[] {
    return this.#retentions;
  }

  /**
   * Calls `listener` for each entry that changes the store. Entries that are covered by a snapshot
   * from the leader are not reported.
   */
  listen(listener: AppliedListener): void {
    this.#listeners.push(listener);
  }

  /** Registers a retention rule that keeps WAL segments in excess of `--max-wals`. */
  retain(retention: LogRetention): void {
    this.#retentions.push(retention);
  }

  markAutomatic(requestId: bigint): void {
    if (this.#listeners.length === 0) return;
    const marks = this.#automatic.add(requestId);
    if (marks.size > MAX_AUTOMATIC_MARKS) marks.delete(marks.values().next().value!);
  }

  applied(entry: raftpb.Entry, outcome: ApplyOutcome): void {
    if (this.#listeners.length === 0 || outcome.isReplay) return;
    const isAutomatic = this.#automatic.size > 0 && this.#automatic.delete(outcome.requestId);
    for (const listener of this.#listeners) listener(entry, outcome, isAutomatic);
  }
}
