import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import { Counter, Labelled } from "@kvorum/telemetry";
import type { ChangeSettled } from "./membership-changes.ts";
import { Promotions, type PromotionsOptions } from "./promotions.ts";

const REQUEST_TIMEOUT_MS = 7000;

function promotions(isLeader = true) {
  const time = new FakeTime();
  const waiting = new Set<ChangeSettled>();
  const membership: Partial<PromotionsOptions["membership"]> = {
    syncAcknowledged: (settled) => void waiting.add(settled),
    isStrict: false,
    list: () => [],
    propose: (_change, settled) => {
      waiting.add(settled);
      return () => void waiting.delete(settled);
    },
  };
  const progress = [1n, 2n].map((id) => ({ id, match: 10 }));
  const part = new Promotions({
    localId: 1n,
    membership: membership as PromotionsOptions["membership"],
    node: { status: () => ({ progress }) } as unknown as RawNode,
    requests: { promote: () => Promise.resolve([]) },
    way: {
      clock: time,
      timers: time,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      isLeader: () => isLeader,
      leaderUrls: () => ["http://leader:2380"],
      committedIndex: () => 10,
      appliedIndex: () => 10,
    },
    metrics: {
      learnerPromoteSuccesses: new Counter(),
      learnerPromoteFailures: new Labelled(["Reason"], () => new Counter()),
    },
  });
  return { part, time, waiting };
}

test("a promotion that raft dropped times out, and its waiter is removed", async () => {
  const { part, time, waiting } = promotions();
  const outcome = part
    .promote(2n, () => Promise.resolve(""))
    .then(
      () => "done",
      (error: RequestError) => error.code,
    );
  await new Promise(setImmediate);
  assert.equal(waiting.size, 1);
  time.advance(REQUEST_TIMEOUT_MS);
  assert.equal(await outcome, "Timeout");
  assert.equal(waiting.size, 0);
});

test("an applied promotion leaks no timer", async () => {
  const { part, time, waiting } = promotions();
  const outcome = part.promote(2n, () => Promise.resolve(""));
  await new Promise(setImmediate);
  for (const settled of waiting) settled(null);
  assert.deepEqual(await outcome, []);
  assert.equal(time.waitingCount, 0);
});

for (const code of [null, "LeaderChanged"] as const) {
  const cause = code === null ? "lags" : "gets no read index";
  test(`a follower that ${cause} reports the leader's promotion after a second`, async () => {
    const { part, time, waiting } = promotions(false);
    let isDone = false;
    void part.promote(2n, () => Promise.resolve("")).then(() => (isDone = true));
    await new Promise(setImmediate);
    if (code !== null) for (const settled of waiting) settled(new RequestError(code));
    time.advance(999);
    await new Promise(setImmediate);
    assert.equal(isDone, false);
    time.advance(1);
    await new Promise(setImmediate);
    assert.equal(isDone, true);
  });
}
