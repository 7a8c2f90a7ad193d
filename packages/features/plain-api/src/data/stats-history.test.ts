import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberReport } from "@kvorum/server/extension";
import { ClusterHistory, LocalHistory } from "./stats-history.ts";

/** The counters of a member that has served `perSecond` requests of each type since time 0. */
function stats(seconds: number, perSecond: number) {
  const durations = { seconds: 0, bounds: [0.00123], counts: [seconds * perSecond, 0] };
  const gauges = { keys: 0, watchers: 0, dbSize: 123_456_789_012, dbSizeInUse: 0 };
  return {
    ...gauges,
    timeMs: 1000 * seconds,
    reads: durations,
    writes: durations,
    diskSyncs: durations,
  };
}

function rowsAfter(seconds: number, perSecond: number) {
  const history = new LocalHistory();
  for (let time = 0; time <= seconds; time += 30) history.add(stats(time, perSecond));
  return history.rows(stats(seconds, perSecond));
}

test("a member keeps one hour, which fits a status section", () => {
  const rows = rowsAfter(7210, 1_234_567);
  assert.equal(rows.length, 121);
  assert.deepEqual(rows[0], [3580, 1_230_000, 1_230_000, 1.22, 1.22, 1.22, 123_456_789_012]);
  assert.ok(JSON.stringify({ history: rows }).length < 8192);
});

test("a member's samples outlast its failure and restart, with a gap in between", () => {
  const cluster = new ClusterHistory();
  const rates = (seconds: number, history: unknown) => {
    const status = { sections: { "plain-api": { history } } };
    const state = history === null ? "unreachable" : "reported";
    const report = { member: { ID: 1n, name: "a" }, state, status } as unknown as MemberReport;
    const { samples } = cluster.update([report], 1000 * seconds)[0]!;
    return samples
      .slice(-7)
      .map((sample) => sample?.["readsPerSecond"] ?? "-")
      .join("");
  };
  assert.equal(rates(70, rowsAfter(70, 5)), "----555");
  assert.equal(rates(130, null), "--555--");
  assert.equal(rates(130, [["malformed"]]), "--555--");
  assert.equal(rates(190, rowsAfter(40, 7)), "555--77");
});
