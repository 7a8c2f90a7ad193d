/**
 * Tests a single gRPC call on a fake connection: the boundary of each limit, and that a call
 * completes exactly once however it finishes.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "@kvorum/base";
import { HeaderField } from "../core/header-field.ts";
import { HeaderList } from "../core/hpack-decoder.ts";
import { FakeCallServer } from "../testing/fake-stream-host.ts";
import { ascii, type Fields, message } from "../testing/frames.ts";
import type { Gzip } from "./compression.ts";
import { Route, type StreamCall, type UnaryCall } from "./routes.ts";
import type { ServerCall } from "./server-call.ts";
import { GrpcStatus } from "./status.ts";

const PATH = "/test.Alone/Call";
const OK_HEAD = "HEADERS 1 :status=200 content-type=application/grpc";
const OK_END = "HEADERS 1 grpc-status=0 end";

/** Formats the trailers-only response of a call that fails before sending response headers. */
function failed(status: number, text: string): string {
  return `${OK_HEAD} grpc-status=${status} grpc-message=${text} end`;
}

const echo = new Route(PATH, { unary: (request, call) => call.respond(request) });

/** Returns a route whose handler stores each call for the test to complete. */
function keeping(): { route: Route; calls: UnaryCall[] } {
  const calls: UnaryCall[] = [];
  return { route: new Route(PATH, { unary: (_request, call) => calls.push(call) }), calls };
}

function streaming(handler: (call: StreamCall) => void = () => {}): Route {
  return new Route(PATH, { bidiStream: handler });
}

/** Delivers a DATA payload as the connection does: as a range within a larger input buffer. */
function data(call: ServerCall, payload: Uint8Array, endStream = false): void {
  if (endStream) call.remoteClosed = true;
  const buffer = concatBytes([ascii("abc"), payload, ascii("xyz")]);
  call.onData(buffer, 3, 3 + payload.length, endStream);
  // Overwrite the buffer to detect any retained view of it.
  buffer.fill(0xff);
}

function trailers(call: ServerCall, fields: Fields, endStream = true): void {
  const list = fields.map(([name, value]) => new HeaderField(name, value, null));
  call.onHeaderList(new HeaderList(list, 0, false), endStream);
}

function zeros(length: number): Uint8Array {
  return new Uint8Array(length);
}

test("a request is copied while it waits for a handler slot", () => {
  const server = new FakeCallServer({ limits: { maxRunningHandlers: 1 } });
  const { route, calls } = keeping();
  const first = server.begin(route);
  data(first, message(ascii("x")), true);
  assert.equal(first.isHandedOn, true);
  const second = server.begin(echo);
  data(second, message(ascii("kept")), true);
  assert.deepEqual([server.http.lines(), second.isHandedOn], [[], false]);
  calls[0]!.fail(GrpcStatus.Aborted, "");
  assert.deepEqual(server.http.data(), message(ascii("kept")));
});

// ---- Sizes.

test("a request of the maximum size is accepted, whole or in parts, and one byte more is rejected", () => {
  const limits = { maxReceiveMessageBytes: 10 };
  for (const cut of [0, 2, 5, 9]) {
    const server = new FakeCallServer({ limits });
    const call = server.begin(echo);
    const request = message(ascii("0123456789"));
    if (cut > 0) data(call, request.subarray(0, cut));
    data(call, request.subarray(cut), true);
    assert.deepEqual(server.http.lines(), [OK_HEAD, "DATA 1 15 bytes", OK_END]);
    assert.equal(call.inboundBytes, 0);
    assert.equal(server.http.counters.messageBytesReceived, 10);

    const rejecting = new FakeCallServer({ limits });
    const large = rejecting.begin(echo);
    data(large, message(zeros(11)), true);
    assert.deepEqual(rejecting.http.lines(), [
      failed(8, "grpc: received message larger than max (11 vs. 10)"),
    ]);
    assert.deepEqual(rejecting.http.requested, ["limit message_size"]);
  }
});

test("a compressed flag of 1 without an encoding, or of 2, is Internal and not a limit violation", () => {
  for (const [flag, text] of [
    [1, "grpc: compressed flag set with identity or empty encoding"],
    [2, "grpc: received unexpected payload format 2"],
  ] as const) {
    const server = new FakeCallServer();
    data(server.begin(echo), message(ascii("x"), flag), true);
    assert.deepEqual(server.http.lines(), [failed(13, text)]);
    assert.deepEqual(server.http.requested, []);
  }
});

