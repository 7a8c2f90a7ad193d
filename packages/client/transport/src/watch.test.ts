import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { etcdserverpb as pb } from "@kvorum/proto";
import { CallFailure } from "./channel.ts";
import { Client, type ClientOptions } from "./client.ts";
import { ClientError } from "./errors.ts";
import { auth, maintenance } from "./methods.ts";
import { ScriptedChannel, type ScriptedStream } from "./testing/scripted-channel.ts";
import { type Watch, WatchConnection, type WatchResponse } from "./watch.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

/** Creates a WatchConnection to a scripted server and records the streams that it opens. */
function scripted(options: Partial<ClientOptions> = {}) {
  const streams: ScriptedStream[] = [];
  let logins = 0;
  let announce: (stream: ScriptedStream) => void = () => {};
  const client = new Client({
    endpoints: ["a:1"],
    connect: () => {
      const channel = new ScriptedChannel(({ path }) => {
        assert.equal(path, auth.authenticate.path, "no other unary call is expected");
        return pb.encodeAuthenticateResponse({ token: `t${++logins}` });
      });
      channel.onStream = (stream) => {
        streams.push(stream);
        announce(stream);
      };
      return Promise.resolve(channel);
    },
    ...options,
  });
  const connection = new WatchConnection(client, { requireLeader: true });
  const nextStream = () =>
    new Promise<ScriptedStream>((resolve) => {
      announce = resolve;
    });
  return { client, connection, streams, nextStream };
}

function requests(stream: ScriptedStream): pb.WatchRequest[] {
  return stream.sent.map((message) => pb.decodeWatchRequest(message));
}

function event(revision: number): Uint8Array {
  return pb.encodeWatchResponse({
    header: { revision },
    events: [{ kv: { key: bytes("k"), modRevision: revision } }],
  });
}

const created = (watchId: bigint, revision = 5) =>
  pb.encodeWatchResponse({ header: { revision }, watchId, created: true });

const failure = (status: number, message: string) =>
  new CallFailure({ status, message, isSent: true });

async function take(watch: Watch, count: number): Promise<WatchResponse[]> {
  const taken: WatchResponse[] = [];
  for await (const response of watch) {
    taken.push(response);
    if (taken.length === count) break;
  }
  return taken;
}

test("WatchConnection.watch() yields events and requires a leader", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const watch = connection.watch({ key: bytes("k"), prevKv: true });
  const stream = await opened;
  await settled();
  assert.ok(stream.metadata.some(([name, value]) => name === "hasleader" && value === "true"));
  assert.equal(requests(stream)[0]!.createRequest?.prevKv, true);
  stream.deliver(created(0n));
  stream.deliver(event(6));
  const [response] = await take(watch, 1);
  assert.equal(response!.events[0]!.kv?.modRevision, 6);
  await settled();
  assert.ok(stream.isCanceled, "cancelling the last watch cancels the stream");
});

test("WatchConnection.watch() resumes after the last seen revision if the stream breaks", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const watch = connection.watch({ key: bytes("k") });
  const first = await opened;
  await settled();
  first.deliver(created(0n, 5));
  first.deliver(event(6));
  first.deliver(event(7));
  await settled();
  opened = nextStream();
  first.fail({ status: 14, message: "transport is closing" });
  const second = await opened;
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 8);
  second.deliver(created(3n, 9));
  second.deliver(
    pb.encodeWatchResponse({
      watchId: 3n,
      header: { revision: 8 },
      events: [{ kv: { modRevision: 8 } }],
    }),
  );
  const revisions = (await take(watch, 3)).map((response) => response.events[0]!.kv?.modRevision);
  assert.deepEqual(revisions, [6, 7, 8]);
});

test("WatchConnection.watch() without a start revision resumes after its creation revision", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  connection.watch({ key: bytes("k") });
  const first = await opened;
  await settled();
  first.deliver(created(0n, 41));
  await settled();
  opened = nextStream();
  first.fail({ status: 14, message: "lost" });
  const second = await opened;
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 42);
  connection.close();
});

test("WatchConnection.watch() resumes from progress notifications and yields them only on request", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const quiet = connection.watch({ key: bytes("k") });
  const notified = connection.watch({ key: bytes("k"), progressNotify: true });
  const first = await opened;
  await settled();
  assert.deepEqual(
    requests(first).map(({ createRequest }) => createRequest?.progressNotify),
    [true, true],
  );
  const notice = (watchId: bigint, revision: number) =>
    pb.encodeWatchResponse({ watchId, header: { revision } });
  for (const id of [0n, 1n]) first.deliver(created(id));
  for (const id of [0n, 1n]) first.deliver(notice(id, 900));
  // Send a revision that is older than one already seen. Servers do this for a watch that starts at
  // a future revision.
  first.deliver(notice(0n, 7));
  await settled();
  opened = nextStream();
  first.fail({ status: 14, message: "gone" });
  const second = await opened;
  await settled();
  assert.deepEqual(
    requests(second).map(({ createRequest }) => createRequest?.startRevision),
    [901, 901],
  );
  second.deliver(created(0n, 950));
  second.deliver(event(901));
  assert.equal((await take(quiet, 1))[0]!.events.length, 1);
  assert.equal((await take(notified, 1))[0]!.header?.revision, 900);
});

