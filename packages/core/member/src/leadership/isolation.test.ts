import assert from "node:assert/strict";
import { test } from "node:test";
import { Isolation } from "./isolation.ts";

test("a follower is behind from a lag of over two election timeouts until that lag has halved", () => {
  const isolation = new Isolation(10, { info() {}, warn() {} });
  const changes: string[] = [];
  let index = 0;
  isolation.onChange(() => changes.push(`${isolation.state} at ${index}`));
  for (const lagTicks of [20, 21, 11, 10, 20]) {
    for (let tick = 0; tick < 100; tick++, index++) {
      isolation.tick({
        isInContact: true,
        unconfirmedTicks: 0,
        committedIndex: index,
        lastIndex: Math.max(0, index - lagTicks),
        isWaitingForDisk: false,
        isRestoring: false,
      });
    }
  }
  assert.deepEqual(changes, ["behind at 100", "connected at 300"]);
});