test("a compressed message is size-checked by its prefix, and parsing stops if it is rejected", () => {
  const server = new FakeCallServer({ limits: { maxReceiveMessageBytes: 10 } });
  data(server.begin(echo), message(zeros(11), 1));
  assert.deepEqual(server.http.lines(), [
    failed(8, "grpc: received message larger than max (11 vs. 10)"),
  ]);
  data(server.begin(echo), concatBytes([message(zeros(1), 1), message(zeros(1))]));
  assert.equal(server.http.counters.messagesReceived, 0);
});

test("a response of the maximum size is sent, and one byte more fails before anything is sent", () => {
  const limits = { maxSendMessageBytes: 10 };
  const text = "grpc: trying to send message larger than max (11 vs. 10)";
  const responses: ((call: ServerCall, length: number) => void)[] = [
    (call, length) => call.respond(zeros(length)),
    (call, length) => call.respondJoined(zeros(4), zeros(length - 4)),
    (call, length) => {
      call.respondInParts(length);
      call.respondPart(zeros(length));
    },
    (call, length) => {
      call.sendJoined(zeros(4), zeros(length - 4));
      call.end();
    },
  ];
  for (const respond of responses) {
    const server = new FakeCallServer({ limits });
    respond(server.begin(streaming()), 10);
    const lines = server.http.lines();
    assert.deepEqual([lines[0], lines.at(-1)], [OK_HEAD, OK_END]);
    assert.equal(server.http.counters.messageBytesSent, 10);
    const rejecting = new FakeCallServer({ limits });
    respond(rejecting.begin(streaming()), 11);
    assert.deepEqual(rejecting.http.lines(), [failed(8, text)]);
    assert.equal(rejecting.http.counters.messagesSent, 0);
  }
  assert.equal(new FakeCallServer({ limits }).begin(streaming()).send(zeros(11)), false);
});

test("the total DATA length must match content-length", () => {
  const unlike = ["error 1 DATA unlike content-length"];
  const handled = ["handled"];
  const outcome = (contentLength: number, parts: [length: number, ends: boolean][]): string[] => {
    const server = new FakeCallServer();
    const { route, calls } = keeping();
    const call = server.begin(route, { contentLength });
    const request = message(zeros(95));
    let at = 0;
    for (const [length, ends] of parts) {
      if (server.http.requested.length > 0) break;
      data(call, request.subarray(at, at + length), ends);
      at += length;
    }
    return [...server.http.requested, ...calls.map(() => "handled")];
  };
  assert.deepEqual(outcome(100, [[100, true]]), handled);
  assert.deepEqual(
    outcome(100, [
      [60, false],
      [40, true],
    ]),
    handled,
  );
  assert.deepEqual(
    outcome(100, [
      [100, false],
      [0, true],
    ]),
    handled,
  );
  assert.deepEqual(outcome(99, [[100, false]]), unlike);
  assert.deepEqual(outcome(101, [[100, true]]), unlike);
  assert.deepEqual(outcome(0, [[1, false]]), unlike);
});

// ---- Client half-close.

test("client trailers half-close the stream, unless they are malformed or lack END_STREAM", () => {
  const server = new FakeCallServer();
  const call = server.begin(echo);
  data(call, message(ascii("x")));
  assert.equal(call.inboundBytes, 1);
  trailers(call, [["checksum", "1"]]);
  assert.equal(call.remoteClosed, true);
  assert.deepEqual(server.http.lines(), [OK_HEAD, "DATA 1 6 bytes", OK_END]);
  assert.equal(call.inboundBytes, 0);
  const bad: [Fields, boolean][] = [
    [[["checksum", "1"]], false],
    [[[":path", "/"]], true],
    [[["Upper", "1"]], true],
  ];
  for (const [fields, endStream] of bad) {
    const rejecting = new FakeCallServer();
    const other = rejecting.begin(echo);
    data(other, message(ascii("x")));
    trailers(other, fields, endStream);
    assert.deepEqual(rejecting.http.requested, ["error 1 malformed trailers"]);
    assert.equal(other.remoteClosed, false);
  }
  const short = new FakeCallServer();
  trailers(short.begin(echo, { contentLength: 5 }), []);
  assert.deepEqual(short.http.requested, ["error 1 DATA unlike content-length"]);
});

