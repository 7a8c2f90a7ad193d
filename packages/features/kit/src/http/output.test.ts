import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime, settled } from "@kvorum/base/testing";
import { HttpBuffers, type HttpExchange } from "@kvorum/server/extension";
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

test("a write that has waited for a page slot does not run if its client has left", async () => {
  const time = new FakeTime();
  const shared = new SharedOutputBudget({ clock: time, timers: time }, 1000);
  const transact = (mayHaveLeft: boolean, writes: boolean) => {
    const exchange = { mayHaveLeft, onGone() {}, setHeader() {} };
    const { budget } = new ResponseOutput(exchange as unknown as HttpExchange, shared);
    const shape = { reads: [], writes, bodyBytes: 0 };
    return budget.withTransactionSlot(null as never, shape, async () => "ran").catch(String);
  };
  const immediate = Array.from({ length: MAX_CONCURRENT_PAGES }, () => transact(true, true));
  const [left, ...others] = await Promise.all([
    transact(true, true),
    transact(false, true),
    transact(true, false),
    ...immediate,
  ]);
  assert.match(left, /closed the connection/);
  assert.deepEqual([...new Set(others)], ["ran"]);
});

test("a write does not run if it has waited for longer than the request timeout", async () => {
  const time = new FakeTime();
  const buffers = new HttpBuffers({ timers: time, maxWriteWaitMs: 7000 });
  const shared = new SharedOutputBudget({ clock: time, timers: time }, 1000, buffers);
  const transact = () => {
    const exchange = { mayHaveLeft: false, onGone() {}, setHeader() {} };
    const { budget } = new ResponseOutput(exchange as unknown as HttpExchange, shared);
    const shape = { reads: [], writes: true, bodyBytes: 0 };
    return budget.withTransactionSlot(null as never, shape, async () => "ran").catch(String);
  };
  const running = Array.from({ length: MAX_CONCURRENT_PAGES }, transact);
  const old = transact();
  time.advance(7001);
  assert.deepEqual([...new Set(await Promise.all([...running, transact()]))], ["ran"]);
  assert.match(await old, /request timeout/);
});

test("large responses are encoded one at a time", async () => {
  const time = new FakeTime();
  const shared = new SharedOutputBudget({ clock: time, timers: time }, 1000);
  const steps: string[] = [];
  const encode = (name: string) => {
    const { budget } = new ResponseOutput({ onGone() {} } as unknown as HttpExchange, shared);
    return budget.withEncodingSlot(async () => {
      steps.push(name);
      await Promise.resolve();
      steps.push(name);
    });
  };
  await Promise.all(["a", "b"].map(encode));
  assert.deepEqual(steps, ["a", "a", "b", "b"]);
});

test("tryHold fills the limit without exceeding it, and reuses released memory", () => {
  const time = new FakeTime();
  const MIB = 1 << 20;
  const shared = new SharedOutputBudget({ clock: time, timers: time }, 8 * MIB);
  const exchange = { bufferedBytes: 0, onGone() {} } as unknown as HttpExchange;
  const open = () => new ResponseOutput(exchange, shared);
  const huge = open();
  assert.ok(huge.budget.tryHold(100 * MIB));
  assert.ok(open().budget.tryHold(4 * MIB));
  assert.ok(!open().budget.tryHold(MIB));
  huge.release();
  assert.ok(open().budget.tryHold(4 * MIB));
});

test("a page waits for memory before it is built, and holds no slot while it waits", async () => {
  const timers = new FakeTime();
  const buffers = new HttpBuffers({ timers, limitBytes: 32 << 20 });
  const shared = new SharedOutputBudget({ clock: timers, timers }, 256 << 20, buffers);
  const open = (bufferedBytes = 0) => {
    const exchange = {
      remoteAddress: "here",
      bufferedBytes,
      takenBytes: 0,
      onGone() {},
      respond() {},
    };
    return { exchange, output: new ResponseOutput(exchange as unknown as HttpExchange, shared) };
  };
  const slow = open(1);
  slow.output.respond(200, new Uint8Array(4 << 20));
  const built: string[] = [];
  const large = open().output.budget.withPageSlot(async () => built.push("large"), 4 << 20);
  await open().output.budget.withPageSlot(async () => built.push("small"), 100);
  timers.advance(1000);
  await settled();
  assert.deepEqual(built, ["small"]);
  slow.exchange.bufferedBytes = 0;
  timers.advance(1000);
  await large;
  assert.ok(open().output.budget.admits(1 << 20));
});
