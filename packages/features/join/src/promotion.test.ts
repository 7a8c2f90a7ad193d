import assert from "node:assert/strict";
import { test } from "node:test";
import type { ExtensionHost } from "@kvorum/server/extension";
import type { ClusterApi } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";
import { TransientError } from "./join-error.ts";
import { promote } from "./promotion.ts";

/** Returns the time of each promotion request. `lagMs` is the duration of a read index. */
async function requestTimes(lagMs: (nowMs: number) => number, failures = 0): Promise<number[]> {
  let nowMs = 0;
  const times: number[] = [];
  const ignore = (): void => {};
  const host = {
    flags: { "join-promote-after": 10_000 },
    log: { info: ignore, warn: ignore },
    clock: { monotonicMs: () => nowMs },
    stopping: new AbortController().signal,
    timers: {
      after(delayMs: number, callback: () => void) {
        nowMs += delayMs;
        queueMicrotask(callback);
        return { cancel: ignore };
      },
    },
    replica: {
      status: () => ({ isLearner: true }),
      async readIndex() {
        nowMs += lagMs(nowMs);
        return null;
      },
    },
  };
  const call = async (): Promise<void> => {
    if (times.push(nowMs) <= failures) throw new TransientError("no leader");
  };
  await promote(host as unknown as ExtensionHost<Flags>, { call } as unknown as ClusterApi);
  return times;
}

test("a learner requests its promotion after it has kept up for 10 s", async () => {
  assert.deepEqual(await requestTimes(() => 0), [10_000]);
});

test("a lag of more than a second restarts the 10 s", async () => {
  assert.deepEqual(await requestTimes((nowMs) => (nowMs === 9000 ? 1200 : 0)), [20_400]);
});

test("a failed request is retried", async () => {
  assert.deepEqual(await requestTimes(() => 0, 2), [10_000, 10_500, 11_000]);
});
