/** Tests the receive windows with a sender that obeys flow control, one round trip at a time. */

import assert from "node:assert/strict";
import type { Http2Limits } from "../core/limits.ts";
import { IDLE_WINDOW_MS } from "../core/window-growth.ts";
import { InterleavingClient } from "../testing/interleaving-client.ts";
import { test } from "../testing/leak-checked-test.ts";

const MIB = 1 << 20;

function connect(roundTripMs: number, limits: Partial<Http2Limits> = {}) {
  const client = new InterleavingClient({ roundTripMs, limits });
  return {
    harness: client.harness,
    upload: (count: number, bytes: number) => client.complete(client.start(count, bytes)),
    receive: () => client.receive(),
  };
}

test("large requests from a distant client take one round trip after the first", () => {
  const { upload } = connect(70);
  assert.deepEqual([upload(1, 200_000), upload(1, 200_000), upload(1, MIB)], [2, 1, 1]);
  upload(12, MIB);
  assert.equal(upload(12, MIB), 1);
});

test("the windows do not grow on a fast link or without memory to reserve", () => {
  for (const { upload } of [connect(0), connect(70, { maxTotalMemoryBytes: 16 * MIB })]) {
    assert.deepEqual([upload(1, MIB), upload(1, MIB)], [2, 2]);
  }
});

test("interleaved requests that exceed the reserved memory all complete", () => {
  const { harness, upload } = connect(70);
  upload(1, MIB);
  assert.ok(upload(100, MIB) < 25);
  assert.deepEqual([harness.limitsReached, harness.memory.usedBytes], [[], 0]);
});

test("an idle or closed connection releases its reservation", () => {
  const { harness, upload, receive } = connect(70);
  const { memory } = harness;
  const isFree = () =>
    memory.reserve(memory.limitBytes / 2) && memory.reserve(-memory.limitBytes / 2);
  upload(12, MIB);
  assert.equal(isFree(), false);
  harness.advance(IDLE_WINDOW_MS);
  receive();
  receive();
  assert.equal(isFree(), true);
  assert.equal(upload(1, MIB), 2);
  upload(20, MIB);
  harness.connection.lost("closed");
  assert.equal(isFree(), true);
});
