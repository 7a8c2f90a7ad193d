import assert from "node:assert/strict";
import { test } from "node:test";
import { METRICS, type Metric, type Outcomes } from "./application.ts";
import { missesOf } from "./expectations.ts";
import { CELLS } from "./faults.ts";
import type { RunResult } from "./run-cells.ts";
import { checkCells, formatVerdict } from "./verdict.ts";

function outcomes(given: Partial<Record<Metric, number>>, client = "Go, all endpoints"): Outcomes {
  const counts = Object.fromEntries(METRICS.map((name) => [name, given[name] ?? 0]));
  return new Map([[client, { counts: counts as Record<Metric, number>, failures: [] }]]);
}

const GOOD = outcomes({});
const EXPIRED = outcomes({ "expired leases": 1 });
const LATE = outcomes({ "outage seconds": 6 });
const VIOLATION = new Error("put/a was written twice");

/** Returns the summary of a cell with these results, and asserts that it used all of them. */
async function summary(...results: RunResult[]): Promise<string> {
  const [verdict] = await checkCells(CELLS.slice(0, 1), 3, async () => [results.shift()!]);
  assert.deepEqual(results, []);
  return formatVerdict(verdict!);
}

test("a safety violation fails a cell without a retry", async () => {
  assert.match(await summary(VIOLATION), /^FAIL.*\n +run 1: put\/a was written twice$/);
  assert.match(await summary(EXPIRED, VIOLATION), /^FAIL/);
});

test("a miss is rerun twice, and two misses of three fail", async () => {
  assert.equal(await summary(GOOD), "ok    follower: killed");
  assert.match(await summary(EXPIRED, GOOD, GOOD), /^ok.*3 runs.*\n +run 1: .*1 expired leases/);
  assert.match(await summary(EXPIRED, GOOD, LATE), /^FAIL.*run 3: .*6 outage seconds, limit 5/s);
  assert.match(await summary(LATE, LATE), /^FAIL/);
});

test("a rerun shares its batch with the next cells", async () => {
  const batches: number[][] = [];
  await checkCells(CELLS.slice(0, 3), 2, async (batch) => {
    batches.push(batch.map((cell) => CELLS.indexOf(cell)));
    return batches.length === 1 ? [GOOD, LATE] : [GOOD, GOOD];
  });
  assert.deepEqual(batches, [[0, 1], [1, 2], [1]]);
});

test("a ceiling applies only to its cells and clients", () => {
  assert.equal(missesOf("leader: frozen", EXPIRED).length, 0);
  assert.equal(missesOf("leader: cut off", EXPIRED).length, 1);
  assert.equal(missesOf("leader: frozen", outcomes({ "failed calls": 25 })).length, 1);
  assert.equal(missesOf("leader: frozen", outcomes({ "expired leases": 3 }, "library")).length, 1);
});

test("each client with a healthy endpoint is served within 5 s and keeps its leases", () => {
  const within = { "outage seconds": 5, "silent watch seconds": 5 };
  const beyond = { "outage seconds": 6, "silent watch seconds": 6, "expired leases": 1 };
  for (const client of ["Go, two endpoints", "Go, HAProxy, password", "library"]) {
    assert.deepEqual(missesOf("leader: killed", outcomes(within, client)), []);
    assert.equal(missesOf("leader: killed", outcomes(beyond, client)).length, 3, client);
  }
});

test("no call to a healthy member may fail when the leader is lost", () => {
  const failed = outcomes({ "failed calls": 1, "blocked locks": 1 }, "Go, healthy member");
  assert.equal(missesOf("leader: frozen", failed).length, 2);
});