test("a half-close in mid-message, with no message or after two messages is Internal", () => {
  const cases: [Uint8Array, string][] = [
    [message(ascii("hello")).subarray(0, 3), "unexpected EOF"],
    [message(ascii("hello")).subarray(0, 7), "unexpected EOF"],
    [zeros(0), "cardinality violation: received no request message from non-client-streaming RPC"],
    [
      concatBytes([message(ascii("a")), message(ascii("b"))]),
      "cardinality violation: received multiple request messages for non-client-streaming RPC",
    ],
  ];
  for (const [payload, text] of cases) {
    const server = new FakeCallServer();
    const call = server.begin(echo);
    data(call, payload, true);
    assert.deepEqual(server.http.lines(), [failed(13, text)]);
    assert.equal(call.inboundBytes, 0);
    assert.deepEqual(server.handlers.running, 0);
  }
});

test("a streaming call is notified of the half-close once, after all messages", () => {
  const heard: string[] = [];
  const server = new FakeCallServer();
  const call = server.begin(
    streaming((opened) => {
      opened.onMessage((received) => heard.push(Buffer.from(received).toString()));
      opened.onHalfClose(() => heard.push("end"));
    }),
  );
  data(call, message(ascii("a")));
  call.pauseReading();
  data(call, concatBytes([message(ascii("b")), message(ascii("cd"))]), true);
  assert.deepEqual(heard, ["a"]);
  assert.deepEqual([call.receiveHeld, call.inboundBytes], [3, 3]);
  call.resumeReading();
  assert.deepEqual(heard, ["a", "b", "cd", "end"]);
  assert.deepEqual([call.receiveHeld, call.inboundBytes], [0, 0]);
  call.resumeReading();
  call.onHalfClose(() => heard.push("again"));
  assert.deepEqual(heard, ["a", "b", "cd", "end"]);
  assert.equal(call.isOpen, true);
});

test("two messages in separate frames are rejected like two in one frame", () => {
  const server = new FakeCallServer();
  const call = server.begin(echo);
  data(call, message(ascii("a")));
  data(call, message(ascii("b")), true);
  assert.equal(server.http.frames()[0]!.fields[2]![1], "13");
});

test("resumeReading() inside a message callback does not reorder or duplicate messages", () => {
  const heard: string[] = [];
  const server = new FakeCallServer();
  const call = server.begin(
    streaming((opened) => {
      opened.onMessage((received) => {
        heard.push(Buffer.from(received).toString());
        opened.resumeReading();
      });
      opened.onHalfClose(() => heard.push("end"));
    }),
  );
  call.pauseReading();
  data(call, concatBytes([message(ascii("a")), message(ascii("b"))]));
  call.resumeReading();
  assert.deepEqual(heard, ["a", "b"]);
  data(call, concatBytes([message(ascii("c")), message(ascii("d"))]), true);
  assert.deepEqual(heard, ["a", "b", "c", "d", "end"]);
});

test("callbacks registered late receive the earlier events", () => {
  const server = new FakeCallServer();
  const call = server.begin(streaming());
  data(call, message(ascii("a")), true);
  const heard: string[] = [];
  call.onHalfClose(() => heard.push("end"));
  assert.equal(heard.length, 0);
  call.onMessage((received) => heard.push(Buffer.from(received).toString()));
  assert.deepEqual(heard, ["a", "end"]);
});

test("a finished call releases its unread messages", () => {
  const server = new FakeCallServer();
  const call = server.begin(streaming());
  data(call, concatBytes([message(zeros(100)), message(zeros(50)).subarray(0, 30)]));
  assert.equal(call.receiveHeld, 100);
  assert.ok(call.inboundBytes > 100);
  call.end();
  assert.deepEqual([call.receiveHeld, call.inboundBytes], [0, 0]);
  assert.deepEqual(server.http.lines(), [OK_HEAD, OK_END]);
});

// ---- Statuses.

test("fail() sends a trailers-only response, or just the status if headers were already sent", () => {
  const server = new FakeCallServer();
  server.begin(streaming()).fail(GrpcStatus.NotFound, " 100% n\u00f6\n");
  assert.deepEqual(server.http.lines(), [failed(5, "%20100%25 n%C3%B6%0A")]);
  const later = server.begin(streaming());
  later.send(ascii("x"));
  later.fail(GrpcStatus.Aborted, "");
  later.fail(GrpcStatus.Internal, "twice");
  assert.deepEqual(server.http.lines(), [
    OK_HEAD,
    "DATA 1 6 bytes",
    "HEADERS 1 grpc-status=10 end",
  ]);
  assert.equal(later.send(ascii("late")), false);
  later.end();
  later.respond(ascii("late"));
  assert.deepEqual(server.http.lines(), []);
});

