import assert from "node:assert/strict";
import { getMaxListeners } from "node:events";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import { FakeTime, settled } from "@kvorum/base/testing";
import { errorTable, GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import { CallFailure } from "./channel.ts";
import { Client, type ClientOptions, type FailedAttempt } from "./client.ts";
import { ClientError } from "./errors.ts";
import { auth, kv } from "./methods.ts";
import { type ScriptedCall, ScriptedChannel } from "./testing/scripted-channel.ts";

type ScriptedResponse = Uint8Array | CallFailure;

const failure = (status: number, message: string, isSent = true) =>
  new CallFailure({ status, message, isSent });
const known = (code: keyof typeof errorTable) =>
  failure(errorTable[code].status, errorTable[code].text);
const putResponse = pb.encodePutResponse({ header: { revision: 7 } });
const rangeResponse = pb.encodeRangeResponse({ count: 1 });

/** Creates a client whose endpoints all respond according to the same script. */
function scripted(
  respond: (call: ScriptedCall, endpoint: string) => ScriptedResponse,
  options: Partial<ClientOptions> = {},
) {
  const time = new FakeTime();
  const calls: (ScriptedCall & { endpoint: string })[] = [];
  const failed: FailedAttempt[] = [];
  const channels: ScriptedChannel[] = [];
  const client = new Client({
    endpoints: ["a:1"],
    connect: ({ text }) => {
      const channel = new ScriptedChannel((call) => {
        calls.push({ ...call, endpoint: text });
        return respond(call, text);
      });
      channels.push(channel);
      return Promise.resolve(channel);
    },
    clock: time,
    timers: time,
    random: new SeededRandom(1),
    onFailedAttempt: (attempt) => failed.push(attempt),
    ...options,
  });
  return { client, time, calls, failed, channels };
}

async function rejection(promise: Promise<unknown>): Promise<ClientError> {
  try {
    await promise;
  } catch (error) {
    assert.ok(error instanceof ClientError);
    return error;
  }
  assert.fail("fulfilled");
}

test("Client.unary() sends typed requests and decodes responses", async () => {
  const { client, calls } = scripted(() => putResponse);
  const key = new TextEncoder().encode("k");
  const response = await client.unary(kv.put, { key, lease: 9007199254740993n }, { timeoutMs: 50 });
  assert.equal(response.header?.revision, 7);
  assert.equal(calls[0]!.path, "/etcdserverpb.KV/Put");
  assert.equal(calls[0]!.timeoutMs, 50);
  assert.equal(pb.decodePutRequest(calls[0]!.request).lease, 9007199254740993n);
  assert.deepEqual(calls[0]!.metadata, [["client-api-version", "3.7"]]);
});

test("Client.unary() uses endpoints round-robin", async () => {
  const { client, calls } = scripted(() => rangeResponse, { endpoints: ["a:1", "b:1", "c:1"] });
  await client.unary(kv.range, {});
  await settled();
  for (let i = 0; i < 6; i++) await client.unary(kv.range, {});
  const counts = new Map<string, number>();
  for (const { endpoint } of calls.slice(1)) counts.set(endpoint, (counts.get(endpoint) ?? 0) + 1);
  assert.deepEqual([...counts.values()], [2, 2, 2]);
});

test("Client.unary() marks only the attempts that follow a redirect as retries", async () => {
  let left = 2;
  const { client, calls } = scripted(() => (left-- > 0 ? known("Redirected") : putResponse), {
    endpoints: ["a:1", "b:1"],
  });
  await client.unary(kv.put, {});
  await client.unary(kv.put, {});
  const marks = calls.map(({ metadata }) => new Map(metadata).get("kvorum-retry"));
  assert.deepEqual(marks, ["false", "true", "true", "false"]);
});

test("the first call of a client goes to a random endpoint", async () => {
  const endpoints = ["a:1", "b:1", "c:1"];
  for (const [index, endpoint] of endpoints.entries()) {
    const random = { below: () => index };
    const { client, calls } = scripted(() => rangeResponse, { endpoints, random });
    await client.unary(kv.range, {});
    assert.equal(calls[0]!.endpoint, endpoint);
  }
});

test("Client.unary() reconnects to a lost endpoint while others are still connected", async () => {
  const { client, calls, channels } = scripted(() => rangeResponse, { endpoints: ["a:1", "b:1"] });
  await client.unary(kv.range, {});
  await settled();
  channels[0]!.close();
  await settled();
  await client.unary(kv.range, {});
  await settled();
  calls.length = 0;
  for (let i = 0; i < 2; i++) await client.unary(kv.range, {});
  assert.deepEqual(calls.map(({ endpoint }) => endpoint).sort(), ["a:1", "b:1"]);
});

test("Client.unary() retries reads while servers are unavailable", async () => {
  let left = 3;
  const { client, time, calls, failed } = scripted(() =>
    left-- > 0 ? failure(14, "transport is closing") : rangeResponse,
  );
  const response = client.unary(kv.range, {});
  await time.advanceSettled(1000);
  assert.equal((await response).count, 1);
  assert.equal(calls.length, 4);
  assert.deepEqual(
    failed.map((attempt) => attempt.attempt),
    [0, 1, 2],
  );
});

test("Client.unary() stops retrying reads after a bounded number of attempts", async () => {
  const { client, time, calls } = scripted(() => failure(14, "down"));
  const error = rejection(client.unary(kv.range, {}));
  await time.advanceSettled(60_000);
  assert.equal((await error).status, 14);
  assert.equal(calls.length, 100);
});

test("Client.unary() never retries a write that may have reached the server", async () => {
  const { client, calls } = scripted(() => failure(14, "transport is closing"));
  const error = await rejection(client.unary(kv.put, {}));
  assert.equal(error.outcome, "may have happened");
  assert.equal(calls.length, 1);
});

test("Client.unary() retries a write that was definitely not sent", async () => {
  let left = 1;
  const { client, time, calls } = scripted(() =>
    left-- > 0 ? failure(14, "refused", false) : putResponse,
  );
  const response = client.unary(kv.put, {});
  await time.advanceSettled(1000);
  assert.equal((await response).header?.revision, 7);
  assert.equal(calls.length, 2);
});

test("Client.unary() does not retry a permanent error", async () => {
  const { client, calls, failed } = scripted(() => known("EmptyKey"));
  const error = await rejection(client.unary(kv.range, {}));
  assert.equal(error.code, "EmptyKey");
  assert.equal(error.message, "etcdserver: key is not provided");
  assert.equal(calls.length, 1);
  assert.equal(failed[0]!.peer?.address, "a:1");
});

test("Client.unary() waits for a connection up to its deadline", async () => {
  const time = new FakeTime();
  let dials = 0;
  const client = new Client({
    endpoints: ["a:1"],
    connect: () => {
      dials++;
      return Promise.reject(new Error("connection refused"));
    },
    clock: time,
    timers: time,
    random: new SeededRandom(2),
  });
  const error = rejection(client.unary(kv.put, {}, { timeoutMs: 2000 }));
  await time.advanceSettled(1999);
  assert.ok(dials > 3 && dials < 12, `${dials} dials`);
  await time.advanceSettled(1);
  const { code, message, description, outcome } = await error;
  assert.deepEqual(
    { code, message, description, outcome },
    {
      code: "ContextDeadlineExceeded",
      message: "context deadline exceeded",
      description: "latest balancer error: connection refused",
      outcome: "did not happen",
    },
  );
  // With no call waiting, the client stops dialing.
  const before = dials;
  await time.advanceSettled(60_000);
  assert.equal(dials, before);
  assert.equal(time.waitingCount, 0);
});

test("Client.unary() fails over to a reachable endpoint", async () => {
  const time = new FakeTime();
  const client = new Client({
    endpoints: ["dead:1", "live:1"],
    connect: ({ text }) =>
      text === "live:1"
        ? Promise.resolve(new ScriptedChannel(() => rangeResponse))
        : Promise.reject(new Error("refused")),
    clock: time,
    timers: time,
    random: new SeededRandom(3),
  });
  assert.equal((await client.unary(kv.range, {}, { timeoutMs: 100 })).count, 1);
});

test("Client.unary() reconnects after the connection is lost", async () => {
  const { client, channels } = scripted(() => rangeResponse);
  await client.unary(kv.range, {});
  channels[0]!.close();
  await settled();
  await client.unary(kv.range, {});
  assert.equal(channels.length, 2);
});

test("Client.unary() is cancelled by its signal", async () => {
  const time = new FakeTime();
  const client = new Client({
    endpoints: ["a:1"],
    connect: () => new Promise(() => {}),
    clock: time,
    timers: time,
  });
  const stop = new AbortController();
  const error = rejection(client.unary(kv.range, {}, { signal: stop.signal }));
  await settled();
  stop.abort();
  assert.equal((await error).code, "ContextCanceled");
});

test("sharing a signal across many calls does not trigger the Node.js listener leak warning", async () => {
  const { client } = scripted(() => rangeResponse);
  const { signal } = new AbortController();
  await client.unary(kv.range, {}, { signal });
  const stop = new AbortController();
  const paused = pause(60_000, stop.signal);
  for (const one of [signal, client.closing, stop.signal]) {
    assert.equal(getMaxListeners(one), Infinity);
  }
  stop.abort();
  await paused;
});

test("Client.unary() rejects oversized requests without sending them", async () => {
  const { client, calls } = scripted(() => putResponse, { maxRequestBytes: 100 });
  const error = await rejection(client.unary(kv.put, { value: new Uint8Array(200) }));
  assert.equal(
    error.message,
    "rpc error: code = ResourceExhausted desc = trying to send message larger than max (203 vs. 100)",
  );
  assert.equal(calls.length, 0);
});

test("Client.unary() reports responses that cannot be decoded", async () => {
  const { client } = scripted(() => Uint8Array.of(0xff));
  const error = await rejection(client.unary(kv.range, {}));
  assert.equal(error.status, 13);
});

test("Client.unary() logs in first and sends the token", async () => {
  const { client, calls } = scripted(
    ({ path }) =>
      path.endsWith("Authenticate") ? pb.encodeAuthenticateResponse({ token: "t1" }) : putResponse,
    { credentials: { kind: "password", name: "root", password: "pw" } },
  );
  await client.unary(kv.put, {});
  assert.deepEqual(
    calls.map((call) => call.path.slice(14)),
    ["Auth/Authenticate", "KV/Put"],
  );
  assert.deepEqual(pb.decodeAuthenticateRequest(calls[0]!.request), {
    name: "root",
    password: "pw",
  });
  assert.deepEqual(calls[1]!.metadata[1], ["token", "t1"]);
});

test("Client.unary() logs in again if the token is rejected, a limited number of times", async () => {
  let tokens = 0;
  let rejections = 1;
  const { client, calls } = scripted(
    ({ path }) => {
      if (path.endsWith("Authenticate")) {
        return pb.encodeAuthenticateResponse({ token: `t${++tokens}` });
      }
      return rejections-- > 0 ? known("InvalidAuthToken") : putResponse;
    },
    { credentials: { kind: "password", name: "root", password: "pw" } },
  );
  await client.unary(kv.put, {});
  assert.deepEqual(calls.at(-1)!.metadata[1], ["token", "t2"]);
  rejections = 100;
  const error = await rejection(client.unary(kv.put, {}));
  assert.equal(error.code, "InvalidAuthToken");
  assert.ok(tokens <= 5, `${tokens} logins`);
});

test("Client.logIn() succeeds if the server has authentication disabled", async () => {
  const { client, calls } = scripted(
    ({ path }) => (path.endsWith("Authenticate") ? known("AuthNotEnabled") : putResponse),
    { credentials: { kind: "password", name: "root", password: "pw" } },
  );
  await client.logIn();
  await client.unary(kv.put, {});
  assert.equal(calls.length, 2);
  assert.equal(calls[1]!.metadata.length, 1);
});

// etcd 3.4 reports Unavailable, and later releases report FailedPrecondition.
for (const status of [GrpcStatus.Unavailable, GrpcStatus.FailedPrecondition]) {
  const rejected = failure(status, errorTable.NotSupportedForLearner.text);
  const endpoints = ["a:1", "b:1"];

  test(`Client.unary() tries each endpoint once if all are learners (status ${status})`, async () => {
    const { client, calls } = scripted(() => rejected, { endpoints });
    const error = await rejection(client.unary(kv.range, {}));
    assert.equal(error.code, "NotSupportedForLearner");
    assert.equal(calls.length, 2);
  });

  test(`Client.unary() avoids a learner after its first rejection (status ${status})`, async () => {
    const { client, calls } = scripted(
      (_, endpoint) => (endpoint === "a:1" ? rejected : new Uint8Array(0)),
      { endpoints },
    );
    for (let i = 0; i < 6; i++) await client.unary(kv.put, {});
    assert.equal(calls.length, 7);
  });
}

test("Client.logIn() rejects if the password is wrong", async () => {
  const { client } = scripted(() => known("AuthFailed"), {
    credentials: { kind: "password", name: "root", password: "bad" },
  });
  assert.equal((await rejection(client.logIn())).code, "AuthFailed");
});

test("new Client() rejects an empty endpoint list", () => {
  assert.throws(() => new Client({ endpoints: [], connect: () => Promise.reject(new Error()) }), {
    code: "NoEndpoints",
    message: "etcdclient: no available endpoints",
  });
});

test("Client.close() fails waiting calls and rejects new ones", async () => {
  const time = new FakeTime();
  const client = new Client({
    endpoints: ["a:1"],
    connect: () => new Promise(() => {}),
    clock: time,
    timers: time,
  });
  const error = rejection(client.unary(kv.range, {}));
  await settled();
  client.close();
  assert.equal((await error).code, "ClientClosed");
  assert.equal((await rejection(client.unary(kv.range, {}))).code, "ClientClosed");
});

test("a call is retried if users or roles change in flight, also with certificate authentication", async () => {
  for (const credentials of [null, { kind: "password", name: "u", password: "p" }] as const) {
    let changes = 7;
    const { client } = scripted(
      ({ path }) => {
        if (path === auth.authenticate.path) return pb.encodeAuthenticateResponse({ token: "t" });
        return changes-- > 0 ? known("AuthOldRevision") : putResponse;
      },
      { credentials },
    );
    assert.equal((await client.unary(kv.put, {})).header?.revision, 7);
    assert.equal(changes, -1);
  }
});

/** Creates a client with a password that connects only when the test calls `connected()`. */
function connectingLater() {
  let connected!: () => void;
  const isConnected = new Promise<void>((resolve) => {
    connected = resolve;
  });
  const paths: string[] = [];
  const scene = scripted(() => rangeResponse, {
    credentials: { kind: "password", name: "root", password: "pw" },
    connect: async () => {
      await isConnected;
      return new ScriptedChannel(({ path }) => {
        paths.push(path.slice(14));
        return path === auth.authenticate.path
          ? pb.encodeAuthenticateResponse({ token: "t" })
          : rangeResponse;
      });
    },
  });
  return { ...scene, connected, paths };
}

test("a shared login continues for other calls after the initiating call times out", async () => {
  const { client, time, connected, paths } = connectingLater();
  const stop = new AbortController();
  const hasty = rejection(client.unary(kv.range, {}, { timeoutMs: 5 }));
  const stopped = rejection(client.unary(kv.range, {}, { signal: stop.signal }));
  const pending = client.unary(kv.range, {});
  const stream = client.stream(kv.rangeStream, { connectTimeoutMs: 1000 });
  await time.advanceSettled(5);
  assert.equal((await hasty).code, "ContextDeadlineExceeded");
  stop.abort();
  assert.equal((await stopped).code, "ContextCanceled");
  connected();
  assert.equal((await pending).count, 1);
  (await stream).cancel();
  assert.deepEqual(paths, ["Auth/Authenticate", "KV/Range"]);
  assert.equal(time.waitingCount, 0);
});

test("a shared login is cancelled with its last waiting call, and the next call starts a new one", async () => {
  const { client, time, failed, connected, paths } = connectingLater();
  const stop = new AbortController();
  const first = rejection(client.unary(kv.range, {}, { timeoutMs: 5 }));
  const second = rejection(client.unary(kv.range, {}, { timeoutMs: 5 }));
  await time.advanceSettled(5);
  for (const { code, outcome } of [await first, await second]) {
    assert.deepEqual([code, outcome], ["ContextDeadlineExceeded", "did not happen"]);
  }
  assert.deepEqual(
    failed.map(({ path, error }) => [path, error.code]),
    [[auth.authenticate.path, "ContextDeadlineExceeded"]],
  );
  const third = rejection(client.unary(kv.range, {}, { signal: stop.signal }));
  stop.abort();
  const fourth = client.unary(kv.range, {});
  assert.equal((await third).code, "ContextCanceled");
  connected();
  assert.equal((await fourth).count, 1);
  assert.deepEqual(paths, ["Auth/Authenticate", "KV/Range"]);
});

test("a login fails over to the next member if one does not respond", async () => {
  const { client, time, calls } = scripted(
    ({ path }, endpoint) => {
      if (path !== auth.authenticate.path) return rangeResponse;
      return endpoint === "a:1"
        ? known("ContextDeadlineExceeded")
        : pb.encodeAuthenticateResponse({ token: "t" });
    },
    {
      endpoints: ["a:1", "b:1"],
      credentials: { kind: "password", name: "root", password: "pw" },
      random: { below: () => 0 },
    },
  );
  const response = client.unary(kv.range, {});
  await time.advanceSettled(1000);
  assert.equal((await response).count, 1);
  assert.deepEqual(
    calls.slice(0, 2).map(({ endpoint, timeoutMs }) => [endpoint, timeoutMs]),
    [
      ["a:1", 30_000],
      ["b:1", 30_000],
    ],
  );
});

test("a connection that no longer accepts calls is replaced but keeps its streams", async () => {
  const { client, calls, channels } = scripted(() => rangeResponse);
  const stream = await client.stream(kv.rangeStream);
  const responses = stream[Symbol.asyncIterator]();
  channels[0]!.isOpen = false;
  assert.equal((await client.unary(kv.range, {}, { timeoutMs: 1000 })).count, 1);
  assert.equal(channels.length, 2);
  channels[0]!.streams[0]!.deliver(pb.encodeRangeStreamResponse({}));
  assert.equal((await responses.next()).done, false);
  // Closing the old connection must not affect the new one.
  channels[0]!.close();
  await settled();
  await client.unary(kv.range, {});
  assert.deepEqual([calls.length, channels.length], [2, 2]);
});

test("Client.close() closes draining connections and connections to removed endpoints", async () => {
  const { client, time, channels } = scripted(() => rangeResponse);
  const open = () => client.stream(kv.rangeStream);
  await open();
  channels[0]!.isOpen = false;
  await open();
  client.setEndpoints(["b:1"]);
  await open();
  client.close();
  assert.deepEqual(
    channels.map(({ streams }) => streams.map(({ isEnded }) => isEnded)),
    [[true], [true], [true]],
  );
  assert.equal(time.waitingCount, 0);
});

test("all connections to a removed endpoint are closed after a grace period", async () => {
  const { client, time, channels } = scripted(() => rangeResponse);
  const open = () => client.stream(kv.rangeStream);
  await open();
  channels[0]!.isOpen = false;
  await open();
  client.setEndpoints(["b:1"]);
  const ended = () => channels.map(({ streams }) => streams[0]!.isEnded);
  await time.advanceSettled(4999);
  assert.deepEqual(ended(), [false, false]);
  await time.advanceSettled(1);
  assert.deepEqual(ended(), [true, true]);
});

test("a connection that never accepts a call is treated as a failed attempt", async () => {
  let dials = 0;
  const { client, time } = scripted(() => rangeResponse, {
    connect: () => {
      const channel = new ScriptedChannel(() => rangeResponse);
      channel.isOpen = ++dials > 3;
      return Promise.resolve(channel);
    },
  });
  const response = client.unary(kv.range, {});
  await settled();
  assert.equal(dials, 1, "the next attempt waits for the backoff");
  await time.advanceSettled(1000);
  assert.equal((await response).count, 1);
  assert.equal(dials, 4);
});

test("Client.stream() is cancelled by its signal", async () => {
  const { client, channels } = scripted(() => rangeResponse);
  const stop = new AbortController();
  const stream = await client.stream(kv.rangeStream, { signal: stop.signal });
  const end = rejection(stream[Symbol.asyncIterator]().next());
  await settled();
  stop.abort();
  assert.equal((await end).code, "ContextCanceled");
  const late = await client.stream(kv.rangeStream, { signal: stop.signal });
  assert.equal((await rejection(late[Symbol.asyncIterator]().next())).code, "ContextCanceled");
  assert.deepEqual(
    channels[0]!.streams.map(({ isCanceled }) => isCanceled),
    [true, true],
  );
});

test("Client.close() fails in-flight calls with ClientClosed", async () => {
  const { client } = scripted(() => rangeResponse, {
    connect: () => {
      const channel = new ScriptedChannel(() => rangeResponse);
      channel.unary = () =>
        channel.closed.then(() => Promise.reject(failure(14, "transport is closing")));
      return Promise.resolve(channel);
    },
  });
  const read = rejection(client.unary(kv.range, {}));
  const write = rejection(client.unary(kv.put, {}));
  await settled();
  client.close();
  for (const { code, outcome } of [await read, await write, await rejection(client.connect())]) {
    assert.equal(code, "ClientClosed");
    assert.ok(outcome);
  }
  assert.equal((await write).outcome, "may have happened");
});
