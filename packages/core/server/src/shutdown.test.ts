import assert from "node:assert/strict";
import { test } from "node:test";
import { StopStack, type Timers } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { type ServerParts, shutDown } from "./shutdown.ts";

const nothing = async (): Promise<void> => {};

function serverParts(
  steps: string[],
  timers: Timers,
  close: ServerParts["edges"]["client"]["close"],
): ServerParts {
  const stops = { streams: new StopStack(), components: new StopStack() };
  stops.streams.defer(() => steps.push("watches end"));
  const parts = {
    config: { name: "a", dataDir: "a", initialAdvertisePeerUrls: [], advertiseClientUrls: [] },
    logger: { info() {} },
    timers,
    extensions: { beginShutdown() {}, async stop() {} },
    stops,
    listeners: { all: [], peer: [] },
    http2: { shutdown: nothing },
    edges: {
      client: { endConnections() {}, close },
      metrics: { close: nothing },
      peer: { close: nothing },
    },
    member: {
      id: 1n,
      store: { members: { list: [{}, {}, {}] } },
      settings: { electionTimeoutMs: 1000 },
      replica: {
        leadership: { isLeader: true },
        transferTarget: 2n,
        leaseCheckpoints: { writeLast: nothing },
        transferLeadership: (_target: bigint, done: () => void) => {
          steps.push("another member leads");
          queueMicrotask(done);
          return () => {};
        },
      },
    },
  };
  return parts as unknown as ServerParts;
}

test("v2 watches are closed after their connections stop accepting requests", async () => {
  const steps: string[] = [];
  const close = async (): Promise<void> => {
    steps.push("connections close");
  };
  await shutDown(serverParts(steps, new FakeTime(), close));
  // A watching client retries immediately, on the same connection if it is still open.
  assert.deepEqual(steps, ["another member leads", "connections close", "watches end"]);
});

test("the shutdown grace period excludes time during which the process was suspended", async () => {
  const waiting = new Set<() => void>();
  const timers: Timers = {
    after(_delayMs, callback) {
      waiting.add(callback);
      return { cancel: () => void waiting.delete(callback) };
    },
    soon: () => assert.fail("nothing is due"),
  };
  await shutDown(
    serverParts([], timers, async (_graceMs, after) => {
      after(1000, () => assert.fail("what clients sent meanwhile is not read yet"));
      for (const callback of [...waiting]) callback();
    }),
  );
});
