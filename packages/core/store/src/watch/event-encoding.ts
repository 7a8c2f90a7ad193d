/**
 * Encodes events as field 11 of a WatchResponse, each an mvccpb.Event { type 1, kv 2, prev_kv 3 }.
 * Stored records are embedded unchanged. A tombstone is stored with only its key, so mod_revision
 * is appended to it.
 */

import { assert, copyBytes, EMPTY_BYTES } from "@kvorum/base";
import { int64Size, lengthDelimited, Reader, writeCounter } from "@kvorum/proto";

const EVENTS_FIELD = (11 << 3) | 2;
const TYPE_FIELD = 1 << 3;
const KV_FIELD = (2 << 3) | 2;
const PREV_KV_FIELD = (3 << 3) | 2;
const MOD_REVISION_FIELD = 3 << 3;
const DELETE = 1;
/** Size of the response's `fragment` flag (field 7). */
const FRAGMENT_FLAG_BYTES = 2;

/** The inputs for encoding an event. */
export interface EventParts {
  readonly revision: number;
  readonly isTombstone: boolean;
  readonly record: Uint8Array;
  readonly previousRecord: Uint8Array | null;
}

/** A mutable EventParts, reused across events. */
export class EventScratch implements EventParts {
  revision = 0;
  isTombstone = false;
  record: Uint8Array = EMPTY_BYTES;
  previousRecord: Uint8Array | null = null;

  /** Releases the references to the records. */
  clear(): void {
    this.record = EMPTY_BYTES;
    this.previousRecord = null;
  }
}

function kvLength(event: EventParts): number {
  return event.isTombstone
    ? event.record.length + 1 + int64Size(event.revision)
    : event.record.length;
}

function eventLength(event: EventParts): number {
  let length = 1 + lengthDelimited(kvLength(event));
  if (event.isTombstone) length += 2;
  if (event.previousRecord !== null) length += 1 + lengthDelimited(event.previousRecord.length);
  return length;
}

/** Returns the number of bytes that writeEventField writes. */
export function sizeEventField(event: EventParts): number {
  return 1 + lengthDelimited(eventLength(event));
}

/** Writes the event as one element of field 11 and returns the position after it. */
export function writeEventField(target: Uint8Array, position: number, event: EventParts): number {
  const { record, previousRecord } = event;
  target[position++] = EVENTS_FIELD;
  position = writeCounter(target, position, eventLength(event));
  if (event.isTombstone) {
    target[position++] = TYPE_FIELD;
    target[position++] = DELETE;
  }
  target[position++] = KV_FIELD;
  position = writeCounter(target, position, kvLength(event));
  position = copyBytes(target, position, record, 0, record.length);
  if (event.isTombstone) {
    target[position++] = MOD_REVISION_FIELD;
    position = writeCounter(target, position, event.revision);
  }
  if (previousRecord !== null) {
    target[position++] = PREV_KV_FIELD;
    position = writeCounter(target, position, previousRecord.length);
    position = copyBytes(target, position, previousRecord, 0, previousRecord.length);
  }
  return position;
}

/**
 * Greedily splits the events of an oversized response into fragments of at least one event each.
 * Returns null if the response is below the threshold or has a single event. Every fragment repeats
 * the header and watch id, and all but the last set `fragment`. The fragments are views into
 * `events`.
 * @param options.overheadBytes - size of the response without its events (header and watch id).
 * @param options.thresholdBytes - responses and fragments stay below this size if possible.
 */
export function fragmentEvents(options: {
  readonly events: Uint8Array;
  readonly eventsCount: number;
  readonly overheadBytes: number;
  readonly thresholdBytes: number;
}): readonly Uint8Array[] | null {
  const { events, overheadBytes, thresholdBytes } = options;
  if (overheadBytes + events.length < thresholdBytes || options.eventsCount < 2) return null;
  const capacityBytes = thresholdBytes - overheadBytes - FRAGMENT_FLAG_BYTES;
  const chunks: Uint8Array[] = [];
  const reader = new Reader(events);
  let start = 0;
  while (reader.position < events.length) {
    const offset = reader.position;
    assert(reader.tag() === EVENTS_FIELD, "unexpected field among the events of a batch");
    reader.skip(EVENTS_FIELD);
    if (offset > start && reader.position - start >= capacityBytes) {
      chunks.push(events.subarray(start, offset));
      start = offset;
    }
  }
  chunks.push(events.subarray(start));
  return chunks;
}
