/**
 * Delivers events to watchers. `publish` delivers each revision to the synced watchers, at the cost
 * of one call each. `catchUp` runs in slices and serves the unsynced ones: watchers that started at
 * a past revision, watchers whose sink was full, and all watchers after a snapshot is installed.
 *
 * Each watcher receives every event that matches its range and filters from its start revision,
 * exactly once, in (revision, sub revision) order, with all events of a revision in one batch. If
 * the next events it needs have been compacted, it receives `compacted` instead.
 *
 * Invariants: `#nextRevision` is the last published revision plus one, and a synced watcher has
 * been offered everything below it. Sinks are called only from `publish` and `catchUp`, never from
 * `watch`, so the created response always comes first.
 *
 * Between `hold` and `release`, the events of consecutive revisions are collected per view and
 * delivered as one batch, with a part for each revision.
 *
 * A revision with many changes arrives in parts (`gather`), which are only scanned to find the
 * affected views. Once the revision is complete, the watchers of those views read it from the
 * history.
 *
 * This module does not handle watch ids, streams, created and canceled responses, progress timers
 * or permissions. docs/spec/api.md 4. Limits: watch-limits.ts.
 */

import { assert } from "@kvorum/base";
import type { HistoryReader, RevisionEvents, RevisionSink } from "../interfaces.ts";
import { CatchUpPass } from "./catch-up-pass.ts";
import { HeldEvents } from "./held-events.ts";
import { LiveBatches } from "./live-batches.ts";
import {
  CATCH_UP_EXAMINED,
  CATCH_UP_FIRST_COME_PASSES,
  CATCH_UP_SCANNED_EVENTS,
  CATCH_UP_STEP_EVENTS,
  CATCH_UP_WATCHERS,
  HELD_RESPONSES,
  REJECTED_BYTES,
  TURN_WATCHERS,
  type WatchLimits,
} from "./watch-limits.ts";
import { watchRejection } from "./watch-request.ts";
import { WatchTable, watchedKeys } from "./watch-table.ts";
import {
  ViewFlag,
  type WatchBatch,
  Watcher,
  WatcherState,
  type WatchRange,
  type WatchSink,
  type WatchView,
} from "./watcher.ts";
import { WatcherHeap, WatcherQueue } from "./watcher-queue.ts";

export interface WatchOptions {
  /** The key from the request. An empty key is treated as 0x00. The bytes are copied. */
  readonly key: Uint8Array;
  /**
   * The exclusive end of the range. An empty value selects only `key`, and a single 0x00 byte
   * selects all keys greater than or equal to `key`.
   */
  readonly rangeEnd: Uint8Array;
  /** The first revision to deliver, past or future. 0 means changes after the current revision. */
  readonly startRevision: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly id: bigint;
  readonly sink: WatchSink;
}

/**
 * The work left after `catchUp`: none ("idle"), only watchers with full sinks ("blocked"), or history to
 * read ("behind").
 */
export type CatchUpState = "idle" | "blocked" | "behind";

/** Values for etcd's watch metrics. The caller keeps the stream counters. */
export interface WatchCounters {
  /** etcd_debugging_mvcc_watcher_total */
  readonly watchersCount: number;
  /** etcd_debugging_mvcc_slow_watcher_total: behind or blocked. */
  readonly slowWatchersCount: number;
  /** etcd_debugging_mvcc_events_total: events accepted by sinks. */
  readonly eventsTotal: number;
  /** Events in batches that sinks rejected and that await a retry. */
  readonly rejectedEventsCount: number;
}

/** A catch-up pass in progress, which may span several calls to `catchUp`. */
interface RunningPass {
  readonly pass: CatchUpPass;
  /**
   * The watchers in the pass, which are in no queue. Those at or after `servedCount` have not been
   * served yet.
   */
  readonly participants: readonly Watcher[];
  servedCount: number;
  readonly fromRevision: number;
  isRead: boolean;
  readonly steps: Generator<void, boolean>;
}

/** A watcher that left the synced state during a delivery. */
interface Leaver {
  readonly watcher: Watcher;
  /**
   * The batch that the watcher's sink rejected. Null if the watcher was canceled or the delivery
   * budget ran out.
   */
  readonly rejected: WatchBatch | null;
  /** The first revision that was not delivered. */
  readonly firstRevision: number;
}

