/**
 * Test doubles for the watch hub: a minimal compactable store that keeps every change in a list and
 * publishes to a hub, and a sink that records deliveries and can simulate backpressure.
 */

import { assert, latin1ToBytes } from "@kvorum/base";
import { etcdserverpb, mvccpb } from "@kvorum/proto";
import type { HistoryEvent, HistoryReader, RevisionEvents } from "../interfaces.ts";
import type { WatchBatch, Watcher, WatchSink } from "../watch/watcher.ts";

export interface ModelChange {
  readonly key: string;
  /** Null deletes the key. */
  readonly value: string | null;
}

export interface ModelEvent extends HistoryEvent {
  readonly previousRecord: Uint8Array | null;
}

export class ModelHistory implements HistoryReader {
  revision = 1;
  compactRevision = -1;
  scansCount = 0;
  /** All events, including compacted ones. */
  readonly events: ModelEvent[] = [];
  readonly #live = new Map<string, ModelEvent>();

  /**
   * Applies `changes` as one revision, skipping deletes of missing keys. If `gathered` is given, it
   * receives the first half of the events before the revision becomes visible, and only the second
   * half is returned.
   */
  write(
    changes: readonly ModelChange[],
    gathered?: (events: RevisionEvents) => void,
  ): RevisionEvents | null {
    const revision = this.revision + 1;
    const before = new Map(this.#live);
    const events: ModelEvent[] = [];
    for (const { key, value } of changes) {
      const former = this.#live.get(key);
      if (value === null && former === undefined) continue;
      const previousRecord = before.get(key)?.record ?? null;
      const common = { revision, sub: events.length, key, previousRecord };
      if (value === null) {
        const record = mvccpb.encodeKeyValue({ key: latin1ToBytes(key) });
        events.push({ ...common, isTombstone: true, record, createRevision: 0 });
        this.#live.delete(key);
        continue;
      }
      const createRevision = former?.createRevision ?? revision;
      const version = (former === undefined ? 0 : mvccpb.decodeKeyValue(former.record).version) + 1;
      const record = mvccpb.encodeKeyValue({
        key: latin1ToBytes(key),
        value: latin1ToBytes(value),
        createRevision,
        modRevision: revision,
        version,
      });
      const event = { ...common, isTombstone: false, record, createRevision };
      events.push(event);
      this.#live.set(key, event);
    }
    if (events.length === 0) return null;
    const half = gathered === undefined ? 0 : events.length >> 1;
    gathered?.(this.#eventsOf(revision, events.slice(0, half)));
    this.revision = revision;
    this.events.push(...events);
    return this.#eventsOf(revision, events.slice(half));
  }

  #eventsOf(revision: number, events: readonly ModelEvent[]): RevisionEvents {
    return {
      revision,
      eventsCount: events.length,
      key: (i) => events[i]!.key,
      isTombstone: (i) => events[i]!.isTombstone,
      record: (i) => events[i]!.record,
      createRevision: (i) => events[i]!.createRevision,
      previousRecord: (i) => this.#visiblePrevious(events[i]!),
    };
  }

  compact(revision: number): void {
    assert(revision > this.compactRevision && revision <= this.revision, "compaction");
    this.compactRevision = revision;
  }

  scanEvents(
    range: { fromRevision: number; fromSub?: number; beforeRevision: number },
    visit: (event: HistoryEvent) => boolean,
  ): void {
    assert(range.fromRevision >= this.compactRevision, "scan starts below the compact revision");
    this.scansCount++;
    for (const event of this.events) {
      if (event.revision < range.fromRevision || event.revision >= range.beforeRevision) continue;
      if (event.revision === range.fromRevision && event.sub < (range.fromSub ?? 0)) continue;
      // Overwrite the buffer after each visit, to catch callers that keep a view too long.
      const record = event.record.slice();
      const isContinued = visit({ ...event, record });
      record.fill(0xff);
      if (!isContinued) return;
    }
  }

  recordBefore(key: string, revision: number): Uint8Array | null {
    const event = this.events.find((e) => e.key === key && e.revision === revision);
    return event === undefined ? null : this.#visiblePrevious(event);
  }

  #visiblePrevious(event: ModelEvent): Uint8Array | null {
    return event.revision - 1 < this.compactRevision ? null : event.previousRecord;
  }
}

/** Decodes the events of a batch as a client would. */
export function decodeBatch(batch: WatchBatch): readonly mvccpb.Event[] {
  const { events } = etcdserverpb.decodeWatchResponse(batch.events);
  assert(events.length === batch.eventsCount, "eventsCount does not match the number of events");
  assert(
    events.at(-1)?.kv?.modRevision === batch.revision,
    "batch revision does not match its last event",
  );
  return events;
}

/** A sink that records batches per watcher. It rejects deliveries while `room` is 0. */
export class ModelSink implements WatchSink {
  room = Number.POSITIVE_INFINITY;
  readonly batches = new Map<Watcher, WatchBatch[]>();
  readonly compactions = new Map<Watcher, number>();
  /** Called during each accepted delivery. */
  onDeliver: ((watcher: Watcher) => void) | null = null;

  get isFull(): boolean {
    return this.room <= 0;
  }

  deliver(watcher: Watcher, batch: WatchBatch): boolean {
    if (this.room <= 0) return false;
    this.room--;
    const batches = this.batches.get(watcher);
    if (batches === undefined) this.batches.set(watcher, [batch]);
    else batches.push(batch);
    this.onDeliver?.(watcher);
    return true;
  }

  compacted(watcher: Watcher, compactRevision: number): void {
    assert(!this.compactions.has(watcher), "compacted twice");
    this.compactions.set(watcher, compactRevision);
  }

  batchesOf(watcher: Watcher): readonly WatchBatch[] {
    return this.batches.get(watcher) ?? [];
  }

  eventsOf(watcher: Watcher): readonly mvccpb.Event[] {
    return this.batchesOf(watcher).flatMap(decodeBatch);
  }

  /** Returns the watcher's events as `PUT key@mod=value` or `DELETE key@mod`, in arrival order. */
  textOf(watcher: Watcher): readonly string[] {
    return this.eventsOf(watcher).map(eventText);
  }
}

export function eventText(event: mvccpb.Event): string {
  const kv = event.kv!;
  const key = Buffer.from(kv.key).toString("latin1");
  const value = Buffer.from(kv.value).toString("latin1");
  const previous =
    event.prevKv === null ? "" : ` was ${Buffer.from(event.prevKv.value).toString("latin1")}`;
  return event.type === mvccpb.EventType.DELETE
    ? `DELETE ${key}@${kv.modRevision}${previous}`
    : `PUT ${key}@${kv.modRevision}=${value}${previous}`;
}
