/**
 * Applies each committed entry to the store once, in index order, and passes the outcome to the
 * entry's waiter.
 *
 * Applying is time-sliced. When a slice expires, the remaining entries and the rest of a long entry
 * (`Store.startApply`) are applied in later event-loop iterations. Reads between slices see what
 * has been applied so far. The first run has no time limit, because no client is served yet.
 */

import { assert, type Clock, type Scheduler } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import { payloadSizeBytes, type RawNode } from "@kvorum/raft";
import type { ApplyOutcome, Store } from "@kvorum/store";
import type { EntryTimes } from "../common/entry-times.ts";
import { ApplySlice } from "./apply-slice.ts";
import type { PendingRequests } from "./pending-requests.ts";

/** The committed entries that have not been applied. */
export interface ApplyBacklog {
  /** Includes the entries that the leader has not sent yet. Not positive on the leader itself. */
  readonly unappliedCount: number;
  /** The size of the entries that are ready to be applied. */
  readonly queuedBytes: number;
  resume(): void;
}

export interface ApplyEvents {
  /** Called before each entry. If it returns false, applying pauses until `backlog.resume`. */
  admit(entry: raftpb.Entry, backlog: ApplyBacklog): boolean;
  /** Called after each entry is applied, before its waiter is settled. */
  applied(outcome: ApplyOutcome, entry: raftpb.Entry): void;
  /**
   * Called with the duration of each apply slice, after the slice's waiters are settled. More
   * entries may remain to be applied.
   */
  batchApplied(durationMs: number): void;
}

export interface ApplyQueueOptions {
  readonly node: Pick<RawNode, "step" | "applyConfChange" | "storedIndex">;
  readonly store: Pick<Store, "startApply" | "resumeApply" | "setConfState" | "watchHub">;
  readonly proposals: Pick<PendingRequests, "take">;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Set if requests are traced. */
  readonly entryTimes?: EntryTimes | undefined;
  /** The store reflects all entries up to this index. */
  readonly appliedIndex: number;
  /** Runs a later slice and processes the resulting raft effects. */
  readonly run: (turn: () => void) => void;
}

export class ApplyQueue implements ApplyBacklog {
  queuedBytes = 0;
  isPaused = false;
  #committedIndex = 0;
  readonly #options: ApplyQueueOptions;
  readonly #slice: ApplySlice;
  /** Set by `attach`, before the first entry. */
  #events!: ApplyEvents;
  /**
   * Pending apply messages from raft. Applying resumes at entry `#position` of the first message.
   */
  #waiting: raftpb.Message[] = [];
  #position = 0;
  /** Whether the entry at `#position` is partially applied. */
  #isEntryStarted = false;
  #appliedIndex: number;
  #settledIndex: number;
  #changesCount = 0;
  #isFirstRun = true;
  /** Whether `add` is running, which means that the effect loop is also on the call stack. */
  #isAdding = false;
  #whenEmpty: (() => void)[] = [];

  constructor(options: ApplyQueueOptions) {
    this.#options = options;
    this.#slice = new ApplySlice(options.clock);
    this.#appliedIndex = options.appliedIndex;
    this.#settledIndex = options.appliedIndex;
  }

  attach(events: ApplyEvents): void {
    this.#events = events;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }
  /** The last index that was reported to raft as applied. */
  get settledIndex(): number {
    return this.#settledIndex;
  }
  /** Number of configuration changes applied since startup. */
  get changesCount(): number {
    return this.#changesCount;
  }
  get isFirstRun(): boolean {
    return this.#isFirstRun;
  }
  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }
  /** Whether an entry is partially applied and continues in a later event-loop iteration. */
  get isInLongEntry(): boolean {
    return this.#isEntryStarted;
  }

  get unappliedCount(): number {
    return this.#committedIndex - this.#appliedIndex;
  }

