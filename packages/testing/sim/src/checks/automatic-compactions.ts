/**
 * Checks that a periodic compaction keeps its window of history. It also adds the compaction to the
 * history, whose checkers otherwise accept only those that a client has requested.
 */

import type { Store } from "@kvorum/store";
import type { HistoryRecorder } from "@kvorum/testkit";
import { followEntries } from "./applied-entries.ts";

/** The client number under which the compactions are recorded. */
export const COMPACTION_CLIENT = 1001;

export interface AutomaticCompactionsOptions {
  /** The window in true time, as measured by the fastest clock. */
  readonly windowMs: number;
  readonly recorder: HistoryRecorder;
  readonly nowMs: () => number;
  readonly violation: (text: string) => void;
}

export class AutomaticCompactions {
  count = 0;
  readonly #options: AutomaticCompactionsOptions;
  /** When each revision was first applied. A new store has revision 1. */
  readonly #appliedMs = new Map([[1, 0]]);

  constructor(options: AutomaticCompactionsOptions) {
    this.#options = options;
  }

  follow(member: string, store: Store): void {
    followEntries(store, {
      before: () => {},
      applied: (_entry, { compaction }) => {
        const { revision, compactRevision } = store;
        if (!this.#appliedMs.has(revision)) this.#appliedMs.set(revision, this.#options.nowMs());
        if (compaction !== null) this.#compacted(member, compactRevision);
      },
    });
  }

  #compacted(member: string, revision: number): void {
    const { recorder, violation, windowMs } = this.#options;
    const outcomes = recorder.history.operations
      .filter(({ method, request }) => method === "Compact" && request.revision === revision)
      .map(({ outcome }) => outcome);
    if (outcomes.includes("done") || outcomes.includes("unknown")) return;
    // An open request may be this compaction, or may be rejected because of it.
    const isAutomatic = !outcomes.includes("open");
    if (isAutomatic) this.count++;
    const nowMs = this.#options.nowMs();
    const ageMs = nowMs - (this.#appliedMs.get(revision) ?? 0);
    if (isAutomatic && ageMs < windowMs)
      violation(`revision ${revision} was compacted after ${ageMs} ms, instead of ${windowMs} ms`);
    const operation = recorder.callAny(
      { method: "Compact", request: { revision, physical: false } },
      { client: COMPACTION_CLIENT, member, nowMs },
    );
    recorder.unknown(operation, "automatic compaction", nowMs);
  }
}
