import assert from "node:assert/strict";
import test from "node:test";
import { errorTable, etcdserverpb } from "@kvorum/proto";
import { errorCodeOf, HistoryRecorder } from "./history-recorder.ts";
import { resumeRevision } from "./watch-checker.ts";

const where = { client: 1, member: "m1", nowMs: 5 };
const put = { method: "Put", request: etcdserverpb.createPutRequest() } as const;

test("HistoryRecorder assigns each operation one outcome, based on the error table", () => {
  const recorder = new HistoryRecorder();
  const done = recorder.call(put, where);
  const rejected = recorder.callAny(put, where);
  const timedOut = recorder.callAny(put, where);
  const foreign = recorder.callAny(put, where);
  recorder.call(put, where);
  recorder.failed(rejected, { status: 14, message: errorTable.NoLeader.text }, 6);
  recorder.failed(timedOut, { status: 14, message: errorTable.Timeout.text }, 7);
  recorder.failed(foreign, { status: 14, message: "connection refused" }, 8);
  recorder.done(done, etcdserverpb.createPutResponse(), 9);
  const { operations } = recorder.finish(10);
  assert.deepEqual(
    operations.map(({ outcome, errorCode }) => [outcome, errorCode]),
    [
      ["done", null],
      ["rejected", "NoLeader"],
      ["unknown", "Timeout"],
      ["unknown", null],
      ["unknown", null],
    ],
  );
  assert.throws(() => recorder.unknown(rejected, "again", 11), /operation 1 ended twice/);
  const order = operations.map(({ calledAt, endedAt }) => [calledAt, endedAt]);
  assert.deepEqual(order, [
    [0, 8],
    [1, 5],
    [2, 6],
    [3, 7],
    [4, 9],
  ]);
});

test("errorCodeOf() requires both status and message to match the error table", () => {
  const { status, text } = errorTable.Compacted;
  assert.equal(errorCodeOf({ status, message: text }), "Compacted");
  assert.equal(errorCodeOf({ status: 14, message: text }), null);
});

test("HistoryRecorder records watch segments, and a watch resumes after the last revision seen", () => {
  const recorder = new HistoryRecorder();
  const request = { ...etcdserverpb.createWatchCreateRequest(), startRevision: 3 };
  const watch = recorder.watch(request, where);
  assert.equal(resumeRevision(watch), 3);
  const header = { clusterId: 1n, memberId: 1n, revision: 9, raftTerm: 1 };
  const response = { ...etcdserverpb.createWatchResponse(), header };
  recorder.watchResponse(watch, { ...response, created: true }, 1);
  assert.equal(resumeRevision(watch), 3);
  recorder.watchResponse(watch, response, 2);
  assert.equal(resumeRevision(watch), 10);
  assert.throws(() => recorder.resumeWatch(watch, request, where), /still open/);
  recorder.watchEnded(watch, "connection lost");
  assert.throws(() => recorder.watchResponse(watch, response, 3), /after the end/);
  recorder.resumeWatch(watch, { ...request, startRevision: 10 }, where);
  assert.equal(watch.segments.length, 2);
  assert.deepEqual(
    watch.segments.map(({ endReason }) => endReason),
    ["connection lost", null],
  );
});
