import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CallFailure, type Channel } from "@kvorum/transport";
import { Election } from "./recipes/election.ts";
import { Schedule } from "./recipes/schedule.ts";
import { Topic } from "./recipes/topic.ts";
import type { Store } from "./store.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

type Use = (store: Store, signal: AbortSignal) => Promise<unknown>;

const RECIPES = {
  "Election.run()": (store, signal) => new Election(store, "e").run("a", () => {}, { signal }),
  "Schedule.run()": (store, signal) =>
    new Schedule(store, "s", { everyMs: 1000 }).run(() => {}, { signal }),
  "Topic.subscribe()": (store, signal) => new Topic(store, "t").subscribe({ signal }).next(),
} satisfies Record<string, Use>;

/** Runs `use` for a minute. Every attempt to connect fails, except the first if `first` is given. */
async function run(t: TestContext, use: Use, first?: Promise<Channel>) {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const etcd = new SmallEtcd();
  let attempts = 0;
  const { store, client } = etcd.connect(null, {
    endpoints: ["a:1", "b:1"],
    callTimeoutMs: 5000,
    connect: () =>
      (attempts++ === 0 && first) || Promise.reject(new Error(`wrong CA ${attempts} (${t.name})`)),
  });
  const stop = new AbortController();
  let isRetrying = true;
  void Promise.allSettled([use(store, stop.signal)]).then(() => {
    isRetrying = false;
  });
  await etcd.time.advanceSettled(60_000);
  stop.abort();
  client.close();
  return { isRetrying, warnings: mock.calls.map((call) => String(call.arguments[0])) };
}

for (const [name, use] of Object.entries(RECIPES)) {
  test(`${name} warns once if it has never connected, and keeps retrying`, async (t) => {
    const { isRetrying, warnings } = await run(t, use);
    assert.deepEqual([isRetrying, warnings.length], [true, 1]);
    assert.match(warnings[0]!, /never connected.*a:1: wrong CA.*b:1: wrong CA/);
  });
}

test("a call that reports its error causes no warning", async (t) => {
  assert.deepEqual(await run(t, (store) => store.get("k")), { isRetrying: false, warnings: [] });
});

test("there is no warning while an endpoint may still connect", async (t) => {
  assert.deepEqual(await run(t, RECIPES["Election.run()"], new Promise(() => {})), {
    isRetrying: true,
    warnings: [],
  });
});

test("an outage after the first connection causes no warning", async (t) => {
  const lost: Channel = {
    localAddress: "",
    receivedCount: 0,
    isOpen: true,
    closed: Promise.resolve(),
    close() {},
    unary: () => Promise.reject(new CallFailure({ status: 14, message: "closed", isSent: true })),
    stream: () => assert.fail("no lease was granted"),
  };
  assert.deepEqual(await run(t, RECIPES["Election.run()"], Promise.resolve(lost)), {
    isRetrying: true,
    warnings: [],
  });
});
