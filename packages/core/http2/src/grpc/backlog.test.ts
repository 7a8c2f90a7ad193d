/** Tests that a connection with more input than it can process drains that input cheaply. */

import assert from "node:assert/strict";
import { concatBytes, SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { encodeHeaderBlock } from "../core/hpack-encoder.ts";
import type { Http2Limits } from "../core/limits.ts";
import { ErrorCode } from "../core/protocol.ts";
import {
  DATA,
  END_HEADERS,
  END_STREAM,
  frame,
  grpcFields,
  HEADERS,
  headers,
  hex,
  message,
  reset,
  WINDOW_UPDATE,
} from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { echoRoutes, ServerHarness } from "../testing/server-harness.ts";
import { failureBlock } from "./response-writer.ts";
import type { UnaryCall } from "./routes.ts";

const PUT = "/test.KV/Put";
const body = (id: number, bytes = 1) => frame(DATA, END_STREAM, id, message(new Uint8Array(bytes)));
const put = (id: number, bytes = 1) =>
  concatBytes([headers(id, grpcFields(PUT, [["id", `${id}`]])), body(id, bytes)]);
const cancel = (id: number) => reset(id, ErrorCode.CANCEL);
const streamIds = (count: number) => Array.from({ length: count }, (_, i) => 2 * i + 1);

function fixture(limits: Partial<Http2Limits> = {}) {
  const routes = echoRoutes();
  const calls: UnaryCall[] = [];
  const buffers = new Set<ArrayBufferLike>();
  const httpPaths: string[] = [];
  routes.unary(PUT, (request, call) => {
    calls.push(call);
    buffers.add(request.buffer);
  });
  const harness = new ServerHarness({
    routes,
    limits,
    onHttpRequest: ({ path }) => void httpPaths.push(path),
  });
  /** Adds input to the backlog without processing it. */
  const buffer = (...parts: Uint8Array[]): void =>
    harness.connection.receive(concatBytes(parts), harness.time.monotonicMs(), 0);
  return { harness, calls, buffers, buffer, httpPaths, routes };
}

test("a backlog is not copied again for each turn or each new chunk", () => {
  const { harness, calls, buffers, buffer } = fixture({ framesPerTurn: 2 });
  const requests = streamIds(1_000).map((id) => put(id));
  buffer(...requests.splice(0, 300));
  for (const request of requests) {
    buffer(request);
    harness.connection.resume(harness.time.monotonicMs());
  }
  harness.settle();
  assert.equal(calls.length, 1_000);
  assert.ok(buffers.size <= 2, `${buffers.size} copies`);
  assert.equal(harness.memory.usedBytes, 0);
});

for (const seed of testSeeds("1-5")) {
  test(`only calls without a reset in the backlog run, in order (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const { harness, calls, buffer } = fixture();
    const ids = streamIds(200);
    const canceled = ids.filter(() => random.pick([true, false]));
    let input = concatBytes([...ids.map((id) => put(id)), ...canceled.map(cancel)]);
    for (let size = 500; input.length > 0; size = random.pick([1, 7, 40, 300])) {
      buffer(input.subarray(0, size));
      input = input.subarray(size);
    }
    harness.settle();
    assert.deepEqual(
      calls.map((call) => Number(call.metadata("id"))),
      ids.filter((id) => !canceled.includes(id)),
    );
    assert.equal(harness.connection.streams.size, calls.length);
  });
}

test("a running or queued call is canceled as soon as its reset enters the backlog", () => {
  const { harness, calls, buffer } = fixture({ maxRunningHandlers: 1 });
  harness.send(put(1), put(3));
  buffer(cancel(1), cancel(3));
  assert.equal(calls[0]!.isOpen, false);
  calls[0]!.respond(new Uint8Array(0));
  assert.deepEqual([harness.lines(), calls.length, harness.memory.usedBytes], [[], 1, 0]);
});

test("a plain HTTP request is dropped too, but a bidirectional call gets its messages", () => {
  const { harness, buffer, httpPaths } = fixture();
  const post = (id: number) =>
    headers(id, Object.entries({ ":method": "POST", ":scheme": "http", ":path": `/${id}` }));
  buffer(post(1), body(1), post(3), body(3), headers(5, grpcFields("/test.Echo/Bidi")), body(5));
  buffer(cancel(1), cancel(5));
  assert.deepEqual([harness.data(5).length, httpPaths], [6, ["/3"]]);
});

test("dropped calls update the HPACK table, the connection window and the reset limit", () => {
  const { harness, calls, buffer } = fixture({ connectionWindowBytes: 65_535, resetBurst: 2 });
  const open = (id: number, field: string) =>
    frame(HEADERS, END_HEADERS, id, concatBytes([encodeHeaderBlock(grpcFields(PUT)), hex(field)]));
  // The first call adds "a: b" to the table, and the last one refers to it.
  buffer(open(1, "40 0161 0162"), body(1), ...[3, 5, 7].map((id) => put(id, 16_000)));
  buffer(open(9, "be"), body(9), ...streamIds(4).map(cancel));
  assert.ok(harness.take().some(({ type, id }) => type === WINDOW_UPDATE && id === 0));
  assert.deepEqual(
    calls.map((call) => call.metadata("a")),
    ["b"],
  );
  // 32 complete calls count as one reset, and each needs a whole one until it is complete.
  for (const id of streamIds(34).slice(5)) buffer(put(id), cancel(id));
  harness.settle();
  assert.equal(harness.connection.isEnded, false);
  buffer(put(69), cancel(69));
  harness.settle();
  assert.deepEqual(harness.limitsReached, ["resets"]);
});

test("a dropped call is counted as canceled, and gets no stream object", () => {
  const { harness, buffer, routes } = fixture({ framesPerTurn: 1 });
  const trailers = frame(HEADERS, END_HEADERS | END_STREAM, 1, encodeHeaderBlock([["a", "b"]]));
  buffer(headers(1, grpcFields(PUT)), frame(DATA, 0, 1, message(hex("00"))), trailers, cancel(1));
  harness.connection.resume(harness.time.monotonicMs());
  const { streams, counters } = harness.connection;
  assert.deepEqual([streams.openedCount, streams.size], [1, 0]);
  assert.deepEqual(harness.lines(), []);
  const { started, handled } = routes.find(PUT)!;
  assert.deepEqual([started, handled[1], counters.streamsReset], [1, 1, 1]);
});

test("only the headers of a dropped call count as a whole frame of a turn", () => {
  const { harness, buffer } = fixture({ framesPerTurn: 11 });
  buffer(...streamIds(10).flatMap((id) => [put(id), cancel(id)]));
  harness.connection.resume(harness.time.monotonicMs());
  assert.deepEqual([harness.connection.hasBacklog, harness.connection.isEnded], [false, false]);
});

test("a large chunk can follow an almost drained backlog", () => {
  const { harness, calls, buffer } = fixture({ framesPerTurn: 4 });
  buffer(put(1), put(3), put(5));
  harness.connection.resume(harness.time.monotonicMs());
  buffer(put(7, 16_000));
  harness.settle();
  assert.equal(calls.length, 4);
});

test("a dropped call counts as a whole reset unless it is complete", () => {
  const { harness, buffer } = fixture({ resetBurst: 3 });
  const incomplete = (id: number) =>
    concatBytes([headers(id, grpcFields(PUT)), frame(DATA, 0, id, hex("00")), cancel(id)]);
  // Repeating the last frame refunds nothing.
  buffer(put(1), body(1), cancel(1), incomplete(3), incomplete(5));
  harness.settle();
  assert.deepEqual(harness.limitsReached, []);
  buffer(incomplete(7));
  harness.settle();
  assert.deepEqual(harness.limitsReached, ["resets"]);
});

test("a dropped request without a body is complete", () => {
  const { harness, buffer } = fixture({ resetBurst: 2 });
  const block = encodeHeaderBlock(grpcFields(PUT));
  for (const id of streamIds(5)) {
    buffer(frame(HEADERS, END_HEADERS | END_STREAM, id, block), cancel(id));
    harness.settle();
  }
  assert.deepEqual(harness.limitsReached, []);
});

test("a repeated failure is encoded once", () => {
  const failure = { status: 8, message: "too many requests", headersSent: false };
  assert.equal(failureBlock(failure), failureBlock({ ...failure }));
  for (const change of [{ status: 9 }, { message: "" }, { detail: "d" }, { headersSent: true }]) {
    assert.notDeepEqual(failureBlock(failure), failureBlock({ ...failure, ...change }));
  }
});

test("a partial frame is not lost if the rest arrives when no budget is left", () => {
  const { harness, calls, buffer } = fixture();
  harness.send(put(1).subarray(0, 20));
  buffer(put(1).subarray(20), put(3));
  harness.settle();
  assert.equal(calls.length, 2);
});

test("a canceled call does not pass its slot to a call whose reset follows", () => {
  const { harness, calls, buffer } = fixture({ maxRunningHandlers: 1 });
  harness.send(put(1), put(3), put(5), put(7));
  calls[0]!.onCancel(() => {});
  buffer(cancel(5), cancel(1), cancel(3));
  assert.deepEqual(
    calls.map((call) => call.metadata("id")),
    ["1", "7"],
  );
});

test("the reset of a stream that was never opened is not retained", () => {
  const { harness, buffer } = fixture();
  buffer(put(3), cancel(1));
  harness.settle();
  assert.deepEqual(
    [harness.connection.isEnded, harness.connection.isResetAhead(1)],
    [false, false],
  );
});

test("resets are found in a partly processed backlog, and in the next one", () => {
  const { harness, calls, buffer } = fixture({ framesPerTurn: 2 });
  buffer(put(1), put(3));
  harness.connection.resume(harness.time.monotonicMs());
  buffer(cancel(3));
  harness.settle();
  buffer(put(5), cancel(5));
  harness.settle();
  assert.equal(calls.length, 1);
});
