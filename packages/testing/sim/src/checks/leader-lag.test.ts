import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderLag } from "./leader-lag.ts";

test("a period is covered until a leader has applied the entries from its start", () => {
  const lag = new LeaderLag();
  lag.observe(0, 5, 5);
  lag.observe(10, 5, 6);
  // The member that applied entry 6 has crashed.
  lag.observe(15, 5, 5);
  // The leader applies entry 6, but lags on a later one.
  lag.observe(20, 6, 7);
  assert.deepEqual(
    [lag.covers(5, 12), lag.covers(12, 18), lag.covers(12, 25), lag.covers(25, 99)],
    [false, true, false, true],
  );
});

test("the time without a leader is not covered if the last leader had applied everything", () => {
  const lag = new LeaderLag();
  lag.observe(0, 5, 5);
  lag.observe(10, 0, 5);
  assert.equal(lag.covers(12, 18), false);
});
