/** A `test` that finally checks that each of its ServerHarnesses returns all bytes and slots. */

import assert from "node:assert/strict";
import { test as nodeTest, type TestContext } from "node:test";
import { ErrorCode } from "../core/protocol.ts";
import { ServerHarness } from "./server-harness.ts";

export function test(name: string, body: (t: TestContext) => unknown): void {
  nodeTest(name, async (t) => {
    const harnesses: ServerHarness[] = [];
    ServerHarness.created = harnesses;
    try {
      await body(t);
    } finally {
      ServerHarness.created = null;
    }
    for (const harness of harnesses) assertReleased(harness);
  });
}

function assertReleased({ connection, server, memory }: ServerHarness): void {
  // Closing the connection resets its counts, so close only the streams first.
  for (const stream of connection.streams.open.values())
    connection.streamError(stream, ErrorCode.CANCEL, "the test has finished");
  if (!connection.isEnded) {
    server.handlers.reclaim(0);
    assert.equal(server.handlers.running, 0, "handler slots");
    assert.equal(connection.credit.inboundBytes, 0, "received bytes");
    assert.equal(connection.credit.admittedCount, 0, "admitted messages");
  }
  connection.lost("closed");
  assert.equal(memory.usedBytes, 0, "used bytes");
  assert.ok(memory.reserve(memory.limitBytes / 2) && !memory.reserve(1), "reserved bytes");
}
