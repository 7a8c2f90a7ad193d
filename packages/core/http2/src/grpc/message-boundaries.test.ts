/** Tests that no DATA frame contains bytes of two gRPC messages. */

import assert from "node:assert/strict";
import { concatBytes, SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { DATA, FrameParser, message, settings, windowUpdate } from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { ServerHarness } from "../testing/server-harness.ts";
import { GrpcRoutes, type StreamCall } from "./routes.ts";

const INITIAL_WINDOW_SIZE = 4;

/** Opens stream 1 with a window of 0, so that its messages are queued. */
function blockedStream() {
  const routes = new GrpcRoutes();
  let call!: StreamCall;
  routes.bidiStream("/test.Watch/Watch", (opened) => {
    call = opened;
  });
  const harness = new ServerHarness({ routes });
  harness.send(settings([INITIAL_WINDOW_SIZE, 0]), windowUpdate(0, 1 << 30));
  harness.open(1, "/test.Watch/Watch");
  return { harness, call };
}

function assertFrames(harness: ServerHarness, sent: readonly Uint8Array[]): void {
  const frames = harness.seen.filter(({ type }) => type === DATA);
  for (const expected of sent) {
    let received: Uint8Array = new Uint8Array(0);
    while (received.length < expected.length)
      received = concatBytes([received, frames.shift()!.payload]);
    assert.equal(received.length, expected.length);
    assert.deepEqual(received, expected);
  }
  assert.deepEqual([frames.length, harness.field(1, "grpc-status")], [0, "0"]);
}

for (const seed of testSeeds("1-5")) {
  test(`each message starts a frame, however the window opens (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const size = () => random.below([3, 300, 40_000][random.below(3)]!);
    const { harness, call } = blockedStream();
    const sent: Uint8Array[] = [];
    for (let count = 0; count < 100; count++) {
      const body = new Uint8Array(size()).fill(count);
      call.send(body);
      sent.push(message(body));
      harness.send(windowUpdate(1, 1 + size()));
    }
    call.end();
    harness.send(windowUpdate(1, 1 << 30));
    assertFrames(harness, sent);
  });
}

for (const seed of testSeeds("1-5")) {
  test(`messages with immutable heads arrive intact among others (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const filled = (length: number) => new Uint8Array(length).map((_, i) => i % 251);
    const { harness, call } = blockedStream();
    const sent: Uint8Array[] = [];
    for (let count = 0; count < 24; count++) {
      harness.send(windowUpdate(1, 1 + random.below([6, 100_000, 900_000][random.below(3)]!)));
      const head = filled([0, 270_000][random.below(2)]! + random.below(100));
      const body = filled(random.below(3));
      call.sendJoined(head, body, true);
      sent.push(message(concatBytes([head, body])));
      body.fill(9);
    }
    call.end();
    harness.send(windowUpdate(1, 1 << 30));
    assertFrames(harness, sent);
  });
}

test("a long immutable head is not copied, even if other messages follow it", () => {
  const { harness, call } = blockedStream();
  harness.send(windowUpdate(1, 5));
  const head = new Uint8Array(300_000);
  call.sendJoined(head, Uint8Array.of(1), true);
  call.send(Uint8Array.of(2));
  assert.equal(call.bufferedBytes, 300_007);
  head.fill(7);
  call.end();
  harness.send(windowUpdate(1, 1 << 30));
  assertFrames(harness, [message(Uint8Array.from([...head, 1])), message(Uint8Array.of(2))]);
});

test("the frames of queued messages share a socket write", () => {
  const { harness, call } = blockedStream();
  for (let count = 0; count < 100; count++) call.send(new Uint8Array(10));
  harness.settle();
  assert.equal(call.bufferedBytes, 1500);
  harness.connection.receive(windowUpdate(1, 1500), 0);
  const { bytes, length } = harness.connection.takeOutput();
  assert.equal(new FrameParser().parse(bytes.slice(0, length)).length, 100);
  harness.connection.onWritten(length, 0);
  call.end();
});
