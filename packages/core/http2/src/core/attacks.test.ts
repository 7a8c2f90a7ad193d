/**
 * Tests the single-connection attacks in docs/spec/reliability.md 9 on a fake clock. Each must be
 * handled within the limits and in bounded memory, and the attacker must be disconnected in time.
 */

import assert from "node:assert/strict";
import { concatBytes } from "@kvorum/base";
import { GrpcRoutes, type UnaryCall } from "../grpc/routes.ts";
import {
  ascii,
  CONTINUATION,
  DATA,
  END_HEADERS,
  END_STREAM,
  type Fields,
  frame,
  grpcFields,
  HEADERS,
  headers,
  hex,
  message,
  PING,
  PREFACE,
  PRIORITY,
  reset,
  settings,
  uint32,
  WINDOW_UPDATE,
  windowUpdate,
} from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { echoRoutes, type HarnessOptions, ServerHarness } from "../testing/server-harness.ts";
import { encodeHeaderBlock } from "./hpack-encoder.ts";
import { DEFAULT_LIMITS } from "./limits.ts";
import type { LimitName } from "./observer.ts";
import { ErrorCode } from "./protocol.ts";

const UNARY = "/test.Echo/Unary";
const BIDI = "/test.Echo/Bidi";
const MIB = 1024 * 1024;

function peer(options: HarnessOptions = {}): ServerHarness {
  return new ServerHarness({ routes: echoRoutes(), ...options });
}

/**
 * Sends the bytes of `round(0)`, `round(1)` and so on until the connection closes. Returns the
 * number of rounds sent.
 */
function flood(
  harness: ServerHarness,
  maxRounds: number,
  round: (number: number) => Uint8Array,
  borrowedBytes = 0,
): number {
  for (let i = 0; i < maxRounds; i++) {
    if (harness.connection.isEnded) return i;
    harness.send(round(i));
    assertBounded(harness, borrowedBytes);
  }
  return maxRounds;
}

function assertBounded({ connection }: ServerHarness, borrowedBytes = 0): void {
  const limitBytes = 17 * MIB + borrowedBytes + connection.streams.size * 1024;
  assert.ok(connection.memoryBytes < limitBytes, "memory stays bounded");
}

function assertCalmed(harness: ServerHarness, limit: LimitName): void {
  assert.ok(harness.isEndReported, "the connection is closed");
  assert.equal(
    harness.connection.endCode,
    ErrorCode.ENHANCE_YOUR_CALM,
    harness.connection.endReason,
  );
  assert.ok(harness.limitsReached.includes(limit), `named ${harness.limitsReached.join()}`);
  assertFreed(harness);
}

function assertFreed(harness: ServerHarness): void {
  assert.equal(harness.connection.streams.size, 0);
  assert.equal(harness.connection.memoryBytes, 0, "everything is freed");
  assert.equal(harness.memory.usedBytes, 0, "the memory is returned to the shared budget");
}

/** Returns a unary route that never responds, and the list of calls that it has received. */
function hangingRoutes(): { routes: GrpcRoutes; calls: UnaryCall[] } {
  const calls: UnaryCall[] = [];
  const routes = new GrpcRoutes();
  routes.unary("/test.Hang/Unary", (_request, call) => {
    calls.push(call);
  });
  return { routes, calls };
}

const HANG = "/test.Hang/Unary";

// ---- Resets.

test("rapid reset: exceeding the reset rate limit closes the connection", () => {
  const { routes } = hangingRoutes();
  const harness = peer({ routes });
  const rounds = flood(harness, 12_000, (i) =>
    concatBytes([
      headers(2 * i + 1, grpcFields(HANG)),
      frame(DATA, END_STREAM, 2 * i + 1, message(ascii("x"))),
      reset(2 * i + 1, ErrorCode.CANCEL),
    ]),
  );
  assert.equal(rounds, DEFAULT_LIMITS.resetBurst + 1);
  assertCalmed(harness, "resets");
});