test("finished calls are counted by status, with unrecognized statuses as Unknown", () => {
  const server = new FakeCallServer();
  const route = streaming();
  for (const status of [1, 16, 17, 99]) server.begin(route).fail(status, "");
  server.begin(route).end();
  assert.equal(route.started, 5);
  const counts = route.handled.flatMap((count, status) => (count > 0 ? [[status, count]] : []));
  assert.deepEqual(counts, [
    [0, 1],
    [1, 1],
    [2, 2],
    [16, 1],
  ]);
  assert.equal(route.handled.length, 17);
});

test("giveUp() reports whether time or memory ran out", () => {
  const server = new FakeCallServer();
  server.begin(echo).giveUp("time");
  server.begin(echo).giveUp("memory");
  assert.deepEqual(server.http.lines(), [
    failed(4, "request not completed in time"),
    failed(8, "connection holds too many incomplete requests"),
  ]);
});

// ---- Deadlines and cancellation.

test("a deadline fails the call when it is due, not earlier, and notifies the handler", () => {
  const server = new FakeCallServer();
  const { route, calls } = keeping();
  const call = server.begin(route, { timeoutMs: 100 });
  data(call, message(ascii("x")), true);
  const reasons: string[] = [];
  calls[0]!.onCancel((reason) => reasons.push(reason));
  assert.equal(call.deadlineMs, 100);
  server.http.time.advance(99);
  assert.equal(call.isOpen, true);
  server.http.time.advance(11);
  assert.deepEqual(reasons, ["deadline"]);
  assert.deepEqual(server.http.lines(), [failed(4, "context deadline exceeded")]);
  assert.deepEqual([server.http.nowMs, server.handlers.running], [110, 0]);
  call.onDeadline(500);
  call.onAborted(8, null);
  assert.deepEqual([reasons.length, server.http.nowMs, server.http.lines()], [1, 110, []]);
});

test("a deadline that expires after the response headers sends only the status", () => {
  const server = new FakeCallServer();
  server.begin(streaming(), { timeoutMs: 50 }).send(ascii("x"));
  server.http.lines();
  server.http.time.advance(100);
  assert.deepEqual(server.http.lines(), [
    "HEADERS 1 grpc-status=4 grpc-message=context deadline exceeded end",
  ]);
});

test("a response cancels the deadline timer, and a zero timeout skips the handler", () => {
  const server = new FakeCallServer();
  const call = server.begin(echo, { timeoutMs: 1 });
  assert.equal(server.http.wheel.count, 1);
  data(call, message(ascii("x")), true);
  assert.equal(server.http.wheel.count, 0);
  server.http.lines();
  const opened: StreamCall[] = [];
  server.begin(
    streaming((late) => opened.push(late)),
    { timeoutMs: 0 },
  );
  assert.deepEqual(server.http.lines(), [failed(4, "context deadline exceeded")]);
  assert.deepEqual([opened, server.http.wheel.count], [[], 0]);
});

test("cancellation reports its reason, sends no response and frees the slot of a handler with onCancel", () => {
  for (const [reason, expected] of [
    [null, "canceled"],
    ["connection gone", "closed"],
  ] as const) {
    const server = new FakeCallServer();
    const { route, calls } = keeping();
    const call = server.begin(route);
    data(call, message(ascii("x")), true);
    const reasons: string[] = [];
    calls[0]!.onCancel((reported) => reasons.push(reported));
    assert.equal(server.handlers.running, 1);
    call.onAborted(8, reason);
    call.onAborted(8, reason);
    assert.deepEqual(reasons, [expected]);
    assert.equal(server.handlers.running, 0);
    assert.equal(route.handled[GrpcStatus.Canceled], 1);
    calls[0]!.respond(ascii("late"));
    assert.deepEqual(server.http.lines(), []);
  }
});

test("a canceled handler without onCancel keeps its slot until it responds", () => {
  const server = new FakeCallServer();
  const { route, calls } = keeping();
  server.http.nowMs = 40;
  const call = server.begin(route);
  data(call, message(ascii("x")), true);
  call.onAborted(8, null);
  assert.deepEqual([server.handlers.running, call.canceledMs], [1, 40]);
  calls[0]!.respond(ascii("late"));
  assert.equal(server.handlers.running, 0);
  calls[0]!.fail(2, "later still");
  assert.deepEqual([server.handlers.running, server.http.lines()], [0, []]);
});

