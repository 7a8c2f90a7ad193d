import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import { LearnerLag } from "./learner-lag.ts";

test("a learner's lag counts from the last applied read index, and grows while probes fail", () => {
  const probes: ((error: RequestError | null) => void)[] = [];
  const role = { isLearner: true };
  const lag = new LearnerLag({ afterReadIndex: (done) => void probes.push(done) }, role, (done) =>
    done(true),
  );
  for (let nowMs = 0; nowMs <= 3000; nowMs += 100) lag.tick(nowMs);
  assert.equal(probes.length, 4);
  assert.equal(lag.lagMs(3000), Number.POSITIVE_INFINITY);
  probes[1]!(null);
  probes[0]!(null);
  assert.equal(lag.lagMs(3000), 2000);
  probes[2]!(new RequestError("Timeout"));
  assert.equal(lag.lagMs(60_000), 59_000);

  role.isLearner = false;
  lag.tick(61_000);
  assert.deepEqual([lag.lagMs(61_000), probes.length], [0, 4]);
});

test("a learner's lag grows until its WAL has synced the applied entries", () => {
  const syncs: ((isSynced: boolean) => void)[] = [];
  const lag = new LearnerLag(
    { afterReadIndex: (done) => done(null) },
    { isLearner: true },
    (done) => void syncs.push(done),
  );
  lag.tick(0);
  lag.tick(1000);
  syncs[0]!(true);
  assert.equal(lag.lagMs(5000), 5000);
});
