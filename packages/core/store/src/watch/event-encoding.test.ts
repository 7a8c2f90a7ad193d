import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb, mvccpb } from "@kvorum/proto";
import {
  type EventParts,
  fragmentEvents,
  sizeEventField,
  writeEventField,
} from "./event-encoding.ts";

/** Encodes a single event into a new buffer. */
function encodeEventField(event: EventParts): Uint8Array {
  const bytes = new Uint8Array(sizeEventField(event));
  assert(writeEventField(bytes, 0, event) === bytes.length, "size of an encoded event");
  return bytes;
}

const record = mvccpb.encodeKeyValue({
  key: utf8ToBytes("foo"),
  createRevision: 3,
  modRevision: 300,
  version: 2,
  value: utf8ToBytes("bar"),
});

function decodeOne(bytes: Uint8Array): mvccpb.Event {
  const { events } = etcdserverpb.decodeWatchResponse(bytes);
  assert.equal(events.length, 1);
  return events[0]!;
}

test("encodeEventField() matches the generated codec for a put", () => {
  const previousRecord = mvccpb.encodeKeyValue({ key: utf8ToBytes("foo"), modRevision: 299 });
  const bytes = encodeEventField({ revision: 300, isTombstone: false, record, previousRecord });
  const expected = etcdserverpb.encodeWatchResponse({
    events: [
      {
        type: mvccpb.EventType.PUT,
        kv: mvccpb.decodeKeyValue(record),
        prevKv: mvccpb.decodeKeyValue(previousRecord),
      },
    ],
  });
  assert.deepEqual(bytes, expected);
});

test("encodeEventField() adds mod_revision to the key of a tombstone", () => {
  const tombstone = mvccpb.encodeKeyValue({ key: utf8ToBytes("foo") });
  for (const revision of [2, 127, 128, 2 ** 40]) {
    const event = decodeOne(
      encodeEventField({
        revision,
        isTombstone: true,
        record: tombstone,
        previousRecord: null,
      }),
    );
    assert.equal(event.type, mvccpb.EventType.DELETE);
    assert.deepEqual(event.kv!.key, utf8ToBytes("foo"));
    assert.equal(event.kv!.modRevision, revision);
    assert.equal(event.kv!.createRevision, 0);
    assert.equal(event.prevKv, null);
  }
});

const event = encodeEventField({
  revision: 300,
  isTombstone: false,
  record,
  previousRecord: null,
});
const HEADER_BYTES = 20;

function fragments(count: number, thresholdBytes: number): readonly Uint8Array[] | null {
  return fragmentEvents({
    events: concatBytes(Array.from({ length: count }, () => event)),
    eventsCount: count,
    overheadBytes: HEADER_BYTES,
    thresholdBytes,
  });
}

test("fragmentEvents() does not split a response below the threshold or with a single event", () => {
  const sizeBytes = HEADER_BYTES + 3 * event.length;
  assert.equal(fragments(3, sizeBytes + 1), null);
  assert.equal(fragments(1, 1), null);
  assert.notEqual(fragments(3, sizeBytes), null);
});

test("fragmentEvents() packs greedily below the threshold, reserving space for the fragment flag", () => {
  const bytesForTwo = HEADER_BYTES + 2 + 2 * event.length + 1;
  assert.deepEqual(
    fragments(5, bytesForTwo)!.map((chunk) => chunk.length / event.length),
    [2, 2, 1],
  );
  assert.deepEqual(
    fragments(5, bytesForTwo - 1)!.map((chunk) => chunk.length / event.length),
    [1, 1, 1, 1, 1],
  );
});

test("fragmentEvents() puts each oversized event in its own fragment", () => {
  const chunks = fragments(4, 10)!;
  assert.equal(chunks.length, 4);
  assert.deepEqual(concatBytes(chunks), concatBytes([event, event, event, event]));
});
