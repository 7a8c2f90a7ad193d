import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { systemTimers } from "@kvorum/base/system";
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
      new AbandonedConnections(systemTimers).check(socket as unknown as Socket, () =>
        socket.on("data", (chunk) => (received += chunk)),
      );
      await until(() => socket.destroyed || received === chunks.join(""));
      assert.equal(received.length, isServed ? chunks.join("").length : 0);
    }
  });
}
