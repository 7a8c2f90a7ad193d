import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RejectionLog } from "./rejection-log.ts";

test("a rejection is logged once a minute for each peer and reason", () => {
  const time = new FakeTime();
  const log = new RejectionLog(time);
  const due = () => [log.isDue(1n, "a"), log.isDue(1n, "b"), log.isDue(2n, "a")];
  assert.deepEqual(due(), [true, true, true]);
  time.advance(59_999);
  assert.deepEqual(due(), [false, false, false]);
  time.advance(1);
  assert.deepEqual(due(), [true, true, true]);
});

test("a sender that varies its ID cannot flood the log", () => {
  const log = new RejectionLog(new FakeTime());
  const ids = Array.from({ length: 1000 }, (_, id) => BigInt(id));
  assert.equal(ids.filter((id) => log.isDue(id, "a")).length, 32);
});
