import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "@kvorum/base";
import { etcdserverpb as pb } from "@kvorum/proto";
import { decodeLazily, eachEvent, eventsOf } from "./encoded-events.ts";

const events = [5, 6, 9].map((modRevision) => ({
  kv: { key: Uint8Array.of(1), value: new Uint8Array(2000), modRevision },
}));
const head = pb.encodeWatchResponse({ header: { revision: 9 }, watchId: 3n });
const encodedEvents = pb.encodeWatchResponse({ events });
const encoded = pb.encodeWatchResponse({ header: { revision: 9 }, events });
const summary = { count: 3, firstRevision: 5, lastRevision: 9 };

test("decodeLazily() keeps the encoded events until they are accessed", () => {
  const bytes = concatBytes([head, encodedEvents]);
  const response = decodeLazily(bytes.slice());
  assert.deepEqual(eventsOf(response), { ...summary, encoded });
  assert.deepEqual({ ...response }, pb.decodeWatchResponse(bytes));
  assert.deepEqual(eventsOf(response), { ...summary, encoded: null });
});

test("eachEvent() yields the events of a response before and after they are accessed", () => {
  const response = decodeLazily(concatBytes([head, encodedEvents]));
  const expected = pb.decodeWatchResponse(encoded).events;
  assert.deepEqual([...eachEvent(response)], expected);
  assert.deepEqual(eventsOf(response).encoded, encoded);
  response.events.pop();
  assert.deepEqual([...eachEvent(response)], expected.slice(0, 2));
});

test("decodeLazily() reads fields that follow the events", () => {
  const bytes = concatBytes([encodedEvents, head]);
  assert.deepEqual(decodeLazily(bytes), pb.decodeWatchResponse(bytes));
});
