import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { MetricsRegistry } from "@kvorum/telemetry";
import type { MemberCalls } from "../writer/protocol.ts";
import { ArchiverLink } from "./archiver-link.ts";

for (const isSynced of [true, false]) {
  test(`marks wait for the WAL sync, and ${isSynced ? "omit later entries" : "fail with it"}`, async () => {
    const time = new FakeTime();
    const syncs: ((isSynced: boolean) => void)[] = [];
    const replica = {
      applied: { index: 7, term: 1 },
      revision: 3,
      clockOffsetsMs: [],
      readIndex: async () => null,
      logSynced: () => new Promise((resolve) => syncs.push(resolve)),
    };
    const host = {
      clock: time,
      timers: time,
      metrics: new MetricsRegistry(),
      replica,
      onApplied() {},
    };
    let calls!: MemberCalls;
    const startArchiver = (member: MemberCalls) => {
      calls = member;
      return { calls: { configure() {} }, exited: new Promise(() => {}) } as never;
    };
    await new ArchiverLink(host as never, {} as never, startArchiver, () => {}).start();
    const results: (number | string)[] = [];
    for (const marks of [calls.currentMark(), calls.catchUp(), calls.marksFrom(1, 1)]) {
      marks.then(
        (result) => results.push([result].flat()[0]!.index),
        () => results.push("failed"),
      );
    }
    await settled();
    assert.equal(results.length, 0);
    replica.applied = { index: 8, term: 1 };
    for (const finish of syncs) finish(isSynced);
    await settled();
    assert.deepEqual(results, Array(3).fill(isSynced ? 7 : "failed"));
  });
}

test("a flush that the shutdown interrupts is not reported as a crash of the archiver", async (t) => {
  const warn = t.mock.fn((_message: string) => {});
  const host = {
    clock: new FakeTime(),
    metrics: new MetricsRegistry(),
    log: { warn },
    onApplied() {},
  };
  const link = new ArchiverLink(host as never, {} as never, assert.fail as never, () => {});
  t.mock.method(link, "calls", async () => ({ flush: () => Promise.reject(new Error("SIGKILL")) }));
  await assert.rejects(link.flush(null), /SIGKILL/);
  await Promise.all([link.flush(null), link.stop()]);
  assert.match(warn.mock.calls[0]!.arguments[0], /not archived before shutdown/);
});