test("a progress notification between fragments does not advance the resume revision", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const taken = take(connection.watch({ key: bytes("k"), progressNotify: true }), 1);
  const first = await opened;
  await settled();
  first.deliver(created(0n));
  first.deliver(
    pb.encodeWatchResponse({
      header: { revision: 6 },
      fragment: true,
      events: [{ kv: { key: bytes("a"), modRevision: 6 } }],
    }),
  );
  first.deliver(pb.encodeWatchResponse({ header: { revision: 6 } }));
  await settled();
  opened = nextStream();
  first.fail({ status: 14, message: "gone" });
  const second = await opened;
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 6);
  second.deliver(created(0n));
  second.deliver(event(6));
  assert.equal((await taken)[0]!.events.length, 1);
});

test("WatchConnection demultiplexes watches that share a stream", async () => {
  const { connection, nextStream, streams } = scripted();
  const opened = nextStream();
  const a = connection.watch({ key: bytes("a") });
  const b = connection.watch({ key: bytes("b") });
  const stream = await opened;
  await settled();
  assert.equal(requests(stream).length, 2);
  stream.deliver(created(0n));
  stream.deliver(created(1n));
  stream.deliver(
    pb.encodeWatchResponse({ watchId: 1n, events: [{ kv: { key: bytes("b"), modRevision: 6 } }] }),
  );
  stream.deliver(
    pb.encodeWatchResponse({ watchId: 0n, events: [{ kv: { key: bytes("a"), modRevision: 7 } }] }),
  );
  assert.equal((await take(b, 1))[0]!.events[0]!.kv?.modRevision, 6);
  assert.equal((await take(a, 1))[0]!.events[0]!.kv?.modRevision, 7);
  await settled();
  assert.equal(requests(stream).filter((request) => request.cancelRequest !== null).length, 2);
  assert.equal(streams.length, 1);
});

test("WatchConnection.requestProgress() reaches every watch", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const a = connection.watch({ key: bytes("a") });
  const b = connection.watch({ key: bytes("b") });
  connection.requestProgress();
  const stream = await opened;
  await settled();
  assert.notEqual(requests(stream)[2]!.progressRequest, null);
  stream.deliver(created(0n));
  stream.deliver(created(1n));
  stream.deliver(pb.encodeWatchResponse({ watchId: -1n, header: { revision: 114 } }));
  assert.equal((await take(a, 1))[0]!.header?.revision, 114);
  assert.equal((await take(b, 1))[0]!.header?.revision, 114);
});

test("WatchConnection.requestProgress() does not advance the resume revision", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const watch = connection.watch({ key: bytes("a"), startRevision: 3 });
  const first = await opened;
  await settled();
  first.deliver(created(0n));
  first.deliver(pb.encodeWatchResponse({ watchId: -1n, header: { revision: 114 } }));
  assert.equal((await watch[Symbol.asyncIterator]().next()).value?.header?.revision, 114);
  opened = nextStream();
  first.fail({ status: 14, message: "gone" });
  const second = await opened;
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 3);
  connection.close();
});

test("WatchConnection detects whether a member's progress responses are reliable", async () => {
  for (const [version, isSure] of [
    ["3.4.23", false],
    ["3.4.25", true],
    ["3.5.7", false],
    ["3.5.8", true],
    ["3.6.0-alpha.0", true],
    ["3.10.1", true],
    ["4.0.0", true],
    ["3.3.27", false],
    ["unknown", false],
    // The errors that 3.5.28 and 3.6.0 return to users without the root role.
    [failure(2, "auth: permission denied"), true],
    [failure(7, "etcdserver: permission denied"), true],
    [failure(12, "unknown method"), false],
  ] as const) {
    const channel = new ScriptedChannel(({ path }) => {
      assert.equal(path, maintenance.status.path);
      return typeof version === "string" ? pb.encodeStatusResponse({ version }) : version;
    });
    const connect = () => Promise.resolve(channel);
    const client = new Client({ endpoints: ["a:1"], connect });
    const connection = new WatchConnection(client, { requireLeader: true, checksProgress: true });
    const watch = connection.watch({ key: bytes("a"), startRevision: 3 });
    connection.requestProgress();
    await settled();
    const [stream] = channel.streams;
    assert.notEqual(requests(stream!)[1]?.progressRequest, null);
    stream!.deliver(created(7n));
    stream!.deliver(pb.encodeWatchResponse({ watchId: -1n, header: { revision: 114 } }));
    assert.equal((await take(watch, 1))[0]!.watchId, isSure ? 7n : -1n, String(version));
    client.close();
  }
});

