import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import { CallFailure, type Channel } from "./channel.ts";
import { Client } from "./client.ts";
import { kv } from "./methods.ts";
import { ScriptedChannel } from "./testing/scripted-channel.ts";
import { WatchConnection } from "./watch.ts";

/** Members that respond to every call until they are frozen. */
function cluster(endpoints: readonly string[]) {
  const time = new FakeTime();
  const frozen = new Set<string>();
  const channels = new Map<string, ScriptedChannel>();
  const calls: string[] = [];
  const changes: string[] = [];
  const client = new Client({
    endpoints,
    clock: time,
    timers: time,
    // Start at the first endpoint.
    random: { below: () => 0 },
    callTimeoutMs: 5_000,
    probesLiveness: true,
    onConnectionChange: ({ endpoint, state }) => changes.push(`${endpoint} ${state}`),
    connect: ({ text }) => {
      const channel = new ScriptedChannel(() => new Uint8Array());
      const unary: Channel["unary"] = async (path, _request, { timeoutMs }) => {
        calls.push(`${text} ${path.slice(path.lastIndexOf("/") + 1)}`);
        if (frozen.has(text)) {
          await new Promise<void>((resolve) => time.after(timeoutMs!, resolve));
          const status = GrpcStatus.DeadlineExceeded;
          throw new CallFailure({ status, message: "timeout", isSent: true });
        }
        channel.receivedCount++;
        return new Uint8Array();
      };
      channels.set(text, Object.assign(channel, { unary }));
      return Promise.resolve(channel);
    },
  });
  return { client, time, frozen, channels, calls, changes };
}

async function startWatch(client: Client): Promise<void> {
  const request = { key: Uint8Array.of(1), startRevision: 7 };
  new WatchConnection(client, { requireLeader: true }).watch(request);
  await settled();
}

test("a watch fails over from a frozen member within 6 seconds without closing its connection", async () => {
  const { client, time, frozen, channels, changes } = cluster(["a:1", "b:1"]);
  await startWatch(client);
  await time.advanceSettled(30_000);
  assert.deepEqual([channels.get("a:1")!.streams.length, channels.get("b:1")!.streams], [1, []]);
  frozen.add("a:1");
  await time.advanceSettled(6_000);
  const [resumed] = channels.get("b:1")!.streams;
  assert.equal(pb.decodeWatchRequest(resumed!.sent[0]!).createRequest?.startRevision, 7);
  assert.equal(channels.get("a:1")!.isOpen, true);
  frozen.clear();
  await time.advanceSettled(4_000);
  assert.deepEqual(changes.slice(2), ["a:1 unresponsive", "a:1 connected"]);
  client.close();
  await settled();
  assert.equal(time.waitingCount, 0);
});

test("after one timeout, writes avoid a frozen member for as long as it is frozen", async () => {
  const { client, time, frozen, calls } = cluster(["a:1", "b:1"]);
  frozen.add("a:1");
  const failed = assert.rejects(client.unary(kv.put, {}), (error: Error) => {
    assert.equal(String(error), "ClientError: context deadline exceeded (no response from a:1)");
    return true;
  });
  await time.advanceSettled(5_000);
  await failed;
  for (let second = 0; second < 60; second++) {
    await client.unary(kv.put, {});
    await time.advanceSettled(1_000);
  }
  assert.equal(calls.filter((call) => call === "a:1 Put").length, 1);
  client.close();
});

test("a client with one endpoint, or without a watch, sends no probes", async () => {
  const single = cluster(["a:1"]);
  await startWatch(single.client);
  const idle = cluster(["a:1", "b:1"]);
  await idle.client.connect();
  for (const { time, calls, client } of [single, idle]) {
    await time.advanceSettled(60_000);
    assert.deepEqual(calls, []);
    client.close();
  }
});
