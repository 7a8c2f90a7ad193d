import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { SlicedJobs } from "../background/sliced-jobs.ts";
import { PacedHashes } from "./paced-hashes.ts";

/** The hash at a revision takes that many steps of 1 ms. */
function setUp() {
  const time = new FakeTime();
  const steps: number[] = [];
  const clock = { wallMs: () => 0, monotonicMs: () => time.monotonicMs() + steps.length };
  const jobs = new SlicedJobs({ clock, scheduler: new Scheduler({ clock, timers: time }) });
  function* hashKv(revision: number) {
    for (let step = 0; step < revision; step++) {
      steps.push(revision);
      yield;
    }
    return { hash: revision, hashRevision: revision, compactRevision: -1 };
  }
  return { time, steps, hashes: new PacedHashes({ clock, timers: time, jobs, store: { hashKv } }) };
}

test("a short hash is not delayed, and a long one uses a tenth of the time", async () => {
  const { time, steps, hashes } = setUp();
  const short = hashes.hash(40);
  await time.advanceSettled(0);
  assert.equal((await short).hash, 40);
  void hashes.hash(1000);
  await time.advanceSettled(900);
  assert.equal(steps.length, 40 + 51 + 100);
});

test("hashes run one at a time, and a canceled one makes way for the next", async () => {
  const { time, steps, hashes } = setUp();
  const caller = new AbortController();
  const canceled = assert.rejects(hashes.hash(1000, caller.signal), { code: "Canceled" });
  const next = hashes.hash(3);
  await time.advanceSettled(100);
  assert.ok(!steps.includes(3));
  caller.abort();
  await time.advanceSettled(100);
  await canceled;
  assert.equal((await next).hash, 3);
  assert.equal(steps.at(-1), 3);
});

test("stop() fails all hashes, also one that is waiting for its next step", async () => {
  const { time, steps, hashes } = setUp();
  const stopped = [1000, 5].map((revision) =>
    assert.rejects(hashes.hash(revision), { code: "Stopped" }),
  );
  await time.advanceSettled(100);
  hashes.stop();
  steps.length = 0;
  await time.advanceSettled(100);
  await Promise.all(stopped);
  assert.deepEqual(steps, []);
});
