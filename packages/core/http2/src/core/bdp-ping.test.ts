import assert from "node:assert/strict";
import { frame, GOAWAY, PING } from "../testing/frames.ts";
import { test } from "../testing/leak-checked-test.ts";
import { echoRoutes, ServerHarness } from "../testing/server-harness.ts";
import { BDP_ACK_BYTES, BDP_PING } from "./bdp-ping.ts";
import { ErrorCode, FLAG_ACK } from "./protocol.ts";

const UNARY = "/test.Echo/Unary";

/** Returns a connection that has sent one response and then received a BDP ping. */
function pinged(): ServerHarness {
  const harness = new ServerHarness({ routes: echoRoutes() });
  harness.request(1, UNARY).take();
  return harness.send(frame(PING, 0, 0, BDP_PING));
}

function acks(harness: ServerHarness): number[][] {
  return harness
    .take()
    .filter(({ type, flags }) => type === PING && flags === FLAG_ACK)
    .map(({ payload }) => [...payload]);
}

test("the ACK of a BDP ping follows the response that reaches the threshold, and is sent once", () => {
  const harness = pinged();
  const half = new Uint8Array(BDP_ACK_BYTES / 2);
  assert.deepEqual(acks(harness.request(3, UNARY, half)), []);
  assert.equal(harness.request(5, UNARY, half).take().at(-1)!.type, PING);
  assert.deepEqual(acks(harness.advance(1000)), []);
});

test("a connection with little output sends the ACK with its next tick", () => {
  const harness = pinged();
  assert.deepEqual(acks(harness.request(3, UNARY)), []);
  assert.deepEqual(acks(harness.advance(1000)), [[...BDP_PING]]);
});

test("other pings are acknowledged immediately, and every ping in order", () => {
  const other = new Uint8Array(8);
  const harness = pinged().send(frame(PING, 0, 0, BDP_PING), frame(PING, 0, 0, other));
  assert.deepEqual(acks(harness), [[...BDP_PING], [...BDP_PING], [...other]]);
});

test("no ACK follows the GOAWAY that closes the connection", () => {
  const harness = pinged();
  harness.connection.end(ErrorCode.NO_ERROR, "x".repeat(BDP_ACK_BYTES), false);
  const frames = harness.advance(1000).take();
  assert.deepEqual(
    frames.map(({ type }) => type),
    [GOAWAY],
  );
});
