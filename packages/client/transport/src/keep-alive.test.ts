import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import { Client } from "./client.ts";
import { ClientError } from "./errors.ts";
import { keepAlive, keepAliveOnce } from "./keep-alive.ts";
import { LeaseSession } from "./lease-session.ts";
import { lease } from "./methods.ts";
import { ScriptedChannel } from "./testing/scripted-channel.ts";

/** Creates a client whose server responds to each renewal with the next value of `ttls`. */
function scripted(ttls: readonly number[]) {
  const requested: bigint[] = [];
  let next = 0;
  const client = new Client({
    endpoints: ["a:1"],
    connect: () => {
      const channel = new ScriptedChannel(() => assert.fail("no unary call is expected"));
      channel.onStream = (stream) => {
        stream.onSent = (message) => {
          const { ID } = pb.decodeLeaseKeepAliveRequest(message);
          requested.push(ID);
          stream.deliver(pb.encodeLeaseKeepAliveResponse({ ID, TTL: ttls[next++] ?? 0 }));
        };
      };
      return Promise.resolve(channel);
    },
  });
  return { client, requested };
}

test("keepAlive() returns when the server reports that the lease no longer exists", async () => {
  const { client, requested } = scripted([]);
  const renewals = [];
  for await (const renewal of keepAlive(client, 7n)) renewals.push(renewal);
  assert.deepEqual(renewals, []);
  assert.deepEqual(requested, [7n]);
});

test("keepAlive() stops if its signal is aborted between renewals", async () => {
  const { client, requested } = scripted([600]);
  const stop = new AbortController();
  const ttls: number[] = [];
  for await (const renewal of keepAlive(client, 7n, { signal: stop.signal })) {
    ttls.push(renewal.TTL);
    stop.abort();
  }
  assert.deepEqual(ttls, [600]);
  assert.deepEqual(requested, [7n]);
});

test("keepAliveOnce() returns the renewal or rejects with LeaseNotFound", async () => {
  assert.equal((await keepAliveOnce(scripted([60]).client, 7n)).TTL, 60);
  await assert.rejects(keepAliveOnce(scripted([0]).client, 7n), (error) => {
    assert.ok(error instanceof ClientError);
    return (
      error.code === "LeaseNotFound" && error.message === "etcdserver: requested lease not found"
    );
  });
});

/**
 * Creates fake members on a fake clock. They grant 6-second leases. A member that is listed in
 * `silent` does not respond to renewals.
 */
function members(endpoints: readonly string[]) {
  const time = new FakeTime();
  const silent = new Set<string>();
  const requested: string[] = [];
  const client = new Client({
    endpoints,
    clock: time,
    timers: time,
    connect: ({ text }) => {
      const channel = new ScriptedChannel(({ path }) =>
        path === lease.grant.path
          ? pb.encodeLeaseGrantResponse({ ID: 7n, TTL: 6 })
          : pb.encodeLeaseRevokeResponse({}),
      );
      channel.onStream = (stream) => {
        stream.onSent = (message) => {
          const { ID } = pb.decodeLeaseKeepAliveRequest(message);
          requested.push(text);
          if (!silent.has(text)) stream.deliver(pb.encodeLeaseKeepAliveResponse({ ID, TTL: 6 }));
        };
      };
      return Promise.resolve(channel);
    },
  });
  const open = async () => {
    const session = await LeaseSession.open(client, { ttlSeconds: 6 });
    const state = { session, isLost: false };
    void session.lost.then(() => {
      state.isLost = true;
    });
    await settled();
    return state;
  };
  return { time, silent, requested, client, open };
}

test("LeaseSession is lost if the only member is unresponsive for the whole TTL", async () => {
  const { time, silent, requested, open } = members(["a:1"]);
  silent.add("a:1");
  const never = await open();
  await time.advanceSettled(5999);
  assert.equal(never.isLost, false);
  await time.advanceSettled(1);
  await settled();
  assert.equal(never.isLost, true);

  silent.clear();
  requested.length = 0;
  const later = await open();
  await time.advanceSettled(4000);
  assert.equal(requested.length, 3, "renewals at 0, 2 and 4 seconds");
  silent.add("a:1");
  // The TTL is measured from the last acknowledged renewal.
  await time.advanceSettled(5999);
  assert.equal(later.isLost, false);
  await time.advanceSettled(1);
  await settled();
  assert.equal(later.isLost, true);
  assert.equal(time.waitingCount, 0);
});

test("LeaseSession fails over to another member if one does not respond", async () => {
  const { time, silent, requested, open } = members(["a:1", "b:1"]);
  const state = await open();
  silent.add(requested[0]!);
  await time.advanceSettled(60_000);
  assert.equal(state.isLost, false);
  assert.equal(new Set(requested).size, 2);
  await state.session.close();
});

test("LeaseSession.close() does not wait for an unresponsive member", async () => {
  const { time, silent, open } = members(["a:1"]);
  silent.add("a:1");
  const state = await open();
  await state.session.close();
  await settled();
  assert.equal(state.isLost, true);
  assert.equal(time.waitingCount, 0);
});

test("keepAliveOnce() fails at its deadline even if every attempt is rejected", async () => {
  const time = new FakeTime();
  const client = new Client({
    endpoints: ["a:1"],
    clock: time,
    timers: time,
    connect: () => {
      const channel = new ScriptedChannel(() => assert.fail("no unary call is expected"));
      channel.onStream = (stream) =>
        stream.fail({ status: GrpcStatus.Unavailable, message: "not now" });
      return Promise.resolve(channel);
    },
  });
  let isDone = false;
  const end = assert.rejects(keepAliveOnce(client, 7n, { timeoutMs: 1000 })).then(() => {
    isDone = true;
  });
  await time.advanceSettled(999);
  assert.equal(isDone, false);
  await time.advanceSettled(1);
  await end;
});
