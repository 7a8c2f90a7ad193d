import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { unreferencedTimers } from "@kvorum/base/system";
import { until } from "@kvorum/base/testing";
import { AbandonedConnections } from "./abandoned-connections.ts";

for (const [method, hasLeft, isServed] of [
  ["POST", true, false],
  ["POST", false, true],
  ["GET", true, true],
] as const) {
  test(`a held ${method} of a client that has ${hasLeft ? "" : "not "}closed is ${isServed ? "served" : "dropped"}`, async () => {
    for (const chunksCount of [0, 20]) {
      const chunks = [`${method} /`, ...Array<string>(chunksCount).fill("x".repeat(50_000))];
      const socket = new PassThrough();
      for (const chunk of chunks) socket.write(chunk);
      if (hasLeft) socket.end();
      let received = "";
      new AbandonedConnections(unreferencedTimers).check(socket as unknown as Socket, () =>
        socket.on("data", (chunk) => (received += chunk)),
      );
      await until(() => socket.destroyed || received === chunks.join(""));
      assert.equal(received.length, isServed ? chunks.join("").length : 0);
    }
  });
}

test("a stall of the member is not taken for the end of a held request's input", async () => {
  const socket = new PassThrough();
  socket.write(`POST /${"x".repeat(100_000)}`);
  let isServed = false;
  new AbandonedConnections(unreferencedTimers).check(socket as unknown as Socket, () => {
    isServed = true;
  });
  await setImmediate();
  // Overdue timers fire before the input that arrives during this stall is read.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
  await setImmediate();
  socket.end("the rest");
  await until(() => socket.destroyed || isServed);
  assert.equal(isServed, false);
});
