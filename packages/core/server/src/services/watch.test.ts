import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { GrpcStatus, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import { RequestField, writeRestoreMark } from "@kvorum/store";
import { GatewayPeer } from "../auth/gateway-peer.ts";
import {
  type CallRecord,
  RecordedCall,
  ServedMemberAlone,
} from "../testing/served-member-alone.ts";

function watch(
  member: ServedMemberAlone,
  key: string,
  options = {},
  caller = {},
): Promise<CallRecord> {
  const request = pb.encodeWatchRequest({ createRequest: { key: utf8ToBytes(key), ...options } });
  return member.call("/etcdserverpb.Watch/Watch", request, caller);
}

function put(member: ServedMemberAlone, key: string): void {
  member.apply(RequestField.PUT, pb.encodePutRequest({ key: utf8ToBytes(key) }), null);
}

/** The header revision and the event revisions of each response after the first. */
function received({ messages }: CallRecord): number[][] {
  return messages.slice(1).map((message) => {
    const { header, events } = pb.decodeWatchResponse(message);
    return [header!.revision, ...events.map(({ kv }) => kv!.modRevision)];
  });
}

test("100 watchers get each of 100 simultaneous writes in a separate response", async () => {
  const member = new ServedMemberAlone();
  const calls = await Promise.all(Array.from({ length: 100 }, () => watch(member, "a")));
  const hub = member.store.watchHub;
  hub.hold();
  for (let n = 0; n < 100; n++) put(member, "a");
  hub.release();
  assert.equal(hub.slowWatchersCount, 0);
  const expected = Array.from({ length: 100 }, (_, n) => [n + 2, n + 2]);
  for (const call of calls) assert.deepEqual(received(call), expected);
});

test("an event has the ID of its watcher, whatever the ID's encoded length", async () => {
  const member = new ServedMemberAlone();
  const ids = [0n, 1n, 127n, 128n, 255n, 2n ** 53n + 1n, 2n ** 63n - 1n, -2n, -(2n ** 63n)];
  const calls = await Promise.all(ids.map((watchId) => watch(member, "a", { watchId })));
  put(member, "a");
  const responses = calls.map(({ messages }) => pb.decodeWatchResponse(messages[1]!));
  assert.deepEqual(
    responses.map(({ watchId, events }) => [watchId, events.length]),
    ids.map((id) => [id, 1]),
  );
});

test("at shutdown, a synced watcher gets progress if it wants it or would resume at a compacted revision", async () => {
  const member = new ServedMemberAlone();
  const idle = await watch(member, "idle");
  const busy = await watch(member, "busy");
  const wanting = await watch(member, "busy", { progressNotify: true });
  for (const key of ["other", "other", "busy"]) put(member, key);
  const behind = await watch(member, "other", { startRevision: 2, progressNotify: true });
  member.apply(RequestField.COMPACTION, pb.encodeCompactionRequest({ revision: 4 }), null);
  put(member, "other");
  member.services.endStreams();
  assert.deepEqual(received(idle), [[5]]);
  assert.deepEqual(received(busy), [[4, 4]]);
  assert.deepEqual(received(wanting), [[4, 4], [5]]);
  assert.deepEqual(received(behind), []);
  assert.equal(idle.errorText, "etcdserver: server stopped");
});

test("at shutdown, a JSON watcher gets progress only if it wants it", async () => {
  const member = new ServedMemberAlone();
  const caller = { peer: new GatewayPeer("here") };
  const idle = await watch(member, "idle", {}, caller);
  const wanting = await watch(member, "idle", { progressNotify: true }, caller);
  for (const key of ["other", "other"]) put(member, key);
  member.apply(RequestField.COMPACTION, pb.encodeCompactionRequest({ revision: 3 }), null);
  member.services.endStreams();
  assert.deepEqual([received(idle), received(wanting)], [[], [[3]]]);
});

test("only the first request of a stream is redirected as a new watch", (t) => {
  const member = new ServedMemberAlone();
  const { mock } = t.mock.method(member.redirects, "takes");
  const call = new RecordedCall("/etcdserverpb.Watch/Watch");
  member.routes.find(call.path)!.bidiStreamHandler!(call);
  for (const key of [Uint8Array.of(1), Uint8Array.of(2)])
    call.deliver(pb.encodeWatchRequest({ createRequest: { key } }));
  assert.deepEqual([mock.callCount(), call.messages.length], [1, 2]);
});

/** The compact revision of each cancellation. */
const compactions = ({ messages }: CallRecord): number[] =>
  messages
    .map((message) => pb.decodeWatchResponse(message))
    .filter(({ canceled }) => canceled)
    .map(({ compactRevision }) => compactRevision);

test("a watch beyond the next revision is canceled as compacted only in a restored store", async () => {
  const member = new ServedMemberAlone();
  const waiting = await watch(member, "a", { startRevision: 3 });
  writeRestoreMark(member.store.backend);
  const next = await watch(member, "a", { startRevision: 2 });
  const lost = await watch(member, "a", { startRevision: 3 });
  put(member, "a");
  put(member, "a");
  assert.deepEqual([waiting, next, lost].map(compactions), [[], [], [2]]);
  assert.deepEqual(received(waiting), [[3, 3]]);
  assert.equal(lost.messages.length, 2);
});

test("a restored member cancels a future watch only after a successful read index", async () => {
  const time = new FakeTime();
  const member = new ServedMemberAlone({ timers: time });
  writeRestoreMark(member.store.backend);
  const reads: ((error: RequestError | null) => void)[] = [];
  member.afterReadIndex = (callback) => void reads.push(callback);
  const lagging = await watch(member, "a", { startRevision: 3 });
  const lost = await watch(member, "a", { startRevision: 9 });
  for (const read of reads.splice(0)) read(new RequestError("NoLeader"));
  assert.deepEqual([lagging, lost].map(compactions), [[], []]);
  time.advance(100);
  put(member, "a");
  for (const read of reads.splice(0)) read(null);
  assert.deepEqual([lagging, lost].map(compactions), [[], [3]]);
});

test("a half-closed gRPC stream finishes once it has no active watcher", async () => {
  const time = new FakeTime();
  const member = new ServedMemberAlone({ timers: time });
  const open = async (options = {}, caller = {}) =>
    (await watch(member, "a", options, caller)) as RecordedCall;
  for (const key of ["a", "a", "a"]) put(member, key);
  const [live, closed] = [await open(), await open()];
  closed.deliver(pb.encodeWatchRequest({ cancelRequest: { watchId: 0n } }));
  assert.equal(closed.status, null);
  const compacted = await open({ startRevision: 2 });
  const invalid = { rangeEnd: utf8ToBytes("A") };
  const rejected = await open(invalid);
  const json = await open(invalid, { peer: new GatewayPeer("here") });
  const calls = [live, json, closed, rejected, compacted];
  for (const call of calls) call.halfClose();
  assert.equal(compacted.status, null);
  member.apply(RequestField.COMPACTION, pb.encodeCompactionRequest({ revision: 4 }), null);
  member.store.watchHub.catchUp();
  await time.advanceSettled(0);
  const { OK } = GrpcStatus;
  assert.deepEqual(
    calls.map(({ status }) => status),
    [null, null, OK, OK, OK],
  );
  assert.equal(pb.decodeWatchResponse(compacted.messages.at(-1)!).compactRevision, 4);
  put(member, "a");
  assert.deepEqual(received(live), [[5, 5]]);
});