export class WatchHub implements RevisionSink {
  #history: HistoryReader;
  readonly #table = new WatchTable();
  readonly #future = new WatcherHeap();
  readonly #behind = new WatcherQueue();
  readonly #blocked = new WatcherQueue();
  #nextRevision: number;
  #passesCount = 0;
  #watchersCount = 0;
  #eventsTotal = 0;
  #rejectedEventsCount = 0;
  #rejectedBytes = 0;
  /** True inside `publish` or `catchUp`, while sinks may run. */
  #isDelivering = false;
  /** True inside `publish`, while the member lists of views must not change. */
  #isPublishing = false;

  // Scratch space for `publish`, empty between calls.
  readonly #batches = new LiveBatches();
  readonly #matches: WatchRange[] = [];
  readonly #touched: WatchView[] = [];
  readonly #touchedIndexes: number[][] = [];
  readonly #leavers: Leaver[] = [];
  readonly #arrivals: Watcher[] = [];

  /** Number of watchers that may still be served in this event-loop iteration. */
  #turnWatchersLeft = 0;
  readonly #turnWatchers: number;
  #isHolding = false;
  /** Number of responses that the revisions published since `hold` need. */
  #heldResponses = 0;
  /** Events not yet delivered to each view's synced watchers. */
  readonly #held = new Map<WatchView, HeldEvents>();

  /** The views affected by the revision being gathered. */
  readonly #gathered = new Set<WatchView>();
  #isGathering = false;

  #running: RunningPass | null = null;

  readonly #stepEvents: number;
  readonly #scannedEvents: number;
  readonly #maxRejectedBytes: number;

  /**
   * @param options.stepEvents - changes that one step of `catchUp` reads or encodes
   * @param options.turnWatchers - watchers served by one `publish`, or between `hold` and `release`
   */
  constructor(options: { history: HistoryReader; stepEvents?: number } & Partial<WatchLimits>) {
    this.#history = options.history;
    this.#turnWatchers = options.turnWatchers ?? TURN_WATCHERS;
    this.#stepEvents = options.stepEvents ?? CATCH_UP_STEP_EVENTS;
    this.#scannedEvents = options.scannedEvents ?? CATCH_UP_SCANNED_EVENTS;
    this.#maxRejectedBytes = options.rejectedBytes ?? REJECTED_BYTES;
    this.#nextRevision = options.history.revision + 1;
  }

  /** Number of watchers that `catchUp` must serve. If 0, there is no need to call it. */
  get slowWatchersCount(): number {
    const { participants, servedCount } = this.#running ?? NO_PASS;
    return this.#behind.size + this.#blocked.size + participants.length - servedCount;
  }

  get counters(): WatchCounters {
    return {
      watchersCount: this.#watchersCount,
      slowWatchersCount: this.slowWatchersCount,
      eventsTotal: this.#eventsTotal,
      rejectedEventsCount: this.#rejectedEventsCount,
    };
  }

  /** The last published revision. Every synced watcher has been offered all events up to it. */
  get revision(): number {
    return this.#nextRevision - 1;
  }

