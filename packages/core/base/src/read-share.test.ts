/**
 * The loads that the read share must serve, on fake time. The limits are close to the present
 * results, so that tuning the share for one load shows what it costs the others.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { runReadLoad } from "./testing/read-load.ts";

const LOADS = [
  {
    name: "a small steady pool",
    load: { connections: 8, callers: 32 },
    atLeast: { servedPerSecond: 7500, leastServed: 2800 },
    atMost: { longestIterationMs: 20, smallRequestMs: 20 },
  },
  {
    name: "a large steady pool",
    load: { connections: 300, callers: 8 },
    atLeast: { servedPerSecond: 9000, leastServed: 15 },
    atMost: { longestIterationMs: 45, smallRequestMs: 70 },
  },
  {
    name: "an overload whose callers leave",
    load: { connections: 50, callers: 100, timeoutMs: 200 },
    atLeast: { servedPerSecond: 4000, leastServed: 180 },
    atMost: { longestIterationMs: 30, smallRequestMs: 40 },
  },
  {
    name: "a pool during a handshake storm",
    load: { connections: 300, callers: 2, handshakesMs: 100 },
    atLeast: { servedPerSecond: 1250, leastServed: 10 },
    atMost: { longestIterationMs: 150, smallRequestMs: 520 },
  },
];

for (const { name, load, atLeast, atMost } of LOADS) {
  test(`the read share serves ${name}, and a small request alongside it`, () => {
    const result: Record<string, number> = runReadLoad(load);
    for (const [key, limit] of Object.entries(atLeast))
      assert.ok(result[key]! >= limit, `${key} is below ${limit}: ${JSON.stringify(result)}`);
    for (const [key, limit] of Object.entries(atMost))
      assert.ok(result[key]! <= limit, `${key} is above ${limit}: ${JSON.stringify(result)}`);
  });
}
