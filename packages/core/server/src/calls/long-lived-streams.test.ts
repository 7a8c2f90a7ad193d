import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { GrpcStatus } from "@kvorum/proto";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { LongLivedStreams, SWEEP_INTERVAL_MS } from "./long-lived-streams.ts";

test("LongLivedStreams.stop() fails open streams and streams added later", () => {
  const streams = new LongLivedStreams(new FakeTime());
  const ended: number[] = [];
  const calls = Array.from({ length: 200 }, (_, i) => {
    const call = new RecordedCall("/a/Watch");
    streams.add(call, () => ended.push(i));
    if (i % 2 === 0) call.end();
    return call;
  });
  streams.stop();
  assert.deepEqual(
    ended,
    calls.flatMap((_, i) => (i % 2 === 0 ? [] : [i])),
  );
  assert.equal(calls[0]!.status, GrpcStatus.OK);
  assert.equal(calls[1]!.status, GrpcStatus.Unavailable);
  assert.equal(calls[1]!.errorText, "etcdserver: server stopped");
  const late = new RecordedCall("/a/Watch");
  streams.add(late, () => ended.push(-1));
  assert.equal(late.status, GrpcStatus.Unavailable);
  assert.equal(ended.at(-1), -1);
});

test("LongLivedStreams releases finished streams even if no new streams are added", () => {
  const time = new FakeTime();
  const streams = new LongLivedStreams(time);
  const calls = Array.from({ length: 1000 }, () => new RecordedCall("/a/Watch"));
  for (const call of calls) streams.add(call, () => {});
  for (const call of calls.slice(1)) call.end();
  time.advance(SWEEP_INTERVAL_MS);
  assert.equal(streams.size, 1);
  calls[0]!.end();
  time.advance(SWEEP_INTERVAL_MS);
  assert.deepEqual([streams.size, time.waitingCount], [0, 0]);
});

test("LongLivedStreams.close() leaves no pending timer", () => {
  const time = new FakeTime();
  const streams = new LongLivedStreams(time);
  const [one, other] = [new RecordedCall("/a/Watch"), new RecordedCall("/a/Watch")];
  streams.add(one, () => {});
  streams.close();
  streams.add(other, () => {});
  assert.equal(time.waitingCount, 0);
  assert.deepEqual([one.isOpen, other.isOpen], [true, true]);
});

test("stopping a member fails the long-lived streams of all services", async () => {
  const member = new ServedMemberAlone();
  const nothing = new Uint8Array(0);
  const calls = await Promise.all(
    [
      "/etcdserverpb.Watch/Watch",
      "/etcdserverpb.Lease/LeaseKeepAlive",
      "/v3electionpb.Election/Observe",
      "/grpc.health.v1.Health/Watch",
    ].map((path) => member.call(path, nothing)),
  );
  assert.deepEqual(
    calls.map(({ status }) => status),
    [null, null, null, null],
  );
  member.services.endStreams();
  for (const call of calls) assert.equal(call.errorText, "etcdserver: server stopped");
});
