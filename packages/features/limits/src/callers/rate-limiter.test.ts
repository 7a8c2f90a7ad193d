import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import {
  MAX_CALLER_WAITERS,
  MAX_CALLER_WAITING_BYTES,
  MAX_WAIT_MS,
  REJECTIONS_PER_MS,
  UNMEASURED_READS,
} from "../bounds.ts";
import { type PacedRequest, RateLimiter } from "./rate-limiter.ts";

function fixture(perSecond: number, bytesPerSecond = Infinity) {
  const time = new FakeTime();
  const pacing = { clock: time, timers: time, waiters: 0, waitingBytes: 0 };
  const limiter = new RateLimiter(
    pacing,
    { perSecond, excess: { limit: "reads-per-second", text: "" } },
    { perSecond: bytesPerSecond, excess: { limit: "read-bytes-per-second", text: "" } },
  );
  const startMs = time.monotonicMs();
  /** The time at which each request was admitted, or the limit that rejected it. */
  const results: (number | string)[] = [];
  const send = (fields: Partial<PacedRequest> = {}) => {
    const request = {
      cost: 1,
      isScan: false,
      sizeBytes: 10,
      isOpen: true,
      prepaidBytes: 0,
      ...fields,
    };
    const settle = (excess: { limit: string } | null) =>
      void results.push(excess?.limit ?? time.monotonicMs() - startMs);
    if (limiter.tryAdmit(request) === null) settle(null);
    else if (!limiter.enqueue(request, settle)) results.push("full");
    return request;
  };
  return { time, pacing, limiter, results, send };
}

test("a burst passes, the next second's requests wait in order, and the rest are rejected", () => {
  const { time, pacing, limiter, results, send } = fixture(2);
  for (let i = 0; i < 5; i++) send();
  time.advance(MAX_WAIT_MS);
  assert.deepEqual(results, [0, 0, 500, 1000, "reads-per-second"]);
  assert.deepEqual([pacing.waiters, pacing.waitingBytes, limiter.isIdle], [0, 0, false]);
  time.advance(1000);
  assert.equal(limiter.isIdle, true);
});

test("requests that time out together are rejected a few at a time", () => {
  const { time, results, send } = fixture(1);
  for (let i = 0; i < 2 + 3 * REJECTIONS_PER_MS; i++) send();
  const rejected = () => results.filter((result) => result === "reads-per-second").length;
  const counts = [MAX_WAIT_MS, 1, 1].map((ms) => {
    time.advance(ms);
    return rejected() / REJECTIONS_PER_MS;
  });
  assert.deepEqual(counts, [1, 2, 3]);
});

test("a canceled request takes no tokens", () => {
  const { time, results, send } = fixture(1);
  send();
  send({ isOpen: false });
  send();
  time.advance(MAX_WAIT_MS);
  assert.deepEqual(results, [0, 1, 1000]);
});

test("a cost above the burst passes once, and is paid off before the next request", () => {
  const { time, results, send } = fixture(10);
  send({ cost: 25 });
  send();
  time.advance(MAX_WAIT_MS);
  send();
  time.advance(MAX_WAIT_MS);
  assert.deepEqual(results.slice(0, 2), [0, "reads-per-second"]);
  assert.ok(Math.abs(Number(results[2]) - 1600) <= 1);
});

test("concurrent reads are charged the size of earlier responses in advance", () => {
  const { time, limiter, results, send } = fixture(Infinity, 1000);
  // The estimate becomes 500, the mean of this size and the initial 125.
  limiter.chargeResponse(send(), 875);
  time.advance(1000);
  for (let i = 0; i < 5; i++) send();
  time.advance(MAX_WAIT_MS);
  assert.deepEqual(results, [0, 1000, 1000, 1500, 2000, "read-bytes-per-second"]);
});

test("only a few reads of a new caller pass before any response is counted", () => {
  const { results, send } = fixture(Infinity, 1000);
  for (let i = 0; i < 100; i++) send();
  assert.equal(results.length, UNMEASURED_READS);
});

test("small responses do not let many scans pass, and each small scan admits the next", () => {
  const { time, limiter, results, send } = fixture(Infinity, 1_000_000);
  for (let i = 0; i < 50; i++) limiter.chargeResponse(send(), 0);
  results.length = 0;
  const scans = Array.from({ length: 100 }, () => send({ isScan: true }));
  assert.equal(results.length, UNMEASURED_READS);
  for (const scan of scans) {
    limiter.chargeResponse(scan, 0);
    time.advance(0);
  }
  assert.deepEqual(results, Array(100).fill(0));
});

test("a caller's queue is bounded in requests and in bytes", () => {
  for (const [sizeBytes, queued] of [
    [1, MAX_CALLER_WAITERS],
    [MAX_CALLER_WAITING_BYTES / 4, 4],
  ]) {
    const { pacing, results, send } = fixture(1);
    for (let i = 0; i < queued! + 2; i++) send({ sizeBytes: sizeBytes! });
    assert.deepEqual([results, pacing.waiters], [[0, "full"], queued]);
  }
});
