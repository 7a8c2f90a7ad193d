import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { errorTable, GrpcStatus, etcdserverpb as pb, RequestError } from "@kvorum/proto";
import { RecordedCall, ServedMemberAlone } from "../testing/served-member-alone.ts";
import { LeaseKeepAlives } from "./lease-keep-alives.ts";

/** Opens a stream on a member whose renewals finish only when the test settles them. */
function open({ isBatching = true, othersCount = 0, metadata = {} } = {}) {
  const state = {
    isPaused: false,
    isOutputFull: false,
    isTokenPending: false,
    localTtl: null as number | null,
    tracked: null as object | null,
    drain() {},
    halfClose() {},
    readIndexDone(_error: RequestError | null) {},
  };
  const started = new Map<number, { isWanted(): boolean; settle(result: number | Error): void }>();
  const member = new ServedMemberAlone();
  Object.assign(member.fake.leases, {
    isBatching,
    renewNow: () => state.localTtl,
    renew: (id: bigint, isWanted: () => boolean) =>
      new Promise((resolve, reject) => {
        const settle = (result: number | Error) =>
          result instanceof Error ? reject(result) : resolve(result);
        started.set(Number(id), { isWanted, settle });
      }),
  });
  member.afterReadIndex = (done) => void (state.readIndexDone = done);
  member.callers.isTokenPending = () => state.isTokenPending;
  member.redirects.track = (_, wait) => void (state.tracked = wait);
  member.redirects.untrack = () => void (state.tracked = null);
  const call = new RecordedCall("/etcdserverpb.Lease/LeaseKeepAlive", { metadata });
  const sendJoined = call.sendJoined.bind(call);
  Object.assign(call, {
    sendJoined: (head: Uint8Array, body: Uint8Array) =>
      sendJoined(head, body) && !state.isOutputFull,
    onDrain: (drain: () => void) => (state.drain = drain),
    onHalfClose: (halfClose: () => void) => (state.halfClose = halfClose),
    pauseReading: () => (state.isPaused = true),
    resumeReading: () => (state.isPaused = false),
  });
  const total = { count: othersCount };
  new LeaseKeepAlives(member, call, total);
  return Object.assign(state, {
    call,
    started,
    total,
    /** Requests the renewal of the leases `first` to `last`, and reuses each message's memory. */
    send(first: number, last = first) {
      for (let id = first; id <= last; id++) {
        const message = new Uint8Array(pb.encodeLeaseKeepAliveRequest({ ID: BigInt(id) }));
        call.deliver(message);
        message.fill(0xff);
      }
    },
    settle(id: number, result: number | Error) {
      started.get(id)!.settle(result);
      return setImmediate();
    },
    responses: () =>
      call.messages
        .map((bytes) => pb.decodeLeaseKeepAliveResponse(bytes))
        .map(({ ID, TTL }) => `${ID}:${TTL}`)
        .join(" "),
  });
}

test("responses keep the order of the requests, and only an unknown lease has TTL 0", async () => {
  const s = open();
  s.send(1, 2);
  s.localTtl = 99;
  s.send(3, 4);
  await s.settle(3, new RequestError("Timeout"));
  await s.settle(2, new RequestError("LeaseNotFound"));
  assert.deepEqual([s.responses(), s.total.count, s.started.get(4)!.isWanted()], ["", 4, true]);
  await s.settle(1, 10);
  assert.deepEqual([s.responses(), s.call.errorText], ["1:10 2:0", errorTable.Timeout.text]);
  assert.deepEqual([s.total.count, s.started.get(4)!.isWanted()], [0, false]);
});

for (const earlierCount of [0, 1]) {
  test(`a malformed request fails the stream after ${earlierCount} earlier responses`, async () => {
    const s = open();
    s.send(1, earlierCount);
    s.call.deliver(Uint8Array.of(0xff));
    if (earlierCount > 0) await s.settle(1, 10);
    assert.deepEqual([s.call.messages.length, s.call.status], [earlierCount, GrpcStatus.Internal]);
  });
}

for (const [options, limit] of [
  [{ isBatching: false }, 4],
  [{ othersCount: 4 * 65_536 - 128 }, 128],
] as const) {
  test(`requests beyond ${limit} renewals in flight wait, and pause the client`, async () => {
    const s = open(options);
    s.send(1, limit);
    assert.equal(s.isPaused, false);
    s.send(limit + 1, limit + 2);
    assert.deepEqual([s.started.size, s.isPaused], [limit, true]);
    await s.settle(1, 10);
    assert.deepEqual([s.started.size, s.isPaused], [limit + 1, true]);
    await s.settle(2, 10);
    assert.deepEqual([s.started.has(limit + 2), s.isPaused], [true, false]);
  });
}

test("a request does not overtake a queued one when another stream frees capacity", async () => {
  const s = open({ othersCount: 4 * 65_536 });
  s.send(1, 129);
  s.total.count = 128;
  s.send(130);
  await s.settle(1, 10);
  assert.deepEqual([...s.started.keys()].slice(128), [129, 130]);
});

test("a client that ignores flow control fails after 20,000 queued requests", () => {
  const s = open({ isBatching: false });
  s.send(1, 20_004);
  assert.equal(s.call.status, null);
  s.send(1);
  assert.equal(s.call.errorText, errorTable.TooManyRequests.text);
});

for (const localTtl of [10, null]) {
  test(`unread responses pause the client, with ${localTtl ? "one voter" : "a quorum"}`, async () => {
    const s = Object.assign(open(), { localTtl, isOutputFull: true });
    s.send(1);
    if (localTtl === null) await s.settle(1, 10);
    assert.deepEqual([s.responses(), s.isPaused], ["1:10", true]);
    s.drain();
    assert.deepEqual([s.isPaused, s.call.status], [false, null]);
  });
}

test("an idle stream finishes when it is half-closed", () => {
  const s = open();
  s.halfClose();
  assert.equal(s.call.status, GrpcStatus.OK);
});

test("a half-closed stream waits for its token and its renewals", async () => {
  const s = Object.assign(open(), { isTokenPending: true });
  s.send(1);
  s.halfClose();
  assert.deepEqual([s.started.size, s.tracked], [0, { kind: "early renewal" }]);
  s.readIndexDone(null);
  await s.settle(1, 10);
  assert.deepEqual([s.responses(), s.call.status], ["1:10", GrpcStatus.OK]);
});

for (const error of [null, new RequestError("Timeout")]) {
  test(`requests wait for a token's read index, which ${error ? "fails" : "succeeds"}`, () => {
    const s = Object.assign(open(), { isTokenPending: true });
    s.send(1, 2);
    s.isTokenPending = false;
    s.readIndexDone(error);
    assert.deepEqual(
      [[...s.started.keys()], s.call.errorText],
      error ? [[], error.message] : [[1, 2], ""],
    );
  });
}

test("a stream can be redirected only while it waits, according to its shortest TTL", async () => {
  const s = open({ metadata: { token: "t" } });
  for (const [id, ttlMs, result] of [
    [1, 0, 20],
    [2, 20_000, 0],
    [3, 20_000, 10],
    [4, 10_000, 30],
    [5, 10_000, 30],
  ] as const) {
    s.send(id);
    assert.deepEqual(s.tracked, { kind: "renewal", ttlMs });
    await s.settle(id, result);
    assert.equal(s.tracked, null);
  }
});
