import assert from "node:assert/strict";
import { test } from "node:test";
import { DATA, frame, GOAWAY, HEADERS, PING } from "../testing/frames.ts";
import { echoRoutes, ServerHarness } from "../testing/server-harness.ts";
import { BDP_ACK_DELAY_MS, BDP_PING } from "./bdp-ping.ts";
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

test("the ACK of a BDP ping follows the next response, and is sent once", () => {
  const harness = pinged();
  assert.deepEqual(harness.take(), []);
  const frames = harness.request(3, UNARY).take();
  assert.deepEqual(
    frames.map(({ type }) => type),
    [HEADERS, DATA, HEADERS, PING],
  );
  assert.deepEqual(acks(harness.advance(1000)), []);
});

test("a connection without output sends the ACK after the delay", () => {
  const harness = pinged();
  assert.deepEqual(acks(harness.advance(BDP_ACK_DELAY_MS - 1)), []);
  assert.deepEqual(acks(harness.advance(11)), [[...BDP_PING]]);
});

test("other pings are acknowledged immediately, and every ping in order", () => {
  const other = new Uint8Array(8);
  const harness = pinged().send(frame(PING, 0, 0, BDP_PING), frame(PING, 0, 0, other));
  assert.deepEqual(acks(harness), [[...BDP_PING], [...BDP_PING], [...other]]);
});

test("no ACK follows the GOAWAY that closes the connection", () => {
  const harness = pinged();
  harness.connection.end(ErrorCode.NO_ERROR, "shutdown", false);
  const frames = harness.advance(1000).take();
  assert.deepEqual(
    frames.map(({ type }) => type),
    [GOAWAY],
  );
});
