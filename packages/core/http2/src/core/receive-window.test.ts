/** Tests that flow control slows down clients that obey it, and never fails their calls. */

import assert from "node:assert/strict";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import type { UnaryCall } from "../grpc/routes.ts";
import {
  DATA,
  END_STREAM,
  frame,
  message,
  PADDED,
  SETTINGS,
  WINDOW_UPDATE,
  windowUpdate,
} from "../testing/frames.ts";
import { InterleavingClient } from "../testing/interleaving-client.ts";
import { test } from "../testing/leak-checked-test.ts";
import { echoRoutes, ServerHarness } from "../testing/server-harness.ts";
import { DEFAULT_LIMITS } from "./limits.ts";

const MIB = 1024 * 1024;
const HANG = "/test.Hang/Unary";

/** Returns a client whose calls to `HANG` are collected in `running`. */
function hanging(maxRunningHandlers: number, maxTotalMemoryBytes = 512 * MIB) {
  const routes = echoRoutes();
  const running: UnaryCall[] = [];
  routes.unary(HANG, (_request, call) => void running.push(call));
  const limits = { maxRunningHandlers, maxTotalMemoryBytes };
  return { client: new InterleavingClient({ routes, limits }), running };
}

for (const [count, bytes] of [
  [40, 1_500_000],
  [300, 100_000],
  [2_000, 20_000],
  [10_000, 2_000],
] as const) {
  test(`${count} interleaved requests of ${bytes} bytes all complete in bounded memory`, () => {
    const client = new InterleavingClient();
    client.complete(client.start(count, bytes));
    assert.deepEqual(client.harness.limitsReached, []);
    assert.ok(client.peakBytes <= 16 * MIB + count * 1024, `${client.peakBytes} bytes`);
    assert.equal(client.harness.memory.usedBytes, 0);
  });
}

for (const count of [120, 600]) {
  test(`${count} requests complete if they use their windows after acknowledging smaller ones`, () => {
    const client = new InterleavingClient();
    const { memory, limitsReached } = client.harness;
    client.claimsWindowEarly = true;
    client.complete(client.start(count, 100_000));
    assert.deepEqual([limitsReached, memory.usedBytes], [[], 0]);
    assert.ok(memory.reserve(memory.limitBytes / 2), "borrowed memory was repaid");
    memory.reserve(-memory.limitBytes / 2);
  });
}

test("windows that were claimed early cannot exhaust the shared budget", () => {
  const client = new InterleavingClient({ limits: { maxTotalMemoryBytes: 48 * MIB } });
  client.claimsWindowEarly = true;
  client.start(1_000, 100_000);
  for (let i = 0; i < 30; i++) client.roundTrip();
  assert.ok(client.harness.limitsReached.includes("connection_memory"));
  assert.ok(client.peakBytes < 42 * MIB, `${client.peakBytes} bytes`);
});

