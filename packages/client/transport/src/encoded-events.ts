/**
 * Watch responses whose events are decoded on first access, so that a proxy can relay a long
 * response without decoding and encoding each event, and a consumer can decode them one at a time.
 */

import { etcdserverpb as pb, Reader } from "@kvorum/proto";
import { decodeEvent, type Event } from "@kvorum/proto/mvccpb";

type WatchResponse = pb.WatchResponse;

export interface EventsSummary {
  readonly count: number;
  /** 0 if there are no events. */
  readonly firstRevision: number;
  readonly lastRevision: number;
  /**
   * The encoded response with only its header and events. Null once the events have been accessed,
   * because they may have changed.
   */
  readonly encoded: Uint8Array | null;
}

/** Shorter responses are decoded immediately, which is faster for a few events. */
const LAZY_FROM_BYTES = 4096;
const EVENTS_TAG = 90;

const summaries = new WeakMap<WatchResponse, EventsSummary>();

/** Describes the events of any response, without decoding them. */
export function eventsOf(response: WatchResponse): EventsSummary {
  return summaries.get(response) ?? summaryOf(response.events);
}

/**
 * Yields the events of any response. Those that are still encoded are decoded one at a time, so that
 * the garbage collector need not copy a whole backlog.
 */
export function* eachEvent(response: WatchResponse): Generator<Event, void, void> {
  const encoded = summaries.get(response)?.encoded;
  if (encoded == null) return yield* response.events;
  for (const reader = new Reader(encoded); reader.position < encoded.length;) {
    const tag = reader.tag();
    if (tag === EVENTS_TAG) yield decodeEvent(reader.bytes());
    else reader.skip(tag);
  }
}

function summaryOf(events: WatchResponse["events"]): EventsSummary {
  return {
    count: events.length,
    firstRevision: events[0]?.kv?.modRevision ?? 0,
    lastRevision: events.at(-1)?.kv?.modRevision ?? 0,
    encoded: null,
  };
}

/**
 * Like `decodeWatchResponse`, but a malformed event may be reported only when `events` is accessed.
 * May overwrite the bytes before the events.
 */
export function decodeLazily(bytes: Uint8Array): WatchResponse {
  if (bytes.length < LAZY_FROM_BYTES) return pb.decodeWatchResponse(bytes);
  const reader = new Reader(bytes);
  const starts: number[] = [];
  while (reader.position < bytes.length) {
    const { position } = reader;
    const tag = reader.tag();
    if (tag === EVENTS_TAG) starts.push(position);
    // Servers encode the events last.
    else if (starts.length > 0) return pb.decodeWatchResponse(bytes);
    reader.skip(tag);
  }
  if (starts.length < 2) return pb.decodeWatchResponse(bytes);
  const decodeEvents = (start?: number, end?: number) =>
    pb.decodeWatchResponse(bytes.subarray(start, end)).events;
  const { events: _, ...fields } = pb.decodeWatchResponse(bytes.subarray(0, starts[0]));
  // Moving the header next to the events avoids a copy of them.
  const header = pb.encodeWatchResponse({ header: fields.header });
  const start = starts[0]! - header.length;
  if (start < 0) return pb.decodeWatchResponse(bytes);
  bytes.set(header, start);
  let events: WatchResponse["events"] | undefined;
  const response = {
    ...fields,
    get events() {
      summaries.delete(response);
      return (events ??= decodeEvents(starts[0]));
    },
  };
  summaries.set(response, {
    ...summaryOf([...decodeEvents(starts[0], starts[1]), ...decodeEvents(starts.at(-1))]),
    count: starts.length,
    encoded: bytes.subarray(start),
  });
  return response;
}
