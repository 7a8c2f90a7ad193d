/** Read-only access to the log for code outside the member, such as audit and backup. */

import type { raftpb } from "@kvorum/proto";
import type { LogRetention } from "@kvorum/storage";
import type { ApplyOutcome } from "@kvorum/store";

/**
 * Runs inside apply, so it must be fast and must not throw or call the member. Copy any bytes of
 * the entry that are needed later.
 */
export type AppliedListener = (entry: raftpb.Entry, outcome: ApplyOutcome) => void;

export class AppliedLog {
  readonly #listeners: AppliedListener[] = [];
  readonly #retentions: LogRetention[] = [];

  get retentions(): readonly LogRetention[] {
    return this.#retentions;
  }

  /** Reports each entry that changes the store. Entries within a leader's snapshot are not seen. */
  listen(listener: AppliedListener): void {
    this.#listeners.push(listener);
  }

  /** Keeps WAL segments beyond `--max-wals`. */
  retain(retention: LogRetention): void {
    this.#retentions.push(retention);
  }

  applied(entry: raftpb.Entry, outcome: ApplyOutcome): void {
    if (this.#listeners.length === 0 || outcome.isReplay) return;
    for (const listener of this.#listeners) listener(entry, outcome);
  }
}