for (const seed of testSeeds("1-5")) {
  test(`the connection window is returned for all DATA, used or discarded (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const connectionWindowBytes = 65_535;
    const routes = echoRoutes();
    routes.unary(HANG, () => {});
    const limits = { connectionWindowBytes, maxRunningHandlers: 1 };
    const harness = new ServerHarness({ routes, limits }).request(1, HANG);
    let owedBytes = message(new Uint8Array(0)).length;
    const send = (id: number, flags: number, payload: Uint8Array): void => {
      owedBytes += payload.length;
      for (const seen of harness.send(frame(DATA, flags, id, payload)).take()) {
        if (seen.type === WINDOW_UPDATE && seen.id === 0) owedBytes -= seen.increment;
      }
      assert.equal(harness.connection.endReason, "");
      assert.ok(owedBytes >= 0 && owedBytes < connectionWindowBytes / 2, `${owedBytes} bytes owed`);
    };
    const filler = () => new Uint8Array(random.pick([300, 9_000, 16_384, 16_384]));
    // The first message waits for admission and exceeds its window. The second is too large.
    const prefixes = [2 * MIB, 3 * MIB].map((size) => message(new Uint8Array(size)).slice(0, 5));
    for (let id = 3; id < 120; id += 2) {
      if (random.pick([true, false, false])) {
        harness.open(id, HANG);
        send(id, END_STREAM, message(new Uint8Array(10)));
        send(id, 0, filler());
        continue;
      }
      harness.open(id, random.pick([HANG, HANG, "/test.Unknown/Method"]));
      send(id, 0, random.pick(prefixes));
      for (let i = 0; i < 8; i++) send(id, random.pick([0, PADDED]), filler().fill(200, 0, 1));
    }
  });
}

test("small requests overtake waiting uploads, and those up to 1 KiB need no admission", () => {
  const client = new InterleavingClient();
  const uploads = client.start(200, 1_000_000);
  client.roundTrip();
  client.roundTrip();
  assert.equal(client.complete(client.start(20, 1024)), 1);
  assert.equal(client.complete(client.start(20, 30_000)), 2);
  assert.ok(uploads.filter(({ rest }) => rest.length > 0).length > 150);
});

test("a minimal initial window does not lower the throughput of short messages", () => {
  const client = new InterleavingClient({ roundTripMs: 70 });
  const [count, bytes] = [1_000, 60_000];
  const trips = client.complete(client.start(count, bytes));
  // Without admission, half of the connection window is replenished in each round trip.
  const expected = (count * bytes) / (DEFAULT_LIMITS.connectionWindowBytes / 2);
  assert.ok(trips <= expected + 4, `${trips} round trips`);
});

test("keep-alives keep their window while uploads wait", () => {
  const client = new InterleavingClient();
  const keepAlives = client.start(1, 10, "/test.Echo/Bidi")[0]!;
  keepAlives.isEndless = true;
  client.start(200, 1_000_000);
  client.roundTrip();
  client.roundTrip();
  assert.ok(client.initialWindowBytes < 2_000);
  assert.ok(client.windowOf(keepAlives.id) > 60_000);
});

test("the initial window is restored as soon as a burst is over, with few SETTINGS frames", () => {
  const client = new InterleavingClient();
  client.complete(client.start(200, 70_000));
  assert.equal(client.complete(client.start(1, 60_000)), 1);
  for (let i = 0; i < 12; i++) client.complete(client.start(100, 70_000));
  const framesCount = client.harness.seen.filter(({ type }) => type === SETTINGS).length;
  assert.ok(framesCount < DEFAULT_LIMITS.settingsBurst, `${framesCount} frames`);
  client.harness.advance(3_000);
  client.receive();
  assert.equal(client.initialWindowBytes, 65_535);
});

test("running handlers do not hold back further uploads", () => {
  const { client, running } = hanging(100);
  client.start(30, 500_000, HANG);
  for (let i = 0; i < 30; i++) client.roundTrip();
  assert.equal(running.length, 30);
});

test("requests that wait for a handler hold back further ones, which do not time out", () => {
  const { client, running } = hanging(1, 16 * MIB);
  const calls = client.start(100, 500_000, HANG);
  for (let i = 0; i < 10; i++) client.roundTrip();
  // Keep the slot occupied, as blocked output would.
  client.harness.time.advance(2 * DEFAULT_LIMITS.requestStallTimeoutMs);
  client.harness.advance(1_000);
  for (let responded = 0; responded < calls.length; responded++) {
    client.roundTrip();
    running[responded]!.respond(new Uint8Array(0));
  }
  client.complete(calls);
  assert.deepEqual(client.harness.limitsReached, []);
  assert.ok(client.peakBytes <= 16 * MIB, `${client.peakBytes} bytes`);
});

test("uploads through a proxy with head-of-line blocking borrow memory, and then repay it", () => {
  const client = new InterleavingClient();
  const { harness } = client;
  const { memory } = harness;
  const isFree = () =>
    memory.reserve(memory.limitBytes / 2) && memory.reserve(-memory.limitBytes / 2);
  client.blocksHeadOfLine = true;
  for (const finish of ["complete", "disconnect"]) {
    const calls = client.start(30, 1_000_000);
    for (let i = 0; i < 10; i++) client.roundTrip();
    assert.ok(
      calls.every(({ rest }) => rest.length > 0),
      "the proxy is blocked",
    );
    harness.advance(1_000);
    if (finish === "complete") client.complete(calls);
    else harness.connection.lost("closed");
    assert.ok(isFree());
  }
});

test("short messages that fit a connection's memory do not stall a proxy", () => {
  const client = new InterleavingClient();
  client.blocksHeadOfLine = true;
  // The clock does not advance, so a stall would be permanent.
  for (let i = 0; i < 3; i++) client.complete(client.start(130, 60_000));
  const { memory } = client.harness;
  assert.ok(memory.reserve(memory.limitBytes / 2), "borrowed memory was repaid");
  memory.reserve(-memory.limitBytes / 2);
});

test("canceling admitted requests admits the next ones", () => {
  const client = new InterleavingClient();
  const calls = client.start(30, 1_000_000);
  client.roundTrip();
  for (const call of calls.splice(0, 20)) client.cancel(call);
  client.complete(calls);
  assert.equal(client.harness.memory.usedBytes, 0);
});

test("requests get a handler in the order in which they complete, unless they are canceled", () => {
  const routes = echoRoutes();
  const started: { call: UnaryCall; bytes: number }[] = [];
  routes.unary(HANG, (request, call) => void started.push({ call, bytes: request.length }));
  const client = new InterleavingClient({ routes, limits: { maxRunningHandlers: 1 } });
  const calls = [1, 20_000, 2, 3, 4].flatMap((bytes) => client.start(1, bytes, HANG));
  client.roundTrip();
  client.cancel(calls[3]!);
  for (const { call } of started) call.respond(new Uint8Array(0));
  assert.deepEqual(
    started.map(({ bytes }) => bytes),
    [1, 2, 4, 20_000],
  );
  assert.equal(client.harness.memory.usedBytes, 0);
});

test("queued responses delay new requests instead of rejecting them", () => {
  const { client, running } = hanging(100);
  const { harness } = client;
  client.start(30, 1, HANG);
  client.roundTrip();
  for (const call of running) call.respond(new Uint8Array(MIB));
  const calls = client.start(5, 100);
  client.roundTrip();
  assert.equal(harness.field(calls[0]!.id, "grpc-status"), undefined);
  harness.send(windowUpdate(0, 1 << 29));
  for (let id = 1; id < 60; id += 2) harness.send(windowUpdate(id, MIB));
  client.complete(calls);
});

test("unread watches do not delay other calls", () => {
  const client = new InterleavingClient();
  const watches = client.start(10, 0, "/test.Echo/Bidi");
  for (const watch of watches)
    Object.assign(watch, { isEndless: true, rest: message(new Uint8Array(MIB)) });
  for (let i = 0; i < 10; i++) client.roundTrip();
  assert.ok(client.harness.connection.memoryBytes > 9 * MIB);
  assert.equal(client.complete(client.start(5, 100)), 1);
});

test("small messages cause one WINDOW_UPDATE per half of the connection window", () => {
  const harness = new ServerHarness({ routes: echoRoutes() });
  harness.send(windowUpdate(0, 1 << 30));
  const body = new Uint8Array(1_000);
  for (let i = 0; i < 5_000; i++) harness.request(2 * i + 1, "/test.Echo/Unary", body);
  const updates = harness.seen.filter((seen) => seen.type === WINDOW_UPDATE).slice(1);
  assert.equal(updates.length, 2);
  for (const update of updates) assert.equal(update.id, 0);
});
