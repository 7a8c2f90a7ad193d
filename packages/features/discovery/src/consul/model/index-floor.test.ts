import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { Etcd } from "@kvorum/library";
import type { ExtensionHost } from "@kvorum/server/extension";
import { INDEX_FLOOR_RETRY_MS } from "../limits.ts";
import { IndexFloor } from "./index-floor.ts";

function start(t: TestContext) {
  const time = new FakeTime();
  const replica = {
    authRevision: 1,
    isAuthEnabled: false,
    expectsLeader: true,
    status: () => ({ isLearner: false }),
  };
  const cluster = { isFull: false, writes: [] as string[], warningsCount: 0, applied: () => {} };
  const host = {
    replica,
    timers: time,
    stopping: t.signal,
    log: { warn: () => cluster.warningsCount++ },
    onApplied: (listener: () => void) => Object.assign(cluster, { applied: listener }),
    run: (_name: string, task: () => Promise<void>) => void task(),
  };
  const etcd = {
    async transaction(txn: object) {
      if (cluster.isFull) throw new Error("database space exceeded");
      cluster.writes.push("if" in txn ? "conditional" : "unconditional");
    },
  };
  const floor = new IndexFloor(host as unknown as ExtensionHost, etcd as unknown as Etcd);
  return { cluster, floor, replica, time };
}

test("the key is written once for a change of permissions, and not before the first one", async (t) => {
  const { cluster, floor, replica, time } = start(t);
  cluster.applied();
  await floor.settle();
  assert.equal(cluster.writes.length, 0);
  replica.authRevision++;
  cluster.applied();
  await Promise.all([floor.settle(), floor.settle(), time.advanceSettled(60_000)]);
  floor.raise();
  await time.advanceSettled(0);
  assert.deepEqual(cluster.writes, ["conditional", "unconditional"]);
});

test("a failed write does not fail a read, is logged once, and is retried", async (t) => {
  const { cluster, floor, replica, time } = start(t);
  cluster.isFull = true;
  replica.isAuthEnabled = true;
  await floor.settle();
  await time.advanceSettled(5 * INDEX_FLOOR_RETRY_MS);
  cluster.isFull = false;
  await time.advanceSettled(INDEX_FLOOR_RETRY_MS);
  assert.deepEqual([cluster.writes, cluster.warningsCount], [["conditional"], 1]);
});

test("the write waits for a leader", async (t) => {
  const { cluster, replica, time } = start(t);
  Object.assign(replica, { authRevision: 2, expectsLeader: false });
  cluster.applied();
  await time.advanceSettled(5 * INDEX_FLOOR_RETRY_MS);
  assert.equal(cluster.writes.length, 0);
  replica.expectsLeader = true;
  await time.advanceSettled(INDEX_FLOOR_RETRY_MS);
  assert.deepEqual(cluster.writes, ["conditional"]);
});