test("an exception from a handler or its cancel callback is reported and affects no other call", () => {
  const server = new FakeCallServer();
  const error = new Error("secret");
  const throwing = (): never => {
    throw error;
  };
  data(server.begin(new Route(PATH, { unary: throwing })), message(ascii("x")), true);
  server.begin(streaming(throwing));
  assert.deepEqual(server.http.lines(), [
    failed(13, "internal error"),
    failed(13, "internal error"),
  ]);
  const { route, calls } = keeping();
  const call = server.begin(route);
  data(call, message(ascii("x")), true);
  calls[0]!.onCancel(throwing);
  call.onAborted(8, null);
  assert.deepEqual(server.errors, [error, error, error]);
  assert.deepEqual([server.handlers.running, server.http.lines()], [0, []]);
});

// ---- Backpressure.

test("send() returns false at the output limit, and onDrain runs when half of the queue is free", () => {
  const server = new FakeCallServer({ limits: { maxQueuedOutputBytes: 1000 } });
  let drains = 0;
  const call = server.begin(streaming((opened) => opened.onDrain(() => drains++)));
  assert.equal(call.send(zeros(500)), true);
  assert.equal(call.send(zeros(500)), false);
  assert.equal(drains, 0);
  server.http.lines();
  assert.equal(drains, 1);
  assert.equal(call.send(zeros(10)), true);
  call.end();
  call.onRoom();
  assert.equal(drains, 1);
});

test("bufferedBytes counts data blocked by flow control, and the trailers wait for that data", () => {
  const server = new FakeCallServer();
  const call = server.begin(streaming());
  assert.equal(call.bufferedBytes, 0);
  call.send(zeros(65_530));
  assert.equal(call.bufferedBytes, 0);
  call.send(zeros(95));
  assert.equal(call.bufferedBytes, 100);
  call.onRoom();
  assert.equal(call.isOpen, true);
  call.end();
  assert.equal(server.http.lines().at(-1), "DATA 1 16383 bytes");
  server.http.sending.growWindow(100);
  server.http.sending.growStreamWindow(call, 100);
  assert.deepEqual(server.http.lines(), ["DATA 1 100 bytes", OK_END]);
  assert.equal(call.bufferedBytes, 0);
});

test("a chunked response is one message, and its last part completes the call", () => {
  const server = new FakeCallServer({ limits: { maxQueuedOutputBytes: 1000 } });
  const { route, calls } = keeping();
  const call = server.begin(route);
  data(call, message(ascii("x")), true);
  let drains = 0;
  calls[0]!.onDrain(() => drains++);
  assert.throws(() => calls[0]!.respondInParts(0), /no parts/);
  calls[0]!.respondInParts(1091);
  assert.equal(calls[0]!.respondPart(zeros(100)), true);
  assert.equal(calls[0]!.respondPart(zeros(990)), false);
  assert.deepEqual([drains, call.isOpen, server.handlers.running], [0, true, 1]);
  assert.deepEqual(server.http.lines(), [
    OK_HEAD,
    "DATA 1 5 bytes",
    "DATA 1 100 bytes",
    "DATA 1 990 bytes",
  ]);
  assert.equal(drains, 1);
  assert.throws(() => calls[0]!.respondPart(zeros(2)), /more parts/);
  assert.equal(calls[0]!.respondPart(zeros(1)), false);
  assert.deepEqual(server.http.lines(), ["DATA 1 1 bytes", OK_END]);
  assert.deepEqual([call.isOpen, server.handlers.running], [false, 0]);
});

test("the last part is copied, and a part after completion is rejected", () => {
  const server = new FakeCallServer();
  const call = server.begin(keeping().route);
  server.http.sending.window = 5;
  call.respondInParts(1);
  const last = ascii("z");
  assert.equal(call.respondPart(last), false);
  last.fill(0);
  assert.equal(call.respondPart(last), false);
  server.http.sending.growWindow(10);
  assert.deepEqual(server.http.data(), message(ascii("z")));
});

// ---- Compression and measurement.

/**
 * A fake codec that "compresses" by reversing the bytes, and treats a leading zero byte as
 * corruption.
 */
const reversing: Gzip = {
  inflate: (bytes, maxBytes) => {
    if (bytes[0] === 0) throw new Error("damaged");
    return bytes.length * 2 > maxBytes ? null : bytes.slice().reverse();
  },
  deflate: (bytes) => bytes.slice().reverse(),
};

