/**
 * Tests the client role in isolation: the frames that it sends, and how it handles well-behaved and
 * faulty servers.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, SeededRandom } from "@kvorum/base";
import { encodeHeaderBlock } from "../core/hpack-encoder.ts";
import { ErrorCode } from "../core/protocol.ts";
import { ClientHarness } from "../testing/client-harness.ts";
import {
  ascii,
  DATA,
  describe,
  END_HEADERS,
  END_STREAM,
  type Fields,
  frame,
  GOAWAY,
  HEADERS,
  headers,
  hex,
  message,
  PUSH_PROMISE,
  RST_STREAM,
  reset,
  settings,
  uint32,
  WINDOW_UPDATE,
  windowUpdate,
} from "../testing/frames.ts";

const END = END_HEADERS | END_STREAM;
const OK_HEAD: Fields = [
  [":status", "200"],
  ["content-type", "application/grpc"],
];
const OK_TRAILERS: Fields = [["grpc-status", "0"]];

test("a unary request is sent as HEADERS and one DATA frame with END_STREAM", () => {
  const harness = new ClientHarness();
  const { call } = harness.call("/etcdserverpb.KV/Put", {
    timeoutMs: 5_000,
    metadata: [
      ["token", "secret"],
      ["hasleader", "true"],
    ],
  });
  call.sendLast(ascii("body"));
  assert.deepEqual(harness.take().map(describe), [
    "HEADERS 1 :method=POST :scheme=http :path=/etcdserverpb.KV/Put :authority=test:1 content-type=application/grpc user-agent=test te=trailers grpc-timeout=5000000u token=secret hasleader=true",
    "DATA 1 9 bytes end",
  ]);
});

test("a response completes its call with OK exactly once", () => {
  const harness = new ClientHarness();
  const { call, log } = harness.call();
  call.sendLast(ascii("q"));
  harness.send(
    headers(1, OK_HEAD),
    frame(DATA, 0, 1, message(ascii("answer"))),
    headers(1, OK_TRAILERS, END),
  );
  assert.deepEqual(log.messages, ["answer"]);
  assert.equal(log.error, null);
  assert.equal(log.ends, 1);
  assert.equal(harness.connection.streams.size, 0);
  call.cancel();
  assert.equal(log.ends, 1);
});

test("messages keep arriving wherever the window runs out, even inside a length prefix", () => {
  const windowBytes = 65_535;
  for (let messageBytes = 1; messageBytes <= 90; messageBytes++) {
    const harness = new ClientHarness({ streamWindowBytes: windowBytes });
    const { log } = harness.call();
    harness.send(headers(1, OK_HEAD));
    harness.take();
    const one = message(new Uint8Array(messageBytes));
    const count = Math.ceil((3 * windowBytes) / one.length);
    const all = concatBytes(Array.from({ length: count }, () => one));
    let credit = windowBytes;
    for (let sent = 0; sent < all.length;) {
      assert.ok(credit > 0, `${messageBytes} bytes: no credit after ${sent} of ${all.length}`);
      const end = Math.min(all.length, sent + credit, sent + 16_384);
      harness.send(frame(DATA, 0, 1, all.subarray(sent, end)));
      credit -= end - sent;
      sent = end;
      for (const { type, id, increment } of harness.take()) {
        if (type === WINDOW_UPDATE && id === 1) credit += increment;
      }
    }
    assert.equal(log.messages.length, count);
  }
});

test("an error status fails the call, in a trailers-only response or after messages", () => {
  const harness = new ClientHarness();
  const only = harness.call().log;
  const behind = harness.call().log;
  harness.send(
    headers(1, [...OK_HEAD, ["grpc-status", "9"], ["grpc-message", "no%3A 100%25"]], END),
    headers(3, OK_HEAD),
    frame(DATA, 0, 3, message(ascii("x"))),
    headers(
      3,
      [
        ["grpc-status", "14"],
        ["grpc-message", "gone"],
        ["detail", "d"],
      ],
      END,
    ),
  );
  assert.equal(only.error?.status, 9);
  assert.equal(only.error?.message, "no: 100%");
  assert.equal(behind.error?.status, 14);
  assert.ok(behind.error?.metadata.some(([name, value]) => name === "detail" && value === "d"));
  assert.deepEqual(behind.messages, ["x"]);
});

test("informational responses are skipped", () => {
  const harness = new ClientHarness();
  const { log } = harness.call();
  harness.send(headers(1, [[":status", "103"]]), headers(1, OK_HEAD), headers(1, OK_TRAILERS, END));
  assert.equal(log.error, null);
});

test("non-gRPC responses are mapped to the status that gRPC specifies", () => {
  const cases: [Fields, number, RegExp][] = [
    [[[":status", "404"]], 12, /unexpected HTTP status code received from server: 404/],
    [
      [
        [":status", "503"],
        ["content-type", "text/html"],
      ],
      14,
      /503.*text\/html/,
    ],
    [[[":status", "401"]], 16, /401/],
    [
      [
        [":status", "200"],
        ["content-type", "text/plain"],
      ],
      2,
      /unexpected content-type "text\/plain"/,
    ],
    [[[":status", "200"]], 2, /missing HTTP content-type/],
  ];
  for (const [fields, status, text] of cases) {
    const harness = new ClientHarness();
    const { log } = harness.call();
    harness.send(headers(1, fields));
    assert.equal(log.error?.status, status);
    assert.match(log.error?.message ?? "", text);
    assert.equal(harness.connection.isEnded, false);
  }
});

test("a protocol violation on a stream fails only that call", () => {
  const faults: Uint8Array[][] = [
    [frame(DATA, 0, 1, message(ascii("early")))],
    [headers(1, [["content-type", "application/grpc"]])],
    [headers(1, [[":status", "abc"]])],
    [headers(1, [...OK_HEAD, ["connection", "close"]])],
    [headers(1, [[":path", "/x"], ...OK_HEAD])],
    [headers(1, OK_HEAD), headers(1, [["x", "y"]])],
    [headers(1, OK_HEAD), frame(DATA, END_STREAM, 1, message(ascii("no trailers")))],
    [headers(1, OK_HEAD), frame(DATA, 0, 1, hex("00 00000009 61")), headers(1, OK_TRAILERS, END)],
    [headers(1, OK_HEAD), headers(1, [["x", "y"]], END)],
    [headers(1, OK_HEAD), frame(DATA, 0, 1, message(ascii("x"), 2))],
    [headers(1, OK_HEAD), frame(DATA, 0, 1, message(ascii("x"), 1))],
    [windowUpdate(1, 0)],
  ];
  for (const fault of faults) {
    const harness = new ClientHarness();
    const broken = harness.call().log;
    const other = harness.call().log;
    harness.send(...fault);
    assert.equal(broken.error?.status, 13, fault.map(String).join());
    assert.equal(broken.ends, 1);
    harness.send(headers(3, OK_HEAD), headers(3, OK_TRAILERS, END));
    assert.equal(other.error, null);
  }
});

test("connection errors close the connection and fail all its calls with Unavailable", () => {
  for (const fault of [
    frame(PUSH_PROMISE, END_HEADERS, 1, concatBytes([uint32(2), encodeHeaderBlock(OK_HEAD)])),
    headers(5, OK_HEAD),
    headers(2, OK_HEAD),
    frame(DATA, 0, 7, ascii("x")),
    frame(HEADERS, END_HEADERS, 1, hex("80")),
    settings([2, 1]),
    frame(GOAWAY, 0, 0, ascii("short")),
  ]) {
    const harness = new ClientHarness();
    const logs = [harness.call().log, harness.call().log];
    harness.send(fault);
    assert.ok(harness.isEndReported);
    for (const log of logs) {
      assert.equal(log.error?.status, 14);
      assert.equal(log.error?.isUnprocessed, false, "the server may have processed the call");
      assert.equal(log.ends, 1);
    }
    assert.equal(harness.memory.usedBytes, 0);
  }
});

test("resets map to statuses; a refused stream is unprocessed", () => {
  const cases: [number, number, boolean][] = [
    [ErrorCode.REFUSED_STREAM, 14, true],
    [ErrorCode.CANCEL, 1, false],
    [ErrorCode.ENHANCE_YOUR_CALM, 8, false],
    [ErrorCode.INTERNAL_ERROR, 13, false],
    [12_345, 2, false],
  ];
  for (const [code, status, isUnprocessed] of cases) {
    const harness = new ClientHarness();
    const { log } = harness.call();
    harness.send(reset(1, code));
    assert.equal(log.error?.status, status);
    assert.equal(log.error?.isUnprocessed, isUnprocessed);
  }
});

test("an early response followed by RST_STREAM(NO_ERROR) is not a protocol error", () => {
  const harness = new ClientHarness();
  const { call, log } = harness.call();
  call.send(ascii("first of many"));
  harness.send(headers(1, [...OK_HEAD, ["grpc-status", "7"]], END), reset(1, ErrorCode.NO_ERROR));
  assert.equal(log.error?.status, 7);
  const frames = harness.take();
  assert.equal(frames.at(-1)!.type, RST_STREAM, "the client signals that it will send no more");
  assert.equal(call.send(ascii("more")), false);
  assert.equal(harness.connection.isEnded, false);
});

test("a canceled call is reset, and later frames for it are dropped", () => {
  const harness = new ClientHarness();
  const { call, log } = harness.call();
  call.sendLast(ascii("q"));
  call.cancel();
  assert.equal(log.error?.status, 1);
  assert.equal(harness.take().at(-1)!.code, ErrorCode.CANCEL);
  harness.send(
    headers(1, OK_HEAD),
    frame(DATA, 0, 1, message(ascii("late"))),
    headers(1, OK_TRAILERS, END),
  );
  assert.deepEqual(log.messages, []);
  assert.equal(harness.connection.isEnded, false);
});

test("late responses to thousands of timed-out calls do not affect other calls", () => {
  const harness = new ClientHarness({ maxConcurrentStreams: 10_000 });
  harness.send(settings([3, 10_000]));
  const late = Array.from({ length: 3_000 }, () => harness.call("/t.S/M", { timeoutMs: 200 }));
  const { log } = harness.call();
  harness.advance(1_000);
  assert.ok(late.every(({ log: { ends } }) => ends === 1));
  for (let id = 1; id < 6_000; id += 2) {
    harness.send(headers(id, OK_HEAD), frame(DATA, 0, id, message(ascii("late"))));
    harness.send(headers(id, OK_TRAILERS, END));
  }
  harness.send(headers(6_001, OK_HEAD), headers(6_001, OK_TRAILERS, END));
  assert.equal(log.error, null);
});

test("a deadline fails the call on time, even while it waits for a stream", () => {
  const harness = new ClientHarness();
  harness.send(settings([3, 1]));
  const first = harness.call("/t.S/M", { timeoutMs: 1_000 }).log;
  const waiting = harness.call("/t.S/M", { timeoutMs: 500 });
  waiting.call.sendLast(ascii("q"));
  harness.time.advance(600);
  assert.equal(waiting.log.error?.status, 4);
  assert.equal(waiting.log.error?.isUnprocessed, true);
  assert.equal(first.ends, 0);
  harness.time.advance(600);
  assert.equal(first.error?.status, 4);
  assert.equal(harness.client.waitingCallsCount, 0);
});

test("a message over the receive limit fails its call before it is received", () => {
  const harness = new ClientHarness({ maxReceiveMessageBytes: 100 });
  const { log } = harness.call();
  harness.send(
    headers(1, OK_HEAD),
    frame(DATA, 0, 1, concatBytes([hex("00 00000065"), new Uint8Array(50)])),
  );
  assert.equal(log.error?.status, 8);
  assert.equal(log.error?.message, "grpc: received message larger than max (101 vs. 100)");
});

test("held bytes do not replenish the flow-control window until they are released", () => {
  const harness = new ClientHarness();
  const { call } = harness.call();
  harness.send(headers(1, OK_HEAD));
  harness.take();
  const chunk = message(new Uint8Array(10_000));
  for (let i = 0; i < 5; i++) {
    call.hold(10_005);
    harness.send(frame(DATA, 0, 1, chunk));
  }
  assert.deepEqual(harness.take().map(describe), []);
  call.released(50_025);
  assert.deepEqual(harness.take().map(describe), ["WINDOW_UPDATE 1 +50025"]);
});

test("keep-alive pings are sent only while calls are open", () => {
  const harness = new ClientHarness({ keepaliveIntervalMs: 5_000, keepaliveTimeoutMs: 2_000 });
  harness.advance(20_000);
  assert.deepEqual(harness.take().map(describe), []);
  const { log } = harness.call();
  harness.take();
  harness.advance(2_000);
  assert.deepEqual(harness.take().map(describe), ["PING 0"]);
  harness.advance(3_000);
  assert.equal(log.error?.status, 14);
  assert.ok(harness.isEndReported);
});

test("corrupt responses never make the client throw, and every call finishes exactly once", () => {
  const seed = 2_024;
  const random = new SeededRandom(seed);
  const response = concatBytes([
    headers(1, OK_HEAD),
    frame(DATA, 0, 1, message(ascii("a"))),
    headers(3, [...OK_HEAD, ["grpc-status", "5"]], END),
    headers(1, OK_TRAILERS, END),
    frame(GOAWAY, 0, 0, new Uint8Array(8)),
  ]);
  for (let round = 0; round < 500; round++) {
    const harness = new ClientHarness();
    const logs = Array.from({ length: 3 }, () => harness.call().log);
    const bytes = response.slice();
    for (let flips = 1 + random.below(4); flips > 0; flips--) {
      bytes[random.below(bytes.length)] = random.below(256);
    }
    harness.send(bytes);
    harness.connection.lost("end of test");
    for (const log of logs) assert.equal(log.ends, 1, `seed ${seed} round ${round}`);
    assert.equal(harness.memory.usedBytes, 0, `seed ${seed} round ${round}`);
  }
});