  /** Records that the cluster has committed the entries up to `index`. */
  expect(index: number): void {
    if (index > this.#committedIndex) this.#committedIndex = index;
  }

  resume(): void {
    this.isPaused = false;
    this.#options.scheduler.run("apply", this.#task);
  }

  /**
   * Queues a MsgStorageApply from raft. Its responses are passed back to raft once all of its
   * entries are applied.
   */
  add(message: raftpb.Message): void {
    this.#waiting.push(message);
    this.queuedBytes += payloadSizeBytes(message.entries);
    if (this.#waiting.length > 1) return;
    if (this.#isFirstRun) {
      let hasMore = true;
      while (hasMore) hasMore = this.#apply(Number.POSITIVE_INFINITY);
      return;
    }
    this.#isAdding = true;
    try {
      this.#options.scheduler.run("apply", this.#task);
    } finally {
      this.#isAdding = false;
    }
  }

  /** Enables time slicing, because clients are served from now on. */
  endFirstRun(): void {
    this.#isFirstRun = false;
  }

  /** Calls `action` when nothing is left to apply; synchronously if the queue is already empty. */
  whenEmpty(action: () => void): void {
    if (this.isEmpty) action();
    else this.#whenEmpty.push(action);
  }

  /** Resumes applying from `index` after a snapshot has replaced the store. */
  continueFrom(index: number): void {
    assert(this.isEmpty, "the store was replaced while entries were waiting to be applied");
    assert(index > this.#appliedIndex, "a snapshot is not newer than the applied index");
    this.#appliedIndex = this.#settledIndex = index;
  }

  stop(): void {
    this.#options.scheduler.cancel(this.#task);
  }

  /** Applies waiting entries until the deadline. Returns true if another slice is needed. */
  #apply(deadlineMs: number): boolean {
    const { clock, entryTimes, node, store } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#slice.begin(deadlineMs);
    const { watchHub } = store;
    watchHub.hold();
    while (this.#waiting.length > 0) {
      const { entries, responses } = this.#waiting[0]!;
      if (this.#position === entries.length) {
        this.#waiting.shift();
        this.#position = 0;
        this.#settledIndex = this.#appliedIndex;
        entryTimes?.applied(this.#appliedIndex);
        for (const response of responses) node.step(response);
        continue;
      }
      const entry = entries[this.#position]!;
      const shouldYield = this.#slice.shouldYieldBefore(entry.Data?.length ?? 0);
      if (shouldYield || watchHub.shouldRelease) break;
      this.isPaused = !this.#isEntryStarted && !this.#events.admit(entry, this);
      if (this.isPaused || !this.#applyEntry(entry, nowMs)) break;
    }
    watchHub.release();
    this.#events.batchApplied(clock.monotonicMs() - nowMs);
    if (this.#waiting.length > 0) return !this.isPaused;
    for (const action of this.#whenEmpty.splice(0)) action();
    return false;
  }

  /** Applies an entry. Returns false if it is only partially applied. */
  #applyEntry(entry: raftpb.Entry, nowMs: number): boolean {
    const { clock, entryTimes, node, proposals, store } = this.#options;
    assert(entry.Index === this.#appliedIndex + 1, "committed entries are not consecutive");
    if (!this.#isEntryStarted) entryTimes?.applying(entry.Index, clock.monotonicMs());
    const outcome = this.#isEntryStarted
      ? store.resumeApply(this.#slice.shouldYield)
      : store.startApply(
          { index: entry.Index, term: entry.Term, type: entry.Type, data: entry.Data },
          { nowMs },
          this.#slice.shouldYield,
        );
    this.#isEntryStarted = outcome === null;
    if (outcome === null) return false;
    this.#position++;
    this.queuedBytes -= entry.Data?.length ?? 0;
    this.#appliedIndex = entry.Index;
    if (outcome.confChange !== null) {
      assert(entry.Index <= node.storedIndex, "a membership change is applied before its sync");
      this.#changesCount++;
      store.setConfState(node.applyConfChange(outcome.confChange));
    }
    this.#events.applied(outcome, entry);
    if (outcome.requestId !== 0n) proposals.take(outcome.requestId)?.settled(outcome, entry.Data);
    return true;
  }

  readonly #task = (deadlineMs: number): boolean => {
    if (this.#isAdding) return this.#apply(deadlineMs);
    let hasMore = false;
    this.#options.run(() => {
      hasMore = this.#apply(deadlineMs);
    });
    return hasMore;
  };
}
