import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import { Lessor } from "@kvorum/store";
import { SlicedJobs } from "../background/sliced-jobs.ts";
import { promoteLessor } from "./lease-promotion.ts";

function elected(leasesCount: number): {
  time: FakeTime;
  jobs: SlicedJobs;
  lessor: Lessor;
  failures: unknown[];
} {
  const time = new FakeTime();
  const jobs = new SlicedJobs({
    clock: time,
    scheduler: new Scheduler({ clock: time, timers: time }, 0),
  });
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  for (let i = 1; i <= leasesCount; i++) {
    lessor.grant({ id: BigInt(i), ttlSeconds: 60, nowMs: 0 });
  }
  const failures: unknown[] = [];
  const failed = (error: unknown): void => void failures.push(error);
  promoteLessor({ lessor, jobs, clock: time, extendMs: 1000, failed });
  return { time, jobs, lessor, failures };
}

test("a lessor with few leases is promoted synchronously", () => {
  const { time, lessor } = elected(500);
  assert.equal(lessor.isPrimary, true);
  assert.equal(lessor.nextExpiryMs, 61_000);
  assert.equal(time.waitingCount, 0);
});

test("a lessor with many leases is promoted over several event-loop iterations", () => {
  const { time, lessor, failures } = elected(20_000);
  assert.equal(lessor.isPrimary, false);
  time.advance(0);
  assert.equal(lessor.isPrimary, true);
  assert.equal(lessor.nextExpiryMs, 61_000);
  assert.deepEqual(failures, []);
});

test("a demotion stops the promotion job", () => {
  const { time, lessor, failures } = elected(20_000);
  lessor.demote();
  time.advance(0);
  assert.equal(lessor.isPrimary, false);
  assert.equal(time.waitingCount, 0);
  assert.deepEqual(failures, []);
});

test("a job aborted by shutdown is not a failure, but any other error is", () => {
  const { jobs, failures } = elected(20_000);
  jobs.abortAll(new RequestError("Stopped"));
  assert.equal(failures.length, 0);
  const broken = new Error("broken");
  promoteLessor({
    lessor: {
      *promoteInSteps() {
        yield;
        throw broken;
      },
    },
    jobs,
    clock: new FakeTime(),
    extendMs: 1000,
    failed: (error) => void failures.push(error),
  });
  assert.deepEqual(failures, [broken]);
});
