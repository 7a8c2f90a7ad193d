/**
 * Computes the events that each watcher must receive. A watcher on all keys provides the full
 * history, which is filtered by each watcher's key range, start revision and filters. Waiting for
 * exactly these events makes stream comparisons deterministic, and detects a missing event even if
 * both servers lose it.
 */

import { compareBytes } from "@kvorum/base";
import type { etcdserverpb, mvccpb } from "@kvorum/proto";

const DELETE = 1;

/** Every event since the start, in order. */
export class EventHistory {
  readonly events: mvccpb.Event[] = [];

  /** The revision of the last event, or 1 if there are no events. */
  get lastRevision(): number {
    return this.events.at(-1)?.kv?.modRevision ?? 1;
  }
}

/** A model of one watcher that exists on both servers. */
export class WatcherModel {
  readonly watchId: bigint;
  readonly request: etcdserverpb.WatchCreateRequest;
  /** The first revision whose events the watcher receives. */
  readonly startRevision: number;
  /** Whether a compaction stopped the watch. Its ID stays in use until the client cancels it. */
  isCompacted = false;
  /**
   * The compact revision when the watch was created. A watcher that starts at this revision may
   * miss its tombstones.
   */
  readonly compactRevisionAtStart: number;
  /** Number of events from each server that have been verified. */
  readonly comparedCounts: [number, number] = [0, 0];
  #cursor = 0;
  readonly #due: mvccpb.Event[] = [];

  constructor(options: {
    watchId: bigint;
    request: etcdserverpb.WatchCreateRequest;
    startRevision: number;
    compactRevision: number;
  }) {
    this.watchId = options.watchId;
    this.request = options.request;
    this.startRevision = options.startRevision;
    this.compactRevisionAtStart = options.compactRevision;
  }

  /** Returns all events in `history` that this watcher must receive. */
  due(history: EventHistory): readonly mvccpb.Event[] {
    for (; this.#cursor < history.events.length; this.#cursor++) {
      const event = history.events[this.#cursor]!;
      if (this.#wants(event)) this.#due.push(event);
    }
    return this.#due;
  }

  /** Returns the expected events for a server that drops tombstones at the compact revision. */
  dueWithoutTombstones(history: EventHistory): readonly mvccpb.Event[] {
    return this.due(history).filter(
      (event) => event.type !== DELETE || event.kv!.modRevision !== this.compactRevisionAtStart,
    );
  }

  #wants(event: mvccpb.Event): boolean {
    const kv = event.kv!;
    if (kv.modRevision < this.startRevision) return false;
    if (this.request.filters.includes(event.type)) return false;
    return inInterval(kv.key, this.request.key, this.request.rangeEnd);
  }
}

/** Whether a key is in a watch's interval; an empty start key means the zero byte. */
export function inInterval(key: Uint8Array, start: Uint8Array, end: Uint8Array): boolean {
  const from = start.length === 0 ? Uint8Array.of(0) : start;
  if (end.length === 0) return compareBytes(key, from) === 0;
  if (compareBytes(key, from) < 0) return false;
  return (end.length === 1 && end[0] === 0) || compareBytes(key, end) < 0;
}