test("responses use gzip if the client both sent and accepts gzip", () => {
  const cases: [encoding: string, acceptsGzip: boolean, isUsed: boolean][] = [
    ["gzip", true, true],
    ["gzip", false, false],
    ["", true, false],
  ];
  for (const [encoding, acceptsGzip, isUsed] of cases) {
    const server = new FakeCallServer({ gzip: reversing });
    const call = server.begin(streaming(), { encoding, acceptsGzip });
    call.send(ascii("ab"));
    call.sendJoined(ascii("c"), ascii("de"));
    const frames = server.http.frames();
    assert.equal(
      frames[0]!.fields.some(([name]) => name === "grpc-encoding"),
      isUsed,
    );
    assert.deepEqual(
      frames.slice(1).map(({ payload }) => payload),
      isUsed
        ? [message(ascii("ba"), 1), message(ascii("edc"), 1)]
        : [message(ascii("ab")), message(ascii("cde"))],
    );
  }
});

test("a unary response is compressed too", () => {
  const server = new FakeCallServer({ gzip: reversing });
  const head = { encoding: "gzip", acceptsGzip: true };
  data(server.begin(echo, head), message(ascii("ab")), true);
  assert.deepEqual(server.http.data(), message(ascii("ba"), 1));
});

test("a large response is sent uncompressed instead of being compressed synchronously", () => {
  const server = new FakeCallServer({ gzip: reversing });
  const { route, calls } = keeping();
  data(server.begin(route, { encoding: "gzip", acceptsGzip: true }), message(ascii("ab")), true);
  const body = new Uint8Array(300_000).fill(7);
  body[0] = 1;
  calls[0]!.respondJoined(ascii("h"), body);
  // The remaining bytes are blocked by the client's flow-control window.
  const sent = server.http.data();
  assert.equal(sent.length, 65_535);
  assert.deepEqual(sent, message(concatBytes([ascii("h"), body])).subarray(0, sent.length));
});

test("a compressed request is inflated, with distinct errors for corrupt and oversized content", () => {
  const limits = { maxReceiveMessageBytes: 10 };
  const respond = (body: Uint8Array, gzip?: Gzip): FakeCallServer => {
    const server = new FakeCallServer({ limits, ...(gzip && { gzip }) });
    data(server.begin(echo, { encoding: "gzip" }), message(body, 1), true);
    return server;
  };
  assert.deepEqual(respond(ascii("abcde"), reversing).http.data(), message(ascii("edcba")));
  const large = respond(ascii("abcdef"), reversing);
  assert.deepEqual(large.http.lines(), [
    failed(8, "grpc: received message after decompression larger than max 10"),
  ]);
  assert.deepEqual(large.http.requested, ["limit message_size"]);
  assert.deepEqual(respond(zeros(1), reversing).http.lines(), [
    failed(13, "grpc: failed to decompress the received message: damaged"),
  ]);
  assert.deepEqual(respond(ascii("a")).http.lines(), [
    failed(13, "grpc: compressed flag set with identity or empty encoding"),
  ]);
});

test("a unary call is reported with the start of its request only if it exceeds slowCallMs", () => {
  for (const [tookMs, reports] of [
    [20, 0],
    [21, 1],
  ] as const) {
    const server = new FakeCallServer({ measuresCalls: true, slowCallMs: 20 });
    server.http.time.advance(1000);
    const { route, calls } = keeping();
    const request = Uint8Array.from({ length: 1500 }, (_, i) => i % 251);
    data(server.begin(route), message(request), true);
    server.http.time.advance(tookMs);
    calls[0]!.respondJoined(ascii("head"), ascii("body"));
    assert.deepEqual(server.ended, [[PATH, 0, tookMs]]);
    assert.equal(server.slow.length, reports);
    if (reports === 0) continue;
    assert.deepEqual(server.slow[0], {
      path: PATH,
      durationMs: 21,
      request: request.slice(0, 1024),
      requestBytes: 1500,
      response: ascii("body"),
      responseBytes: 8,
    });
  }
});

test("a slow call that never reached a handler is reported without a request or response", () => {
  const server = new FakeCallServer({ measuresCalls: true, slowCallMs: 20 });
  data(server.begin(echo, { timeoutMs: 50 }), message(ascii("hello")).subarray(0, 7));
  server.http.time.advance(60);
  const [request, response] = [null, null];
  assert.deepEqual(server.slow, [
    { path: PATH, durationMs: 60, request, requestBytes: 0, response, responseBytes: 0 },
  ]);
});
