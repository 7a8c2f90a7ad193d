import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskLag } from "./disk-lag.ts";

const MAX_TICKS = 10;

/**
 * Appends one entry per tick. Each disk syncs back to back, and a sync covers the entries that
 * existed when it started. Returns the first tick at which the lag is reported, or null.
 */
function firstReport(syncTicks: { leader: number; followers: number }, offset = 0): number | null {
  const lag = new DiskLag();
  const storedAt = (tick: number, period: number, phase: number): number =>
    Math.max(0, tick - ((tick + phase) % period) - period);
  for (let tick = 1; tick < 500; tick++) {
    const stored = storedAt(tick, syncTicks.leader, 0);
    const committed = storedAt(tick, syncTicks.followers, offset);
    lag.tick({ last: tick, stored, committed });
    if (lag.exceeds(MAX_TICKS)) return tick;
  }
  return null;
}

test("a disk that makes progress but takes 25 ticks per sync is reported", () => {
  assert.equal(firstReport({ leader: 25, followers: 1 }), 1 + MAX_TICKS);
});

test("a disk that is slower than the followers' disks but within the limit is not reported", () => {
  assert.equal(firstReport({ leader: 4, followers: 1 }), null);
});

test("equally slow disks are not reported, however their syncs are offset", () => {
  for (let offset = 0; offset < 25; offset++) {
    assert.equal(firstReport({ leader: 25, followers: 25 }, offset), null, `offset ${offset}`);
  }
});

test("an entry that the followers cannot commit without the leader is not reported", () => {
  const lag = new DiskLag();
  for (let i = 0; i < 100; i++) lag.tick({ last: 6, stored: 5, committed: 5 });
  assert.ok(!lag.exceeds(MAX_TICKS));
});

test("reset() discards the lag of an earlier term", () => {
  const lag = new DiskLag();
  const check = (): boolean => {
    lag.tick({ last: 6, stored: 5, committed: 6 });
    return lag.exceeds(2);
  };
  assert.deepEqual([check(), check(), check()], [false, false, true]);
  lag.reset();
  assert.deepEqual([check(), check(), check()], [false, false, true]);
});