  /**
   * Starts a watch. Never calls the sink. A compacted start revision is not an error here;
   * `catchUp` reports it. The caller must call `watchRejection` first, because an invalid request
   * fails an assertion here.
   */
  watch(options: WatchOptions): Watcher {
    const rejection = watchRejection(options);
    assert(rejection === null, `watch should have been rejected: ${rejection}`);
    const { begin, end } = watchedKeys(options.key, options.rangeEnd);
    const flags =
      (options.noPut ? ViewFlag.noPut : 0) |
      (options.noDelete ? ViewFlag.noDelete : 0) |
      (options.prevKv ? ViewFlag.prevKv : 0);
    const view = this.#table.view(begin, end, flags);
    view.watchersCount++;
    this.#watchersCount++;
    const startRevision = options.startRevision;
    const watcher = new Watcher({
      id: options.id,
      sink: options.sink,
      view,
      nextRevision: startRevision === 0 ? this.#nextRevision : startRevision,
    });
    // If the store has not reached the requested start revision, treat it as a future revision,
    // even if it is the very next one. The watcher must not get a progress notification until the
    // store reaches that revision, because the notification would carry an older revision.
    if (startRevision >= this.#nextRevision) {
      watcher.state = WatcherState.future;
      this.#future.push(watcher);
    } else if (startRevision !== 0) {
      watcher.state = WatcherState.behind;
      this.#behind.push(watcher);
    } else if (this.#isPublishing) this.#arrivals.push(watcher);
    else this.#join(watcher);
    return watcher;
  }

  /** Cancels a watch. Its sink is not called again. Does nothing if the watch is already closed. */
  cancel(watcher: Watcher): void {
    const state = watcher.state;
    if (state === WatcherState.gone) return;
    watcher.state = WatcherState.gone;
    switch (state) {
      case WatcherState.synced:
        if (this.#isPublishing) {
          this.#leavers.push({ watcher, rejected: null, firstRevision: 0 });
        } else this.#leave(watcher);
        break;
      case WatcherState.future:
        this.#future.remove(watcher);
        break;
      case WatcherState.behind:
        this.#behind.noteRemoved();
        break;
      case WatcherState.blocked:
        this.#blocked.noteRemoved();
        break;
    }
    this.#forget(watcher);
  }

  /**
   * Whether the watcher has reached its start revision and its sink has accepted all matching
   * events up to `revision`. If so, a progress notification at that revision is valid.
   */
  isSynced(watcher: Watcher): boolean {
    return watcher.state === WatcherState.synced && !this.#held.has(watcher.view);
  }

  /**
   * Buffers events until `release`. Call it if several revisions may be published in one event-loop
   * iteration, and call `release` at the end of that iteration.
   */
  hold(): void {
    this.#isHolding = true;
    this.#heldResponses = 0;
    this.#turnWatchersLeft = this.#turnWatchers;
  }

  /** Whether so many responses are held that the caller should `release` them and yield. */
  get shouldRelease(): boolean {
    return this.#heldResponses >= HELD_RESPONSES;
  }

  /** Delivers the events published since `hold`. */
  release(): void {
    this.#isHolding = false;
    this.#deliverHeld();
    if (this.#arrivals.length > 0 && !this.#isGathering) this.#settleArrivals();
  }

  /** Delivers a new revision to all synced watchers. */
  publish(events: RevisionEvents): void {
    assert(!this.#isDelivering, "publish inside a delivery");
    if (events.revision < this.#nextRevision) {
      assert(false, `revision ${events.revision} published after ${this.revision}`);
    }
    this.#nextRevision = events.revision + 1;
    if (this.#watchersCount === 0) return;
    if (!this.#isHolding) this.#turnWatchersLeft = this.#turnWatchers;
    if (this.#future.firstRevision <= events.revision) {
      // Flush the held events first, so that watchers that start at this revision do not receive
      // older events.
      this.#deliverHeld();
      while (this.#future.firstRevision <= events.revision) this.#join(this.#future.pop());
    }
    this.#isDelivering = true;
    this.#isPublishing = true;
    this.#batches.begin(events);
    if (events.eventsCount === 1) this.#publishOne(events);
    else this.#publishMany(events);
    this.#batches.end();
    this.#isPublishing = false;
    this.#isDelivering = false;
    if (this.#leavers.length > 0) this.#settleLeavers();
    if (this.#arrivals.length > 0 && !this.#isHolding) this.#settleArrivals();
  }

  gather(events: RevisionEvents): void {
    assert(!this.#isDelivering, "gather inside a delivery");
    this.#deliverHeld();
    this.#isGathering = true;
    if (this.#watchersCount === 0) return;
    const matches = this.#matches;
    for (let index = 0; index < events.eventsCount; index++) {
      this.#table.collect(events.key(index), matches);
      const dropFlag = events.isTombstone(index) ? ViewFlag.noDelete : ViewFlag.noPut;
      for (let i = 0; i < matches.length; i++) {
        for (let view = matches[i]!.firstView; view !== null; view = view.next) {
          if (view.members !== null && (view.flags & dropFlag) === 0) this.#gathered.add(view);
        }
      }
      matches.length = 0;
    }
  }

  publishGathered(events: RevisionEvents): void {
    this.gather(events);
    const { revision } = events;
    this.#isGathering = false;
    this.#nextRevision = revision + 1;
    while (this.#future.firstRevision <= revision) this.#place(this.#future.pop());
    for (const view of this.#gathered) this.#leaveBehind(view, revision);
    this.#gathered.clear();
    this.#settleArrivals();
  }

  /** Makes the view's synced watchers catch up from the history, starting at `revision`. */
  #leaveBehind(view: WatchView, revision: number): void {
    const { members } = view;
    view.members = null;
    for (const watcher of members ?? []) {
      watcher.nextRevision = revision;
      this.#place(watcher);
    }
  }

  /**
   * Serves some unsynced watchers, for at most a few milliseconds. The result says when to call
   * again:
   * - "behind": soon, after yielding to other work.
   * - "blocked": when a sink has capacity, or after about 10 ms.
   * - "idle": only after `publish`, `watch` or `resynchronise`.
   */
  catchUp(): CatchUpState {
    assert(!this.#isDelivering, "catchUp inside a delivery");
    assert(!this.#isHolding, "catchUp while events are held");
    this.#isDelivering = true;
    let hasProgress = this.#retryBlocked();
    if (this.#readHistory()) hasProgress = true;
    this.#isDelivering = false;
    if (this.#running !== null) return "behind";
    if (this.#behind.size === 0) return this.#blocked.size === 0 ? "idle" : "blocked";
    return hasProgress ? "behind" : "blocked";
  }

  /**
   * Makes every watcher catch up from its current position after a snapshot has replaced the store.
   * No event is delivered twice.
   * @param history - the store's new history. Omit it if the object has not changed.
   */
  resynchronise(history: HistoryReader = this.#history): void {
    assert(!this.#isDelivering, "resynchronise inside a delivery");
    assert(!this.#isGathering, "the store is replaced while a revision is written");
    assert(!this.#isHolding, "the store is replaced while events are held");
    const formerNextRevision = this.#nextRevision;
    this.#history = history;
    this.#nextRevision = history.revision + 1;
    this.#abortPass();
    for (const range of this.#table.ranges()) {
      for (let view = range.firstView; view !== null; view = view.next) {
        this.#leaveBehind(view, formerNextRevision);
      }
    }
    while (this.#future.firstRevision < this.#nextRevision) this.#place(this.#future.pop());
  }

  // Live delivery ----------------------------------------------------------------------------

  #publishOne(events: RevisionEvents): void {
    const matches = this.#matches;
    this.#table.collect(events.key(0), matches);
    if (matches.length === 0) return;
    const dropFlag = events.isTombstone(0) ? ViewFlag.noDelete : ViewFlag.noPut;
    const batches = this.#batches;
    for (let i = 0; i < matches.length; i++) {
      for (let view = matches[i]!.firstView; view !== null; view = view.next) {
        if (view.members === null || (view.flags & dropFlag) !== 0) continue;
        this.#offer(view, batches.batch(view.flags, ONLY_FIRST));
      }
    }
    matches.length = 0;
  }

  #publishMany(events: RevisionEvents): void {
    const matches = this.#matches;
    const touched = this.#touched;
    for (let index = 0; index < events.eventsCount; index++) {
      this.#table.collect(events.key(index), matches);
      if (matches.length === 0) continue;
      const dropFlag = events.isTombstone(index) ? ViewFlag.noDelete : ViewFlag.noPut;
      for (let i = 0; i < matches.length; i++) {
        for (let view = matches[i]!.firstView; view !== null; view = view.next) {
          if (view.members === null || (view.flags & dropFlag) !== 0) continue;
          if (view.row < 0) {
            view.row = touched.length;
            touched.push(view);
            this.#touchedIndexes[view.row] ??= [];
          }
          this.#touchedIndexes[view.row]!.push(index);
        }
      }
      matches.length = 0;
    }
    const batches = this.#batches;
    for (let row = 0; row < touched.length; row++) {
      const view = touched[row]!;
      view.row = -1;
      this.#offer(view, batches.batch(view.flags, this.#touchedIndexes[row]!));
    }
    this.#touchedIndexes.length = Math.min(touched.length, KEPT_SCRATCH_ROWS);
    for (let row = 0; row < this.#touchedIndexes.length; row++) {
      if (this.#touchedIndexes[row]!.length > KEPT_SCRATCH_ROWS) this.#touchedIndexes[row] = [];
      else this.#touchedIndexes[row]!.length = 0;
    }
    touched.length = 0;
  }

  /** Delivers a revision's events to the view's synced watchers, or buffers them during a hold. */
  #offer(view: WatchView, batch: WatchBatch): void {
    if (!this.#isHolding) {
      this.#deliver(view, batch, batch.revision);
      return;
    }
    this.#heldResponses += Math.min(view.members!.length, this.#turnWatchers);
    const held = this.#held.get(view);
    if (held?.add(batch) === true) return;
    if (held !== undefined) this.#deliver(view, held.joined(), held.firstRevision);
    this.#held.set(view, new HeldEvents(batch));
  }

  #deliverHeld(): void {
    if (this.#held.size === 0) return;
    this.#isDelivering = this.#isPublishing = true;
    for (const [view, held] of this.#held) {
      this.#deliver(view, held.joined(), held.firstRevision);
    }
    this.#held.clear();
    this.#isDelivering = this.#isPublishing = false;
    if (this.#leavers.length > 0) this.#settleLeavers();
  }

  /**
   * Delivers a batch without changing the member list. Watchers that leave or reject the batch are
   * handled afterwards.
   */
  #deliver(view: WatchView, batch: WatchBatch, firstRevision: number): void {
    const { members } = view;
    // All watchers may have been canceled since the events were buffered.
    if (members === null) return;
    let takenCount = 0;
    for (let i = 0; i < members.length; i++) {
      const watcher = members[i]!;
      if (watcher.state !== WatcherState.synced) continue;
      if (--this.#turnWatchersLeft < 0) {
        watcher.state = WatcherState.arriving;
        this.#leavers.push({ watcher, rejected: null, firstRevision });
      } else if (watcher.sink.deliver(watcher, batch)) takenCount++;
      else if (this.#isStill(watcher, WatcherState.synced)) {
        watcher.state = WatcherState.arriving;
        this.#leavers.push({ watcher, rejected: batch, firstRevision });
      }
    }
    this.#eventsTotal += takenCount * batch.eventsCount;
  }

  #settleLeavers(): void {
    // Live events are allocated from slabs. Copy a rejected batch, so that it does not keep a whole
    // slab alive while it waits for a retry. A batch with parts is a copy already.
    let shared: WatchBatch | null = null;
    let own: WatchBatch | null = null;
    for (const { watcher, rejected, firstRevision } of this.#leavers) {
      this.#leave(watcher);
      if (watcher.state === WatcherState.gone) continue;
      if (rejected === null) {
        watcher.nextRevision = firstRevision;
        this.#place(watcher);
        continue;
      }
      if (own === null || rejected !== shared) {
        shared = rejected;
        own = rejected.parts ? rejected : { ...rejected, events: rejected.events.slice() };
      }
      this.#block(watcher, { batch: own, firstRevision });
    }
    this.#leavers.length = 0;
  }

  #settleArrivals(): void {
    for (const watcher of this.#arrivals.splice(0)) {
      if (watcher.state !== WatcherState.gone) this.#place(watcher);
    }
  }

  // Catching up ------------------------------------------------------------------------------

  #retryBlocked(): boolean {
    let hasProgress = false;
    for (let n = Math.min(this.#blocked.size, CATCH_UP_WATCHERS); n > 0; n--) {
      const watcher = this.#blocked.take();
      if (watcher === undefined) break;
      const batch = watcher.rejected;
      // Keep the watcher out of all queues while the sink runs, because the sink may cancel it.
      watcher.state = WatcherState.arriving;
      const { sink } = watcher;
      const isTaken = batch === null ? sink.isFull !== true : sink.deliver(watcher, batch);
      if (this.#isStill(watcher, WatcherState.gone)) continue;
      if (!isTaken) {
        watcher.state = WatcherState.blocked;
        this.#blocked.push(watcher);
        continue;
      }
      hasProgress = true;
      this.#eventsTotal += batch?.eventsCount ?? 0;
      this.#releaseRejected(watcher);
      this.#place(watcher);
    }
    return hasProgress;
  }

  /**
   * Runs one catch-up pass over the history, or the next step of a long pass that is already
   * running.
   */
  #readHistory(): boolean {
    if (this.#running === null) {
      const hasProgress = this.#beginPass();
      if (this.#running === null) return hasProgress;
    }
    const running: RunningPass = this.#running;
    // Compaction may have deleted history that the pass has yet to read.
    if (!running.isRead && this.#history.compactRevision > running.fromRevision) {
      this.#abortPass();
      return true;
    }
    const step = running.steps.next();
    if (step.done !== true) return true;
    running.pass.finish();
    this.#running = null;
    return step.value;
  }

  /** Aborts the running pass and requeues the watchers that were not served. */
  #abortPass(): void {
    if (this.#running === null) return;
    const { pass, participants, servedCount } = this.#running;
    this.#running = null;
    pass.finish();
    for (const watcher of participants.slice(servedCount)) {
      if (watcher.state !== WatcherState.gone) this.#place(watcher);
    }
  }

  /**
   * Starts a catch-up pass for the next lagging watcher and for other watchers that need nearby
   * revisions. If no pass is started, the return value indicates whether any progress was made.
   */
  #beginPass(): boolean {
    const compactRevision = this.#history.compactRevision;
    let hasProgress = false;
    let first = this.#takeBehind();
    for (let n = 0; first !== undefined && first.nextRevision < compactRevision; n++) {
      this.#endCompacted(first, compactRevision);
      if (n >= CATCH_UP_WATCHERS) return true;
      hasProgress = true;
      first = this.#takeBehind();
    }
    if (first === undefined) return hasProgress;
    if (first.nextRevision >= this.#nextRevision) {
      // Installing a snapshot moved the store back to before this watcher's revision.
      this.#place(first);
      return true;
    }
    const nearby = [first];
    this.#behind.takeWithin(
      {
        from: first.nextRevision,
        to: first.nextRevision + this.#scannedEvents - 1,
        maxTaken: CATCH_UP_WATCHERS,
        maxExamined: CATCH_UP_EXAMINED,
      },
      nearby,
    );
    const participants: Watcher[] = [];
    for (const watcher of nearby) {
      if (watcher.sink.isFull === true) {
        watcher.state = WatcherState.blocked;
        this.#blocked.push(watcher);
      } else participants.push(watcher);
    }
    if (participants.length === 0) return true;
    const fromRevision = Math.min(...participants.map(({ nextRevision }) => nextRevision));
    const pass = new CatchUpPass(this.#history, this.#stepEvents, this.#scannedEvents);
    for (const watcher of participants) {
      watcher.state = WatcherState.arriving;
      pass.join(watcher);
    }
    const running: RunningPass = {
      pass,
      participants,
      fromRevision,
      servedCount: 0,
      isRead: false,
      steps: this.#serve(() => running),
    };
    this.#running = running;
    return true;
  }

  /** Serves the watchers of the running catch-up pass. Returns whether any progress was made. */
  *#serve(current: () => RunningPass): Generator<void, boolean> {
    const running = current();
    const { pass, participants } = running;
    let hasProgress = false;
    yield* pass.read(running.fromRevision);
    running.isRead = true;
    for (const watcher of participants) {
      if (this.#isStill(watcher, WatcherState.gone)) {
        running.servedCount++;
        continue;
      }
      if (watcher.nextRevision < pass.endRevision) yield* pass.prepare(watcher);
      running.servedCount++;
      if (this.#isStill(watcher, WatcherState.gone)) continue;
      if (watcher.nextRevision >= pass.endRevision) {
        this.#place(watcher);
        continue;
      }
      const batch = pass.batchFor(watcher);
      const isTaken = batch === null || watcher.sink.deliver(watcher, batch);
      if (this.#isStill(watcher, WatcherState.gone)) continue;
      const firstRevision = watcher.nextRevision;
      watcher.nextRevision = pass.endRevision;
      if (batch === null || isTaken) {
        hasProgress = true;
        if (batch !== null) this.#eventsTotal += batch.eventsCount;
        this.#place(watcher);
      } else {
        const rejected = { batch: pass.rejectedForm(batch), firstRevision };
        if (this.#block(watcher, rejected)) hasProgress = true;
      }
    }
    return hasProgress;
  }

  /**
   * Picks the next lagging watcher. Most passes pick the watcher that is furthest behind. As that
   * watcher advances, other watchers join its passes and share the cost of reading. The other passes
   * are first come, first served, so that a watcher that is far behind does not starve the others.
   */
  #takeBehind(): Watcher | undefined {
    const isFirstCome = ++this.#passesCount % CATCH_UP_FIRST_COME_PASSES === 0;
    return isFirstCome ? this.#behind.take() : this.#behind.takeLowest(CATCH_UP_EXAMINED);
  }

  #endCompacted(watcher: Watcher, compactRevision: number): void {
    watcher.state = WatcherState.gone;
    this.#forget(watcher);
    watcher.sink.compacted(watcher, compactRevision);
  }

  // Watcher placement ------------------------------------------------------------------------

  /**
   * Adds a detached watcher to the behind queue, its view or the future heap, depending on its next
   * revision.
   */
  #place(watcher: Watcher): void {
    if (watcher.nextRevision < this.#nextRevision) {
      watcher.state = WatcherState.behind;
      this.#behind.push(watcher);
    } else if (watcher.nextRevision === this.#nextRevision) this.#join(watcher);
    else {
      watcher.state = WatcherState.future;
      this.#future.push(watcher);
    }
  }

  /**
   * Keeps a rejected batch for a retry. If keeping it would exceed REJECTED_BYTES, rewinds the
   * watcher instead, so that the events are read again from the history. Returns whether the batch
   * was kept.
   */
  #block(watcher: Watcher, rejected: { batch: WatchBatch; firstRevision: number }): boolean {
    const { batch, firstRevision } = rejected;
    if (this.#rejectedBytes + batch.events.length > this.#maxRejectedBytes) {
      watcher.nextRevision = firstRevision;
      watcher.state = WatcherState.behind;
      this.#behind.push(watcher);
      return false;
    }
    watcher.state = WatcherState.blocked;
    watcher.rejected = batch;
    this.#rejectedBytes += batch.events.length;
    this.#rejectedEventsCount += batch.eventsCount;
    if (batch.revision >= watcher.nextRevision) watcher.nextRevision = batch.revision + 1;
    this.#blocked.push(watcher);
    return true;
  }

  #releaseRejected(watcher: Watcher): void {
    const batch = watcher.rejected;
    if (batch === null) return;
    watcher.rejected = null;
    this.#rejectedBytes -= batch.events.length;
    this.#rejectedEventsCount -= batch.eventsCount;
  }

  #join(watcher: Watcher): void {
    if (this.#isGathering || this.#held.has(watcher.view)) {
      // Defer joining the view. Either `gather` may already have skipped the view, or the view has
      // buffered events that are too old for this watcher.
      watcher.state = WatcherState.arriving;
      this.#arrivals.push(watcher);
      return;
    }
    watcher.state = WatcherState.synced;
    const view = watcher.view;
    if (view.members === null) {
      watcher.position = 0;
      view.members = [watcher];
    } else watcher.position = view.members.push(watcher) - 1;
  }

  #leave(watcher: Watcher): void {
    const members = watcher.view.members!;
    const last = members.pop()!;
    if (last !== watcher) {
      members[watcher.position] = last;
      last.position = watcher.position;
    }
    if (members.length === 0) watcher.view.members = null;
  }

  /** Releases a closed watcher, and drops its view if the view has no other watchers. */
  #forget(watcher: Watcher): void {
    this.#releaseRejected(watcher);
    this.#watchersCount--;
    watcher.view.watchersCount--;
    if (watcher.view.watchersCount === 0) this.#table.dropView(watcher.view);
  }

  /** Re-reads a state that a sink may have changed, bypassing TypeScript's narrowing. */
  #isStill(watcher: Watcher, state: number): boolean {
    return watcher.state === state;
  }
}

const ONLY_FIRST: readonly number[] = [0];
const NO_PASS = { participants: [], servedCount: 0 };
/** Scratch arrays longer than this are released after the revision that needed them. */
const KEPT_SCRATCH_ROWS = 1024;
