import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderLag } from "./leader-lag.ts";

test("a period is covered only if the leader never caught up during it", () => {
  const lag = new LeaderLag();
  lag.observe(0, 5, 5);
  lag.observe(10, 5, 6);
  // The member that applied entry 6 has crashed.
  lag.observe(15, 5, 5);
  lag.observe(20, 6, 6);
  lag.observe(30, 6, 7);
  assert.deepEqual(
    [lag.covers(5, 12), lag.covers(12, 18), lag.covers(12, 35), lag.covers(35, 99)],
    [false, true, false, true],
  );
});
