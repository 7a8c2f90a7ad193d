/** Tests reads against members that are slow, reject requests, or do not respond. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { errorTable, etcdserverpb as pb } from "@kvorum/proto";
import { CallFailure } from "./channel.ts";
import { Client } from "./client.ts";
import { kv } from "./methods.ts";
import { ScriptedChannel } from "./testing/scripted-channel.ts";

const { status, text: message } = errorTable.NoLeader;
const noLeader = new CallFailure({ status, message, isSent: true });
const late = new CallFailure({ status: 4, message: "context deadline exceeded", isSent: true });

interface Behaviour {
  /** Response delay, or null to never respond. */
  responseMs: number | null;
  rejection?: CallFailure | null;
  /** Interval at which bytes arrive while the call is open. */
  bytesEveryMs?: number;
}

/** Sets up a client that is connected to two members and sends its next call to the first. */
async function members(first: Behaviour, second: Behaviour) {
  const time = new FakeTime();
  const behaviours = new Map<string, Behaviour>([
    ["a:1", { responseMs: 0 }],
    ["b:1", { responseMs: 0 }],
  ]);
  const requested: string[] = [];
  const client = new Client({
    endpoints: ["a:1", "b:1"],
    connect: ({ text }) => {
      const channel = new ScriptedChannel(() => noLeader);
      channel.unary = (_path, _request, { timeoutMs }) => {
        requested.push(text);
        const { responseMs, rejection = null, bytesEveryMs } = behaviours.get(text)!;
        return new Promise((resolve, reject) => {
          const respond = (): void => {
            channel.receivedCount++;
            if (rejection === null) resolve(pb.encodeRangeResponse({ count: 1 }));
            else reject(rejection);
          };
          if (responseMs === 0) respond();
          else if (responseMs !== null) time.after(responseMs, respond);
          if (timeoutMs !== null) time.after(timeoutMs, () => reject(late));
          for (let at = bytesEveryMs ?? Infinity; at < (responseMs ?? 0); at += bytesEveryMs!) {
            time.after(at, () => channel.receivedCount++);
          }
        });
      };
      return Promise.resolve(channel);
    },
    clock: time,
    timers: time,
    random: new SeededRandom(1),
  });
  const read = async (timeoutMs: number | null = 5_000): Promise<number> =>
    (await client.unary(kv.range, {}, { timeoutMs })).count;
  while (requested.at(-1) !== "b:1") await read();
  requested.length = 0;
  behaviours.set("a:1", first).set("b:1", second);
  return { time, requested, read, behaviours };
}

test("a slow response is used even if another member rejects the read first", async () => {
  const { time, requested, read, behaviours } = await members(
    { responseMs: 2_500 },
    { responseMs: 0, rejection: noLeader },
  );
  const response = read();
  await time.advanceSettled(2_500);
  assert.equal(await response, 1);
  assert.deepEqual([requested[0], requested[1]], ["a:1", "b:1"]);
  // The slow member is still in the round-robin rotation.
  behaviours.set("a:1", { responseMs: 0 }).set("b:1", { responseMs: 0 });
  requested.length = 0;
  for (let i = 0; i < 4; i++) await read();
  assert.equal(requested.filter((one) => one === "a:1").length, 2);
});

test("a read succeeds once the second member regains a leader while the first is dead", async () => {
  const { time, read, behaviours } = await members(
    { responseMs: null },
    { responseMs: 0, rejection: noLeader },
  );
  const response = read();
  await time.advanceSettled(2_000);
  behaviours.set("b:1", { responseMs: 0 });
  await time.advanceSettled(500);
  assert.equal(await response, 1);
});

test("a read fails when both members have failed", async () => {
  const { time, read } = await members(
    { responseMs: null },
    { responseMs: 0, rejection: noLeader },
  );
  const failed = assert.rejects(read(), { code: "ContextDeadlineExceeded" });
  await time.advanceSettled(5_000);
  await failed;
});

test("a read is not hedged while a large response is still arriving", async () => {
  const { time, requested, read } = await members(
    { responseMs: 4_000, bytesEveryMs: 100 },
    { responseMs: 0 },
  );
  const response = read();
  await time.advanceSettled(4_000);
  assert.equal(await response, 1);
  assert.deepEqual(requested, ["a:1"]);
});

test("a very short caller deadline does not mark a member as unresponsive", async () => {
  const { time, requested, read, behaviours } = await members(
    { responseMs: 20 },
    { responseMs: 20 },
  );
  const failed = assert.rejects(read(5), { code: "ContextDeadlineExceeded" });
  await time.advanceSettled(5);
  await failed;
  behaviours.set("a:1", { responseMs: 0 }).set("b:1", { responseMs: 0 });
  requested.length = 0;
  for (let i = 0; i < 4; i++) await read();
  assert.equal(requested.filter((one) => one === "a:1").length, 2);
});
