import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { HttpExchange } from "@kvorum/server-core/extension";
import { MAX_CONCURRENT_PAGES } from "../limits.ts";
import { ResponseOutput, SharedOutputBudget } from "./output.ts";

test("the pages of half-closed clients are built after the others", async () => {
  const time = new FakeTime();
  const shared = new SharedOutputBudget({ clock: time, timers: time }, 1000);
  const order: string[] = [];
  const build = (name: string) => {
    const exchange = { mayHaveLeft: name === "half-closed", onGone() {} };
    const { budget } = new ResponseOutput(exchange as unknown as HttpExchange, shared);
    return budget.withPageSlot(async () => order.push(name));
  };
  const running = new Array<string>(MAX_CONCURRENT_PAGES).fill("running");
  await Promise.all([...running, "half-closed", "first", "second"].map(build));
  assert.deepEqual(order, [...running, "first", "second", "half-closed"]);
});