test("a canceled watch yields the cancellation response last", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const compacted = connection.watch({ key: bytes("k"), startRevision: 1 });
  const rejected = connection.watch({ key: bytes("x") });
  const stream = await opened;
  await settled();
  stream.deliver(created(0n));
  stream.deliver(
    pb.encodeWatchResponse({ watchId: -1n, created: true, canceled: true, cancelReason: "no" }),
  );
  stream.deliver(pb.encodeWatchResponse({ watchId: 0n, canceled: true, compactRevision: 4 }));
  const all = await take(compacted, 5);
  assert.equal(all.length, 1);
  assert.equal(all[0]!.compactRevision, 4);
  const none = await take(rejected, 5);
  assert.deepEqual(
    none.map((response) => [response.canceled, response.cancelReason]),
    [[true, "no"]],
  );
});

test("a permanent stream failure fails the stream's watches", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const watch = connection.watch({ key: bytes("k") });
  const stream = await opened;
  await settled();
  stream.fail({ status: 14, message: "etcdserver: no leader" });
  await assert.rejects(take(watch, 1), (error) => {
    assert.ok(error instanceof ClientError);
    return error.code === "NoLeader";
  });
});

test("WatchConnection.watch() resumes after a busy member rejects it", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const watch = connection.watch({ key: bytes("k") });
  const first = await opened;
  await settled();
  first.deliver(created(0n, 5));
  await settled();
  opened = nextStream();
  first.fail({ status: 8, message: "etcdserver: too many requests" });
  const second = await Promise.race([opened, take(watch, 1)]);
  assert.ok("sent" in second);
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 6);
  watch.cancel();
});

test("an unread watch applies backpressure to its stream", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const watch = connection.watch({ key: bytes("k") });
  const stream = await opened;
  await settled();
  stream.deliver(created(0n));
  for (let revision = 6; revision < 206; revision++) stream.deliver(event(revision));
  await settled();
  assert.ok(stream.waiting > 100, `${stream.waiting} responses left in the stream`);
  const taken = await take(watch, 200);
  assert.deepEqual(
    taken.map((response) => response.events[0]!.kv?.modRevision),
    Array.from({ length: 200 }, (_, i) => i + 6),
  );
});

for (const [code, reason] of [
  ["Unauthenticated", "invalid auth token"],
  ["InvalidArgument", "user name is empty"],
]) {
  test(`WatchConnection.watch() logs in again after the rejection "${reason}"`, async () => {
    const { connection, nextStream } = scripted({
      credentials: { kind: "password", name: "u", password: "p" },
    });
    let opened = nextStream();
    const watch = connection.watch({ key: bytes("k") });
    const first = await opened;
    await settled();
    opened = nextStream();
    first.deliver(
      pb.encodeWatchResponse({
        watchId: -1n,
        created: true,
        canceled: true,
        cancelReason: `rpc error: code = ${code} desc = etcdserver: ${reason}`,
      }),
    );
    const second = await opened;
    await settled();
    assert.deepEqual(second.metadata.at(-1), ["token", "t2"]);
    second.deliver(created(0n));
    second.deliver(event(6));
    assert.equal((await take(watch, 1))[0]!.events[0]!.kv?.modRevision, 6);
  });
}

test("a watch rejected for a non-renewable token does not affect other watches", async () => {
  const { connection, nextStream } = scripted({ credentials: { kind: "token", token: "old" } });
  const opened = nextStream();
  const served = connection.watch({ key: bytes("a") });
  const rejected = connection.watch({ key: bytes("b") });
  const stream = await opened;
  await settled();
  stream.deliver(created(0n));
  const cancelReason = "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
  const rejection = { watchId: -1n, created: true, canceled: true, cancelReason };
  stream.deliver(pb.encodeWatchResponse(rejection));
  stream.deliver(event(6));
  assert.equal((await take(rejected, 1))[0]!.cancelReason, cancelReason);
  assert.equal((await take(served, 1))[0]!.events[0]!.kv?.modRevision, 6);
});

test("WatchConnection.watch() requests fragments only after a response was too large", async () => {
  const { connection, nextStream } = scripted();
  const tooLarge = { status: 8, message: "grpc: received message larger than max (9 vs. 8)" };
  const opened = nextStream();
  const taken = take(connection.watch({ key: bytes("k") }), 2);
  const first = await opened;
  await settled();
  assert.equal(requests(first)[0]!.createRequest?.fragment, false);
  first.deliver(created(0n));
  first.deliver(event(6));
  await settled();
  const reopened = nextStream();
  first.fail(tooLarge);
  const second = await reopened;
  await settled();
  const { fragment, startRevision } = requests(second)[0]!.createRequest!;
  assert.deepEqual({ fragment, startRevision }, { fragment: true, startRevision: 7 });
  // A fragment can also exceed the limit.
  second.fail(tooLarge);
  await assert.rejects(taken, { description: tooLarge.message });
});

