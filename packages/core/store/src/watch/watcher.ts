/**
 * The parts of a watch: the watcher (one per watch id), the sink that receives its events (one per
 * stream), and the batches delivered to the sink.
 *
 * A watcher is always in one of these states:
 *
 *   synced   has received every event below the hub's next revision, except those held for its
 *            view; it is a member of its view
 *   future   its start revision has not been reached; it is in the hub's heap
 *   behind   needs events from the history; it is in the hub's behind queue
 *   blocked  its sink is full, or rejected a batch, which is kept; it is in the hub's blocked queue
 *   arriving was created during a delivery, or caught up while a revision is being gathered;
 *            it is placed immediately afterwards
 *   gone     was canceled or overtaken by a compaction; this state is final
 */

import { latin1ToBytes, OPEN_END } from "@kvorum/base";

/** Bits of WatchView.flags. */
export const ViewFlag = { noPut: 1, noDelete: 2, prevKv: 4 } as const;

export class WatchView {
  readonly range: WatchRange;
  /** A bit mask of ViewFlag values. */
  readonly flags: number;
  /** The synced watchers, unordered. Null if there are none. */
  members: Watcher[] | null = null;
  /** Number of watchers in any state. */
  watchersCount = 0;
  /** The next view of the same range. */
  next: WatchView | null = null;
  /** Scratch space for `publish`: this view's row in its table, or -1. */
  row = -1;
  /** Like `row`, but for the catch-up pass, which may span several event-loop iterations. */
  passRow = -1;

  constructor(range: WatchRange, flags: number) {
    this.range = range;
    this.flags = flags;
  }
}

export class WatchRange {
  readonly begin: string;
  /**
   * The exclusive end of the range. OPEN_END selects all keys at or after `begin`, and null selects
   * only `begin`.
   */
  readonly end: string | null;
  firstView: WatchView | null = null;
  /** Scratch space for a catch-up pass: whether the range is in the pass's table. */
  isInPass = false;

  constructor(begin: string, end: string | null) {
    this.begin = begin;
    this.end = end;
  }
}

export const WatcherState = {
  synced: 0,
  future: 1,
  behind: 2,
  blocked: 3,
  arriving: 4,
  gone: 5,
} as const;

/**
 * The events of one delivery. Contains whole revisions and is shared by all watchers that see the
 * same events.
 */
export interface WatchBatch {
  /** Revision of the last event. */
  readonly revision: number;
  /** The response's header.revision. Every later event of the watcher has a higher revision. */
  readonly headerRevision: number;
  /** The events, encoded as field 11 of etcdserverpb.WatchResponse, one after the other. */
  readonly events: Uint8Array;
  readonly eventsCount: number;
  /**
   * The revisions of a live batch that has several, as views of `events`. Each is sent in a separate
   * response, because some clients read only the first event of a response.
   */
  readonly parts?: readonly WatchBatch[];
}

/**
 * Receives events for watchers. A sink may call the hub's `watch` and `cancel`, but not `publish`
 * or `catchUp`. It must not throw.
 */
export interface WatchSink {
  /**
   * Whether the sink would reject any batch. The hub then reads no history for its watchers, so that
   * they resume together and share one pass.
   */
  readonly isFull?: boolean;
  /**
   * Returns true if the batch was accepted, or false if the sink is full and accepted none of it.
   * In that case the hub keeps the watcher's position and offers the same events again from
   * `catchUp`.
   */
  deliver(watcher: Watcher, batch: WatchBatch): boolean;
  /**
   * Called when the next events that the watcher needs have been compacted. The hub has already
   * removed the watcher.
   */
  compacted(watcher: Watcher, compactRevision: number): void;
}

/** The handle of one watch. All fields except `id` and `sink` are owned by the hub. */
export class Watcher {
  /** The watch id, unique within its stream. The hub does not use it. */
  readonly id: bigint;
  readonly sink: WatchSink;
  readonly view: WatchView;
  state: number = WatcherState.arriving;
  /**
   * The first revision that has not been delivered yet. While the watcher is synced, this field is
   * not updated and the hub's next revision is used instead.
   */
  nextRevision: number;
  /** Index in the view's `members` or in the heap, depending on the state. */
  position = 0;
  /** The batch that the sink rejected. Its revisions are below `nextRevision`. */
  rejected: WatchBatch | null = null;

  constructor(options: { id: bigint; sink: WatchSink; view: WatchView; nextRevision: number }) {
    this.id = options.id;
    this.sink = options.sink;
    this.view = options.view;
    this.nextRevision = options.nextRevision;
  }

  /** The watched keys, in the format of a range request. */
  get keys(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const { begin, end } = this.view.range;
    const rangeEnd = end === OPEN_END ? "\0" : (end ?? "");
    return { key: latin1ToBytes(begin), rangeEnd: latin1ToBytes(rangeEnd) };
  }
}
