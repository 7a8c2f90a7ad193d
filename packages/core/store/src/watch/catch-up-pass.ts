/**
 * One pass over part of the history on behalf of up to a few hundred lagging watchers. The pass
 * reads each change once, keeps the matching changes, and delivers one batch to each watcher.
 *
 * A pass reads whole revisions, from the lowest revision that any of its watchers needs up to
 * `endRevision` (exclusive). It sets `endRevision` to the end of the history, or to the revision at
 * which it reached a limit. Reading and encoding are incremental, and the store and the hub may be
 * used between steps. The history's buffers are valid only during a visit, so matching records are
 * copied.
 */

import { assert, copyBytes } from "@kvorum/base";
import type { HistoryEvent, HistoryReader } from "../interfaces.ts";
import { ByteSlab } from "../mvcc/byte-slab.ts";
import { ReadTimer } from "../read-timer.ts";
import {
  type EventParts,
  EventScratch,
  sizeEventField,
  writeEventField,
} from "./event-encoding.ts";
import { CATCH_UP_BYTES, CATCH_UP_REVISIONS } from "./watch-limits.ts";
import { WatchTable } from "./watch-table.ts";
import {
  ViewFlag,
  type WatchBatch,
  type Watcher,
  type WatchRange,
  type WatchView,
} from "./watcher.ts";

/** A change that matches at least one view in the pass. */
interface KeptEvent {
  readonly revision: number;
  readonly key: string;
  readonly isTombstone: boolean;
  readonly isCreation: boolean;
  readonly record: Uint8Array;
  /** Loaded lazily; undefined until then. */
  previousRecord: Uint8Array | null | undefined;
}

/** The events of the pass that match one view. */
class ViewShare {
  readonly view: WatchView;
  /** Indexes of kept events, ascending. */
  readonly kept: number[] = [];
  revisionsCount = 0;
  lastRevision = 0;
  /** The encoded events, built on first use. */
  encoded: Uint8Array | null = null;
  /** The offset of each event in `encoded`. */
  readonly offsets: number[] = [];
  /** Cached batches, keyed by the index of their first event. */
  readonly batches = new Map<number, WatchBatch>();

  constructor(view: WatchView) {
    this.view = view;
  }
}

export class CatchUpPass {
  readonly #history: HistoryReader;
  /** The store's revision when the pass was created. */
  readonly #lastRevision: number;
  readonly #table = new WatchTable();
  readonly #shares: ViewShare[] = [];
  /** The watched keys, or null if a view has a range. */
  #keys: string[] | null = [];
  readonly #kept: KeptEvent[] = [];
  readonly #slab = new ByteSlab();
  readonly #scratch = new EventScratch();
  readonly #matches: WatchRange[] = [];
  readonly #rejected = new Map<WatchBatch, WatchBatch>();
  #keptBytes = 0;
  #scannedCount = 0;
  #scannedRevision = 0;
  readonly #stepEvents: number;
  readonly #maxScannedEvents: number;
  readonly #timer: ReadTimer;
  /** Events scanned in the current step. */
  #stepCount = 0;
  /** Where the next step starts, or null after the last step. */
  #rest: { readonly fromRevision: number; readonly fromSub: number } | null = null;
  #isFull = false;
  /** The revision at which the pass stopped reading (exclusive). */
  endRevision = 0;

  constructor(history: HistoryReader, stepEvents: number, maxScannedEvents: number) {
    this.#maxScannedEvents = maxScannedEvents;
    this.#stepEvents = stepEvents;
    this.#history = history;
    this.#timer = new ReadTimer(history);
    this.#lastRevision = history.revision;
  }

  /** Adds the watcher's view to the pass. Call `finish` when the pass is over. */
  join(watcher: Watcher): void {
    const view = watcher.view;
    if (view.passRow >= 0) return;
    view.passRow = this.#shares.length;
    this.#shares.push(new ViewShare(view));
    if (view.range.isInPass) return;
    view.range.isInPass = true;
    this.#table.add(view.range);
    if (view.range.end === null) this.#keys?.push(view.range.begin);
    else this.#keys = null;
  }