test("WatchConnection.watch() reassembles fragments and discards incomplete ones on reconnect", async () => {
  const { connection, nextStream } = scripted();
  const opened = nextStream();
  const taken = take(connection.watch({ key: bytes("k"), startRevision: 7 }), 1);
  const first = await opened;
  await settled();
  const part = (sub: string, fragment: boolean) =>
    pb.encodeWatchResponse({
      header: { revision: 7 },
      fragment,
      events: [{ kv: { key: bytes(sub), modRevision: 7 } }],
    });
  first.deliver(created(0n));
  first.deliver(part("lost", true));
  const reopened = nextStream();
  first.fail({ status: 14, message: "gone" });
  const second = await reopened;
  await settled();
  assert.equal(requests(second)[0]!.createRequest?.startRevision, 7);
  second.deliver(created(0n));
  second.deliver(part("a", true));
  second.deliver(part("b", false));
  const [response] = await taken;
  assert.deepEqual(
    response!.events.map(({ kv }) => new TextDecoder().decode(kv!.key)),
    ["a", "b"],
  );
});

test("a watch created right after the last one is cancelled gets a new stream", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const former = connection.watch({ key: bytes("a") });
  const first = await opened;
  await settled();
  first.deliver(created(0n));
  await settled();
  opened = nextStream();
  former.cancel();
  const next = connection.watch({ key: bytes("b") });
  const second = await opened;
  await settled();
  assert.ok(first.isCanceled);
  assert.deepEqual(
    requests(second).map((request) => request.createRequest?.key),
    [bytes("b")],
  );
  second.deliver(created(0n));
  second.deliver(event(6));
  assert.equal((await take(next, 1))[0]!.events[0]!.kv?.modRevision, 6);
});

test("a watch created after the server cancels the last one gets a new stream", async () => {
  const { connection, nextStream } = scripted();
  let opened = nextStream();
  const rejected = connection.watch({ key: bytes("a"), startRevision: 1 });
  const first = await opened;
  await settled();
  opened = nextStream();
  first.deliver(created(0n));
  first.deliver(pb.encodeWatchResponse({ watchId: 0n, canceled: true, compactRevision: 4 }));
  assert.equal((await take(rejected, 1))[0]!.compactRevision, 4);
  const next = connection.watch({ key: bytes("a"), startRevision: 4 });
  const second = await opened;
  await settled();
  second.deliver(created(0n));
  second.deliver(event(6));
  assert.equal((await take(next, 1))[0]!.events[0]!.kv?.modRevision, 6);
});

test("stopping a watch before a connection exists stops the connection attempts", async () => {
  const time = new FakeTime();
  for (const end of ["cancel", "close"] as const) {
    let dials = 0;
    const { connection, streams } = scripted({
      clock: time,
      timers: time,
      connect: () => {
        dials++;
        return Promise.reject(new Error("connection refused"));
      },
    });
    const watch = connection.watch({ key: bytes("k") });
    await time.advanceSettled(1000);
    assert.ok(dials > 1);
    if (end === "cancel") watch.cancel();
    else connection.close();
    const before = dials;
    await time.advanceSettled(60_000);
    assert.equal(dials, before);
    assert.equal(streams.length, 0);
  }
});

test("a stream that fails for one watch's permission is reopened, so only that watch stops", async () => {
  const { connection, nextStream } = scripted();
  const denied = { status: 7, message: "etcdserver: permission denied" };
  let opened = nextStream();
  const [lost, kept] = [
    connection.watch({ key: bytes("a") }),
    connection.watch({ key: bytes("k") }),
  ];
  const first = await opened;
  await settled();
  first.deliver(created(0n));
  first.deliver(created(1n));
  await settled();
  opened = nextStream();
  first.fail(denied);
  const second = await opened;
  await settled();
  const cancelReason = `rpc error: code = PermissionDenied desc = ${denied.message}`;
  second.deliver(
    pb.encodeWatchResponse({ watchId: -1n, created: true, canceled: true, cancelReason }),
  );
  second.deliver(created(0n));
  second.deliver(event(6));
  assert.equal((await take(lost, 1))[0]!.cancelReason, cancelReason);
  const responses = kept[Symbol.asyncIterator]();
  assert.equal((await responses.next()).value.events.length, 1);

  opened = nextStream();
  second.fail(denied);
  const third = await opened;
  await settled();
  third.fail(denied);
  await assert.rejects(responses.next(), { code: "PermissionDenied" }, "no watch was created");
});