test("a client that cancels some of its calls for hours is not disconnected", () => {
  const harness = peer();
  for (let i = 0; i < 4_000; i++) {
    const id = 4 * i + 1;
    harness.open(id, BIDI).send(reset(id, ErrorCode.CANCEL));
    harness.request(id + 2, UNARY);
    harness.time.advance(10);
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
});

/** Encodes the frames of a call with a deadline. */
function expiring(id: number): Uint8Array {
  const fields = grpcFields(HANG, [["grpc-timeout", "200m"]]);
  return concatBytes([headers(id, fields), frame(DATA, END_STREAM, id, message(ascii("x")))]);
}

test("a client whose calls all time out is not disconnected", () => {
  const { routes } = hangingRoutes();
  const harness = peer({ routes });
  for (let id = 1; id < 8_000; id += 2) {
    harness.send(expiring(id), reset(id, ErrorCode.CANCEL));
    harness.time.advance(10);
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
});

test("a reset for each frame that races with a cancellation is not penalized", () => {
  const harness = peer();
  for (let id = 1; id < 8_000; id += 2) {
    harness.request(id, UNARY);
    // One cancels the call, and the others respond to its headers, message and trailers.
    for (let i = 0; i < 4; i++) harness.send(reset(id, ErrorCode.CANCEL));
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
  const rounds = flood(harness, 3_000, () => reset(1, ErrorCode.CANCEL));
  assert.equal(rounds, DEFAULT_LIMITS.glitchBurst + 1);
  assertCalmed(harness, "glitches");
});

test("streaming calls reset after a response, such as lease keep-alives, are not penalized", () => {
  const harness = peer();
  for (let id = 1; id < 8_000; id += 2) {
    harness.open(id, BIDI).send(frame(DATA, 0, id, message(ascii("x"))));
    harness.send(reset(id, ErrorCode.CANCEL));
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
  assertFreed(harness);
});

test("a slot is freed when the handler finishes, not when the stream is reset", () => {
  const { routes, calls } = hangingRoutes();
  const harness = peer({ routes, limits: { maxRunningHandlers: 10 } });
  for (let i = 0; i < 30; i++) {
    harness.request(2 * i + 1, HANG).send(reset(2 * i + 1, ErrorCode.CANCEL));
  }
  assert.equal(calls.length, 10, "further handlers do not start");
  assert.equal(harness.server.handlers.running, 10);
  harness.request(61, HANG);
  assert.equal(calls.length, 10);
  calls[0]!.respond(ascii("nobody hears this"));
  assert.equal(calls.length, 11, "the next open request got the slot");
  assert.equal(calls[10]!.isOpen, true);
});

test("blocked calls do not starve the call that they are waiting for of a handler slot", () => {
  const { routes, calls } = hangingRoutes();
  const harness = peer({ routes, limits: { maxRunningHandlers: 10 } });
  for (let i = 0; i < 11; i++) harness.request(2 * i + 1, HANG);
  assert.equal(calls.length, 10);
  harness.advance(DEFAULT_LIMITS.runningHandlerMs + 1_000);
  assert.equal(calls.length, 11);
  for (const call of calls) call.respond(ascii("x"));
  assert.equal(harness.server.handlers.running, 0, "a slot is released only once");
});

test("handlers that never finish release their slots after the hold time", () => {
  const { routes, calls } = hangingRoutes();
  const harness = peer({ routes, limits: { maxRunningHandlers: 2 } });
  for (const id of [1, 3]) harness.request(id, HANG).send(reset(id, ErrorCode.CANCEL));
  harness.request(5, HANG);
  assert.equal(calls.length, 2);
  harness.advance(DEFAULT_LIMITS.canceledHandlerHoldMs + 1_000);
  assert.equal(calls.length, 3);
  calls[0]!.respond(ascii("late"));
  assert.equal(
    harness.server.handlers.running,
    1,
    "a late response does not release the slot twice",
  );
});

test("requests wait for a handler up to the stream limit, then the connection closes", () => {
  const { routes, calls } = hangingRoutes();
  const exhausted: number[] = [];
  const harness = peer({
    routes,
    observer: { streamsExhausted: ({ streamsCount }) => exhausted.push(streamsCount) },
  });
  const { maxConcurrentStreams, maxRunningHandlers, glitchBurst } = DEFAULT_LIMITS;
  for (let i = 0; i < maxConcurrentStreams; i++) harness.request(2 * i + 1, HANG, ascii("x"));
  assert.equal(calls.length, maxRunningHandlers);
  const { memoryBytes } = harness.connection;
  harness.send(reset(19_999, ErrorCode.CANCEL));
  assert.equal(harness.connection.memoryBytes, memoryBytes - 1, "a canceled request is dropped");
  harness.request(20_001, HANG);
  assert.deepEqual([harness.limitsReached, exhausted], [[], [maxConcurrentStreams]]);
  const rounds = flood(harness, 5_000, (i) => headers(20_003 + 2 * i, grpcFields(HANG)));
  assert.equal(harness.resetCode(20_003), ErrorCode.REFUSED_STREAM);
  assert.equal(rounds, glitchBurst + 1);
  assertCalmed(harness, "glitches");
});

for (const [name, trigger] of [
  ["WINDOW_UPDATE of zero", windowUpdate(1, 0)],
  [
    "WINDOW_UPDATE overflow",
    concatBytes([windowUpdate(1, 0x7fff_ffff), windowUpdate(1, 0x7fff_ffff)]),
  ],
  ["PRIORITY of wrong length", frame(PRIORITY, 0, 1, new Uint8Array(4))],
  ["PRIORITY on itself", frame(PRIORITY, 0, 1, hex("00000001 00"))],
  ["HEADERS after END_STREAM", headers(1, grpcFields(HANG), END_HEADERS | END_STREAM)],
  ["DATA after END_STREAM", frame(DATA, END_STREAM, 1, ascii("x"))],
] as const) {
  test(`made you reset: ${name} on a running call closes the connection`, () => {
    const { routes, calls } = hangingRoutes();
    const harness = peer({ routes });
    let reason = "";
    harness.request(1, HANG);
    calls[0]!.onCancel((why) => {
      reason = why;
    });
    harness.send(trigger);
    assert.notEqual(harness.resetCode(1), -1, "RST_STREAM first");
    assert.ok(harness.goawayCode > 0, "then GOAWAY");
    assert.equal(reason, "closed", "the call is canceled");
    assertFreed(harness);
  });
}

// ---- Header blocks.

test("CONTINUATION flood: the fifth frame closes the connection", () => {
  const harness = peer();
  harness.send(frame(HEADERS, 0, 1, hex("82")));
  const rounds = flood(harness, 100, () => frame(CONTINUATION, 0, 1, new Uint8Array(16_384)));
  assert.equal(rounds, DEFAULT_LIMITS.maxContinuationFrames + 1);
  assertCalmed(harness, "continuation_frames");
});

test("an unfinished header block closes the connection after five seconds", () => {
  const harness = peer();
  harness.send(frame(HEADERS, 0, 1, hex("82")));
  harness.advance(4_000);
  assert.equal(harness.connection.isEnded, false);
  harness.advance(2_000);
  assertCalmed(harness, "header_block_time");
});

test("HPACK bomb: references to one large field close the connection without allocating objects", () => {
  const harness = peer({ limits: { glitchBurst: 1e9, glitchesPerSecond: 1e9 } });
  const big = concatBytes([hex("40 01 61 7f a1 1e"), new Uint8Array(4_000).fill(0x78)]);
  const block = concatBytes([hex("83 86 84"), big, new Uint8Array(12_000).fill(0xbe)]);
  harness.send(frame(HEADERS, END_HEADERS | END_STREAM, 1, block));
  assertCalmed(harness, "header_list");
});

test("an oversized header list gets a 431 response, and many of them close the connection", () => {
  const harness = peer();
  const fields: Fields = Array.from({ length: 130 }, (_, i) => [`x-${i}`, "v"]);
  harness.send(headers(1, grpcFields(UNARY, fields)));
  assert.equal(harness.field(1, ":status"), "431");
  assert.equal(harness.field(1, "grpc-status"), "8");
  harness.request(3, UNARY, ascii("x"));
  assert.equal(harness.field(3, "grpc-status"), "0");
  const block = encodeHeaderBlock(grpcFields(UNARY, fields));
  const rounds = flood(harness, 5_000, (i) => frame(HEADERS, END_HEADERS, 5 + 2 * i, block));
  assert.ok(rounds <= DEFAULT_LIMITS.glitchBurst + 1);
  assertCalmed(harness, "glitches");
});

test("cookie crumbs and empty fields each count toward the header list limit", () => {
  for (const crumb of [encodeHeaderBlock([["cookie", ""]]), encodeHeaderBlock([["a", ""]])]) {
    const crumbs = concatBytes(Array.from({ length: 300 }, () => crumb));
    const harness = peer().send(frame(HEADERS, END_HEADERS | END_STREAM, 1, crumbs));
    assertCalmed(harness, "header_list");
  }
});

test("trailer bomb: trailers count against the same limits", () => {
  const harness = peer().open(1, UNARY);
  const crumbs = concatBytes(Array.from({ length: 300 }, () => encodeHeaderBlock([["t", ""]])));
  harness.send(frame(HEADERS, END_HEADERS | END_STREAM, 1, crumbs));
  assertCalmed(harness, "header_list");
});

test("table size changes are not penalized, and malformed blocks close the connection", () => {
  const harness = peer();
  const flips = concatBytes([
    ...Array.from({ length: 2_000 }, () => hex("20 3f e1 1f")),
    encodeHeaderBlock(grpcFields(UNARY)),
  ]);
  harness.send(frame(HEADERS, END_HEADERS, 1, flips));
  harness.send(frame(DATA, END_STREAM, 1, message(ascii("x"))));
  assert.equal(harness.field(1, "grpc-status"), "0");
  harness.send(frame(HEADERS, END_HEADERS, 3, hex("ff ff ff ff ff ff")));
  assert.equal(harness.goawayCode, ErrorCode.COMPRESSION_ERROR);
  assertFreed(harness);
});

test("header lists retained by open streams count as memory, so further streams are refused", () => {
  const harness = peer();
  const value = "m".repeat(50_000);
  const block = encodeHeaderBlock(grpcFields(BIDI, [["x", value]]));
  const cuts = [0, 16_000, 32_000, 48_000, block.length];
  for (let i = 0; i < 400; i++) {
    const id = 2 * i + 1;
    for (let part = 0; part < 4; part++) {
      const flags = part === 3 ? END_HEADERS : 0;
      const type = part === 0 ? HEADERS : CONTINUATION;
      harness.send(frame(type, flags, id, block.subarray(cuts[part], cuts[part + 1])));
    }
  }
  assertBounded(harness);
  assert.equal(harness.resetCode(799), ErrorCode.REFUSED_STREAM);
  for (let id = 1; id < 660; id += 2) harness.send(reset(id, ErrorCode.CANCEL));
  assert.ok(harness.connection.memoryBytes < 1 * MIB);
  harness.open(801, BIDI);
  assert.equal(harness.resetCode(801), -1);
});

// ---- Control frames.

test("PING flood: too_many_pings after two strikes", () => {
  const harness = peer();
  const rounds = flood(harness, 100, () => frame(PING, 0, 0, new Uint8Array(8)));
  assert.equal(rounds, DEFAULT_LIMITS.maxPingStrikes + 2);
  assertCalmed(harness, "ping_flood");
  assert.equal(harness.seen.at(-1)!.debug, "too_many_pings");
});

test("pings between responses, and infrequent pings with an open stream, are not strikes", () => {
  const harness = peer();
  for (let i = 0; i < 100; i++) {
    harness.request(2 * i + 1, UNARY);
    harness.send(frame(PING, 0, 0, new Uint8Array(8)));
  }
  harness.open(1001, BIDI);
  for (let i = 0; i < 20; i++) {
    harness.time.advance(DEFAULT_LIMITS.pingMinIntervalMs + 1);
    harness.send(frame(PING, 0, 0, new Uint8Array(8)));
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
});

test("an idle connection may ping at the minimum interval, with jitter, but not faster", () => {
  const ping = (intervalMs: (index: number) => number) => {
    const harness = peer();
    for (let i = 0; i < 50 && !harness.connection.isEnded; i++) {
      harness.time.advance(intervalMs(i));
      harness.send(frame(PING, 0, 0, new Uint8Array(8)));
    }
    return harness;
  };
  const { pingMinIntervalMs } = DEFAULT_LIMITS;
  assert.equal(ping((i) => pingMinIntervalMs + (i % 2 ? 50 : -50)).connection.isEnded, false);
  assertCalmed(
    ping(() => pingMinIntervalMs / 2),
    "ping_flood",
  );
});

test("a SETTINGS flood or an oversized SETTINGS frame closes the connection", () => {
  const harness = peer();
  const rounds = flood(harness, 100, () => settings([3, 1]));
  assert.ok(rounds <= DEFAULT_LIMITS.settingsBurst);
  assertCalmed(harness, "settings_frames");
  const entries = Array.from({ length: 33 }, (_, i): [number, number] => [100 + i, 1]);
  assertCalmed(peer().send(settings(...entries)), "settings_frames");
});

test("unread control replies pause reading at 100 and close the connection at 1000", () => {
  const harness = peer({
    isStuck: true,
    limits: { pingMinIntervalMs: 0, pingBurst: 1e9 },
  });
  const ping = frame(PING, 0, 0, new Uint8Array(8));
  for (let i = 0; i < 98; i++) harness.send(ping);
  assert.equal(harness.connection.wantsRead, true);
  for (let i = 0; i < 5; i++) harness.send(ping);
  assert.equal(harness.connection.wantsRead, false);
  flood(harness, 2_000, () => ping);
  assert.equal(harness.connection.endCode, ErrorCode.ENHANCE_YOUR_CALM);
  assert.ok(harness.limitsReached.includes("control_replies"));
});

test("PRIORITY churn is counted and closes the connection", () => {
  const harness = peer();
  const rounds = flood(harness, 1_000, (i) => frame(PRIORITY, 0, 2 * i + 1, hex("00000000 01")));
  assert.equal(rounds, DEFAULT_LIMITS.priorityFramesPerStream + 1);
  assertCalmed(harness, "priority_frames");
});

test("a WINDOW_UPDATE flood is counted and closes the connection", () => {
  const harness = peer();
  const rounds = flood(harness, 1_000, () => windowUpdate(0, 1));
  assert.equal(rounds, DEFAULT_LIMITS.windowUpdatesPerStream + 1);
  assertCalmed(harness, "window_updates");
});

test("nine consecutive empty DATA frames close the connection", () => {
  const harness = peer().open(1, BIDI);
  const rounds = flood(harness, 100, () => frame(DATA, 0, 1));
  assert.equal(rounds, DEFAULT_LIMITS.maxEmptyDataFrames + 1);
  assertCalmed(harness, "empty_data_frames");
});

test("too many frames of unknown type close the connection", () => {
  const harness = peer();
  const rounds = flood(harness, 5_000, (i) => frame(0x0a + (i % 200), 0, i, ascii("junk")));
  assert.equal(rounds, DEFAULT_LIMITS.glitchBurst + 1);
  assertCalmed(harness, "glitches");
});

// ---- Windows and slow readers.

test("changing the initial window size costs the same for many streams as for one", () => {
  const { routes } = hangingRoutes();
  const harness = peer({ routes });
  for (let i = 0; i < 900; i++) harness.request(2 * i + 1, HANG);
  for (let i = 0; i < 15; i++) harness.send(settings([4, 0], [4, 0x7fff_ffff], [4, i]));
  assert.equal(harness.connection.isEnded, false);
  assert.equal(harness.connection.streams.size, 900);
});

test("the flow-control window used by a reset request is refunded only once", () => {
  const { routes } = hangingRoutes();
  const harness = peer({ routes, limits: { connectionWindowBytes: 1 * MIB } });
  let granted = 65_535;
  let sent = 0;
  const body = message(new Uint8Array(10_000));
  for (let i = 0; i < 400; i++) {
    const id = 2 * i + 1;
    harness.send(headers(id, grpcFields(HANG)), frame(DATA, END_STREAM, id, body));
    sent += body.length;
    harness.send(reset(id, ErrorCode.CANCEL));
  }
  for (const seen of harness.seen) {
    if (seen.type === WINDOW_UPDATE && seen.id === 0) granted += seen.increment;
  }
  assert.equal(harness.connection.isEnded, false, harness.connection.endReason);
  assert.ok(granted - sent <= 1 * MIB, "the available window never exceeds the configured size");
  assert.ok(granted - sent > 0.4 * MIB, "most of the window is refunded");
});

test("zero window: responses queue in bounded memory, new requests wait, stalled ones time out", () => {
  const routes = new GrpcRoutes();
  const page = new Uint8Array(30_000);
  routes.unary("/test.Page/Get", (_request, call) => call.respond(page));
  const harness = peer({ routes });
  harness.send(settings([4, 0]));
  for (let i = 0; i < 2_000; i++) harness.request(2 * i + 1, "/test.Page/Get");
  assert.ok(harness.connection.memoryBytes < 9 * MIB, `${harness.connection.memoryBytes} bytes`);
  harness.advance(DEFAULT_LIMITS.outputStallTimeoutMs + 1_000);
  assert.ok(harness.limitsReached.includes("output_stall"));
});

test("an unread chunked response or server stream is canceled; a slow one and a bidi stream are not", () => {
  const routes = new GrpcRoutes();
  const canceled: string[] = [];
  const part = new Uint8Array(200_000);
  routes.unary("/test.Slow/Range", (_request, call) => {
    call.onCancel(() => canceled.push("chunked"));
    call.respondInParts(10 * part.length);
    call.respondPart(part);
  });
  routes.serverStream("/test.Slow/Snapshot", (_request, call) => {
    call.onCancel(() => canceled.push("stream"));
    call.send(part);
  });
  routes.bidiStream("/test.Slow/Watch", (call) => {
    call.onCancel(() => canceled.push("bidi"));
    call.send(part);
  });
  const harness = peer({ routes });
  harness.send(settings([4, 0]));
  harness.request(1, "/test.Slow/Range");
  harness.request(3, "/test.Slow/Snapshot");
  harness.open(5, "/test.Slow/Watch");
  for (let i = 0; i < 5; i++) {
    harness.advance(DEFAULT_LIMITS.outputStallTimeoutMs - 2_000);
    harness.send(windowUpdate(1, 5_000), windowUpdate(3, 5_000));
  }
  assert.deepEqual(canceled, []);
  harness.advance(DEFAULT_LIMITS.outputStallTimeoutMs + 1_000);
  assert.deepEqual(canceled, ["chunked", "stream"]);
});

test("shutdown waits for a slow reader and for an unread response, but not for an unread watch", () => {
  const routes = new GrpcRoutes();
  const part = new Uint8Array(200_000);
  routes.unary("/test.Slow/Range", (_request, call) => call.respond(part));
  routes.bidiStream("/test.Slow/Watch", (call) => {
    call.send(part);
    call.end();
  });
  for (const hasRange of [false, true]) {
    const harness = peer({ routes });
    harness.send(settings([4, 0]));
    harness.open(1, "/test.Slow/Watch");
    if (hasRange) harness.request(3, "/test.Slow/Range");
    harness.advance(3_000);
    harness.connection.isLeaving = true;
    for (let i = 0; i < 5; i++) {
      harness.send(windowUpdate(1, 5_000));
      harness.advance(DEFAULT_LIMITS.closeTimeoutMs / 2);
    }
    assert.equal(harness.connection.isEnded, false);
    harness.advance(2 * DEFAULT_LIMITS.closeTimeoutMs);
    assert.equal(harness.connection.isEnded, !hasRange);
  }
});

test("shutdown waits for an unread HTTP response", () => {
  const harness = peer({ onHttpRequest: (call) => call.respond(200, [], new Uint8Array(200_000)) });
  const fields: Fields = [
    [":method", "GET"],
    [":scheme", "https"],
    [":path", "/"],
    [":authority", "localhost"],
  ];
  harness.send(headers(1, fields, END_HEADERS | END_STREAM));
  harness.connection.isLeaving = true;
  harness.advance(3 * DEFAULT_LIMITS.closeTimeoutMs);
  assert.equal(harness.connection.isEnded, false);
});

test("slow read: a socket that accepts no data for a minute is closed", () => {
  const harness = peer({ isStuck: true });
  harness.request(1, UNARY, new Uint8Array(1_000));
  harness.advance(59_000);
  assert.equal(harness.connection.isEnded, false);
  harness.advance(2_000);
  assert.ok(harness.limitsReached.includes("output_stall"));
  assert.ok(harness.isEndReported);
  assert.equal(
    harness.memory.usedBytes,
    0,
    "memory is freed even though the GOAWAY was never sent",
  );
});

test("slow read: a streaming call gets backpressure, and onDrain fires later", () => {
  const routes = new GrpcRoutes();
  let sent = 0;
  let drains = 0;
  routes.bidiStream("/test.Flow/Watch", (call) => {
    const fill = (): void => {
      while (call.send(new Uint8Array(10_000))) sent++;
      sent++;
    };
    call.onDrain(() => {
      drains++;
      fill();
    });
    fill();
  });
  const harness = peer({ routes });
  harness.open(1, "/test.Flow/Watch");
  assert.ok(sent * 10_000 <= DEFAULT_LIMITS.maxQueuedOutputBytes + 65_535 + 20_000, `${sent} sent`);
  assert.equal(drains, 0);
  const before = sent;
  harness.send(windowUpdate(0, 1_000_000), windowUpdate(1, 400_000));
  assert.equal(drains, 1, "half of the queue has drained");
  assert.ok(sent > before);
});

// ---- Incomplete requests.

test("partial messages on 10,000 streams use bounded memory and all time out", () => {
  const harness = peer();
  const part = message(new Uint8Array(20_000)).subarray(0, 4_000);
  const round = (i: number) =>
    concatBytes([headers(2 * i + 1, grpcFields(UNARY)), frame(DATA, 0, 2 * i + 1, part)]);
  // The queue of short messages admits 8 MiB, and borrows all but 1 MiB of that.
  const rounds = flood(harness, 10_000, round, 7 * MIB);
  assert.ok(rounds > 1_000, `${rounds} rounds: ${harness.connection.endReason}`);
  assert.ok(harness.limitsReached.includes("connection_memory"));
  // A message can time out only after it has been admitted.
  harness.advance(2 * DEFAULT_LIMITS.requestStallTimeoutMs);
  assert.equal(harness.connection.streams.size, 0);
  assert.equal(harness.memory.usedBytes, harness.connection.memoryBytes);
});

test("incomplete frames and header blocks count against the shared memory budget", () => {
  const harness = peer().open(1, UNARY);
  const { connection, memory } = harness;
  harness.send(frame(HEADERS, 0, 3, new Uint8Array(10_000)));
  assert.ok(memory.usedBytes >= 10_000, `${memory.usedBytes} bytes of a header block`);
  harness.send(frame(CONTINUATION, 0, 3, new Uint8Array(16_000)).subarray(0, 1_000));
  assert.ok(memory.usedBytes >= 26_000, `${memory.usedBytes} bytes with half a frame`);
  assert.equal(memory.usedBytes, connection.memoryBytes);
  harness.advance(DEFAULT_LIMITS.headerBlockTimeoutMs + 1_000);
  assertCalmed(harness, "header_block_time");
});

test("a length prefix of 4 GiB is rejected before anything is buffered", () => {
  const harness = peer().open(1, UNARY);
  harness.send(frame(DATA, 0, 1, concatBytes([hex("00 ffffffff"), new Uint8Array(1_000)])));
  assert.equal(harness.field(1, "grpc-status"), "8");
  assert.equal(harness.connection.memoryBytes, 0);
});

test("a large length prefix does not preallocate the declared size", () => {
  const harness = peer();
  for (let i = 0; i < 1_000; i++) {
    const id = 2 * i + 1;
    harness
      .open(id, UNARY)
      .send(frame(DATA, 0, id, concatBytes([Uint8Array.of(0), uint32(2e6), ascii("x")])));
  }
  assert.ok(harness.connection.memoryBytes < 1.5 * MIB, `${harness.connection.memoryBytes} bytes`);
});

test("a stalled request fails after thirty seconds, but an idle streaming call does not", () => {
  const harness = peer().open(1, UNARY).open(3, BIDI).open(5, BIDI);
  harness.send(frame(DATA, 0, 5, hex("00 000000")));
  harness.advance(29_000);
  assert.equal(harness.connection.streams.size, 3);
  harness.advance(2_000);
  assert.equal(harness.field(1, "grpc-status"), "4");
  assert.equal(
    harness.field(5, "grpc-status"),
    "4",
    "a streaming call stalled in the middle of a message fails",
  );
  assert.equal(harness.connection.streams.size, 1);
});

// ---- Connection setup and teardown.

test("a missing preface closes the connection after ten seconds", () => {
  for (const bytes of [new Uint8Array(0), PREFACE.subarray(0, 10)]) {
    const harness = peer({ isRaw: true });
    if (bytes.length > 0) harness.send(bytes);
    harness.advance(9_000);
    assert.equal(harness.connection.isEnded, false);
    harness.advance(2_000);
    assertCalmed(harness, "preface_time");
  }
});

test("missing SETTINGS close the connection after ten seconds", () => {
  const harness = peer({ isRaw: true });
  harness.send(PREFACE).advance(11_000);
  assert.equal(harness.goawayCode, ErrorCode.SETTINGS_TIMEOUT);
  assert.ok(harness.limitsReached.includes("settings_time"));
});

test("sequential requests leak no per-stream state", () => {
  // A per-stream leak would be visible at any request count, so the test does not need a million
  // requests.
  const harness = peer().send(windowUpdate(0, 1 << 30));
  const rounds = 20_000;
  const body = frame(DATA, END_STREAM, 1, message(ascii("x")));
  const block = encodeHeaderBlock(grpcFields(UNARY));
  for (let i = 0; i < rounds; i++) {
    const id = 2 * i + 1;
    body.set(uint32(id), 5);
    harness.connection.receive(frame(HEADERS, END_HEADERS, id, block), harness.time.monotonicMs());
    harness.connection.receive(body, harness.time.monotonicMs());
    const { bytes, length } = harness.connection.takeOutput();
    harness.pool.give(bytes);
    harness.connection.onWritten(length, harness.time.monotonicMs());
  }
  assert.equal(harness.counters.streamsOpened, rounds);
  assert.equal(harness.connection.streams.size, 0);
  assert.equal(harness.connection.memoryBytes, 0);
});

test("late frames are dropped for any number of streams that the server has closed", () => {
  const harness = peer();
  for (let i = 0; i < 5_000; i++) harness.open(2 * i + 1, "/test.Echo/Unknown");
  harness.send(frame(DATA, END_STREAM, 9_999, ascii("late")));
  harness.send(frame(DATA, 0, 1, ascii("very late")));
  assert.equal(harness.connection.isEnded, false);
  harness.send(frame(DATA, 0, 9_999, ascii("after the last frame")));
  assert.equal(harness.goawayCode, ErrorCode.STREAM_CLOSED);
});

test("losing the socket without GOAWAY cancels calls and frees everything", () => {
  const { routes, calls } = hangingRoutes();
  const harness = peer({ routes });
  const reasons: string[] = [];
  harness.request(1, HANG).request(3, HANG).open(5, HANG);
  harness.send(frame(DATA, 0, 5, message(new Uint8Array(10_000)).subarray(0, 5_000)));
  for (const call of calls) call.onCancel((reason) => reasons.push(reason));
  harness.connection.lost("connection reset");
  assert.deepEqual(reasons, ["closed", "closed"]);
  assertFreed(harness);
  calls[0]!.respond(ascii("nobody"));
  assert.equal(calls[0]!.isOpen, false);
  assert.equal(harness.connection.output.length, 0);
});

test("frames after GOAWAY and after an error are not handled", () => {
  const harness = peer();
  harness.send(frame(DATA, 0, 0, ascii("x")));
  const opened = harness.counters.streamsOpened;
  harness.request(1, UNARY).request(3, UNARY);
  assert.equal(harness.counters.streamsOpened, opened);
  assertFreed(harness);
});

test("an even stream ID, PUSH_PROMISE or MAX_FRAME_SIZE 0 closes the connection", () => {
  assert.equal(peer().open(2, UNARY).goawayCode, ErrorCode.PROTOCOL_ERROR);
  assert.equal(peer().send(frame(5, 4, 1, hex("00000002"))).goawayCode, ErrorCode.PROTOCOL_ERROR);
  assert.equal(peer().send(settings([5, 0])).goawayCode, ErrorCode.PROTOCOL_ERROR);
});

test("paths that are not /service/method reach no handler", () => {
  const paths = [
    "test.Echo/Unary",
    "//test.Echo/Unary",
    "/test.Echo/Unary/",
    "/test.Echo//Unary",
    "/test.Echo/unary",
    "*",
    "/",
  ];
  paths.forEach((path, i) => {
    const harness = peer().request(2 * i + 1, path);
    assert.equal(harness.field(2 * i + 1, "grpc-status"), "12", path);
  });
});

test("a duplicate host header is rejected", () => {
  const harness = peer();
  harness.send(
    headers(
      1,
      grpcFields(UNARY, [
        ["host", "a"],
        ["host", "b"],
      ]),
    ),
  );
  assert.equal(harness.field(1, ":status"), "400");
});

test("a connection handles a bounded number of frames per event-loop iteration", () => {
  const harness = peer();
  const requests: Uint8Array[] = [];
  for (let i = 0; i < 200; i++) {
    requests.push(
      headers(2 * i + 1, grpcFields(UNARY)),
      frame(DATA, END_STREAM, 2 * i + 1, message(ascii("x"))),
    );
  }
  harness.connection.receive(concatBytes(requests), harness.time.monotonicMs());
  assert.equal(harness.counters.streamsOpened, DEFAULT_LIMITS.framesPerTurn / 2);
  assert.ok(harness.wantsResume);
  harness.settle();
  assert.equal(harness.counters.streamsOpened, 200);
});

test("a connection processes 32 times as many cheap messages before it yields", () => {
  const routes = new GrpcRoutes();
  let count = 0;
  routes.bidiStream(BIDI, (call) =>
    call.onMessage(() => {
      call.markMessageCheap?.();
      count++;
    }),
  );
  const harness = peer({ routes });
  harness.send(headers(1, grpcFields(BIDI)));
  const frames = Array.from({ length: 3000 }, () => frame(DATA, 0, 1, message(ascii("x"))));
  harness.connection.receive(concatBytes(frames), harness.time.monotonicMs());
  assert.equal(count, 32 * DEFAULT_LIMITS.framesPerTurn);
  harness.settle();
  assert.equal(count, frames.length);
});

test("reading pauses when the backlog exceeds the byte limit of one event-loop iteration", () => {
  const harness = peer();
  const pings = concatBytes(Array.from({ length: 20_000 }, () => frame(0x77, 0, 0, ascii("xx"))));
  harness.connection.receive(pings.subarray(0, 200_000), harness.time.monotonicMs());
  harness.connection.receive(pings.subarray(0, 100_000), harness.time.monotonicMs());
  assert.equal(harness.connection.wantsRead, false);
});