  /** Reads the history starting at `fromRevision`. */
  *read(fromRevision: number): Generator<void, void> {
    const beforeRevision = this.#lastRevision + 1;
    this.endRevision = beforeRevision;
    const visit = (event: HistoryEvent): boolean => this.#visit(event);
    const keys = this.#keys?.length ? this.#keys : null;
    this.#history.scanEvents({ fromRevision, beforeRevision, keys }, visit);
    while (this.#rest !== null) {
      yield;
      const range = { ...this.#rest, beforeRevision, keys };
      this.#rest = null;
      this.#stepCount = 0;
      this.#timer.reset();
      this.#history.scanEvents(range, visit);
    }
  }

  /**
   * Encodes the events that `batchFor` will return for this watcher. Does nothing if those events
   * have already been encoded for another watcher.
   */
  *prepare(watcher: Watcher): Generator<void, void> {
    const share = this.#shares[watcher.view.passRow]!;
    if (share.encoded !== null || share.kept.length === 0) return;
    share.encoded = yield* this.#encode(share);
  }

  /**
   * Returns the events starting at the watcher's next revision, or null if this pass has none.
   * Watchers of the same view share the encoded bytes, each from its own offset. Call `prepare`
   * first.
   */
  batchFor(watcher: Watcher): WatchBatch | null {
    const share = this.#shares[watcher.view.passRow]!;
    const first = this.#firstFrom(share, watcher.nextRevision);
    if (first === share.kept.length) return null;
    let batch = share.batches.get(first);
    if (batch === undefined) {
      assert(share.encoded !== null, "a batch was requested before it was prepared");
      batch = {
        revision: share.lastRevision,
        // Some clients resume after the header's revision, so it must not cover unsent events.
        headerRevision: this.endRevision - 1,
        events: share.encoded.subarray(share.offsets[first]),
        eventsCount: share.kept.length - first,
      };
      share.batches.set(first, batch);
    }
    return batch;
  }

  /**
   * Returns the batch to queue for a retry after a sink has rejected `batch`. The events are copied
   * if they would otherwise pin a much larger buffer.
   */
  rejectedForm(batch: WatchBatch): WatchBatch {
    let rejected = this.#rejected.get(batch);
    if (rejected === undefined) {
      const { events } = batch;
      const isSmallPart = events.length * 2 < events.buffer.byteLength;
      rejected = isSmallPart ? { ...batch, events: events.slice() } : batch;
      this.#rejected.set(batch, rejected);
    }
    return rejected;
  }

  /** Frees the views for the next pass. */
  finish(): void {
    for (const share of this.#shares) {
      share.view.passRow = -1;
      share.view.range.isInPass = false;
    }
  }

  #visit(event: HistoryEvent): boolean {
    if (event.revision !== this.#scannedRevision) {
      if (
        this.#isFull ||
        this.#scannedCount >= this.#maxScannedEvents ||
        this.#keptBytes >= CATCH_UP_BYTES
      ) {
        this.endRevision = event.revision;
        return false;
      }
    }
    if (this.#stepCount >= this.#stepEvents || this.#timer.count()) {
      this.#rest = { fromRevision: event.revision, fromSub: event.sub };
      return false;
    }
    this.#scannedRevision = event.revision;
    this.#scannedCount++;
    this.#stepCount++;
    const matches = this.#matches;
    matches.length = 0;
    this.#table.collect(event.key, matches);
    if (matches.length === 0) return true;
    const dropFlag = event.isTombstone ? ViewFlag.noDelete : ViewFlag.noPut;
    let index = -1;
    for (let i = 0; i < matches.length; i++) {
      for (let view = matches[i]!.firstView; view !== null; view = view.next) {
        if (view.passRow < 0 || (view.flags & dropFlag) !== 0) continue;
        if (index < 0) index = this.#keep(event);
        this.#give(this.#shares[view.passRow]!, index, event.revision);
      }
    }
    return true;
  }

  #give(share: ViewShare, index: number, revision: number): void {
    share.kept.push(index);
    if (share.lastRevision === revision) return;
    assert(share.lastRevision < revision, "history is out of order");
    share.lastRevision = revision;
    share.revisionsCount++;
    if (share.revisionsCount >= CATCH_UP_REVISIONS) this.#isFull = true;
  }

  #keep(event: HistoryEvent): number {
    const record = this.#slab.take(event.record.length);
    copyBytes(record, 0, event.record, 0, record.length);
    this.#keptBytes += record.length;
    return (
      this.#kept.push({
        revision: event.revision,
        key: event.key,
        isTombstone: event.isTombstone,
        isCreation: event.createRevision === event.revision,
        record,
        previousRecord: undefined,
      }) - 1
    );
  }

  /** Returns the index in `share.kept` of the first event at or after `revision`. */
  #firstFrom(share: ViewShare, revision: number): number {
    let low = 0;
    for (let high = share.kept.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#kept[share.kept[middle]!]!.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  *#encode(share: ViewShare): Generator<void, Uint8Array> {
    let sizeBytes = 0;
    let count = 0;
    this.#timer.reset();
    for (const index of share.kept) {
      share.offsets.push(sizeBytes);
      sizeBytes += sizeEventField(this.#parts(share, index));
      // Sizing an event reads its previous record.
      if (++count % this.#stepEvents !== 0 && !this.#timer.count()) continue;
      yield;
      this.#timer.reset();
    }
    const bytes = new Uint8Array(sizeBytes);
    let position = 0;
    for (const index of share.kept) {
      position = writeEventField(bytes, position, this.#parts(share, index));
      if (++count % this.#stepEvents === 0) yield;
    }
    assert(position === sizeBytes, "encoded size differs from the computed one");
    return bytes;
  }

  /** Returns the event's parts for this view. The result is valid until the next call. */
  #parts(share: ViewShare, index: number): EventParts {
    const event = this.#kept[index]!;
    const withPrevious = (share.view.flags & ViewFlag.prevKv) !== 0;
    const scratch = this.#scratch;
    scratch.revision = event.revision;
    scratch.isTombstone = event.isTombstone;
    scratch.record = event.record;
    scratch.previousRecord = withPrevious ? this.#previousRecord(event) : null;
    return scratch;
  }

  #previousRecord(event: KeptEvent): Uint8Array | null {
    if (event.isCreation) return null;
    if (event.previousRecord === undefined) {
      event.previousRecord = this.#history.recordBefore(event.key, event.revision);
    }
    return event.previousRecord;
  }
}
