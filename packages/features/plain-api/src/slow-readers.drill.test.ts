import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import type { Timers } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import { OUTPUT_STALL_MS, type PlainApiFlags } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { startWithApi } from "@kvorum/testkit/features";
import { plainApi } from "./extension.ts";
import { PROGRESS_INTERVAL_MS } from "./limits.ts";
import { start } from "./start.ts";

const VALUE = "x".repeat(1 << 20);
/** Together, these keys hold far more data than the kernel can buffer for one connection. */
const KEYS = 24;

/** Starts a member with a small budget. Its long timers run only when the test calls `elapse`. */
async function startMember(t: TestContext, maxUnsentBytes: number) {
  const pending = new Set<{ delayMs: number; callback: () => void }>();
  let skippedMs = 0;
  const startApi = (host: ExtensionHost<PlainApiFlags>): void => {
    const after: Timers["after"] = (delayMs, callback) => {
      if (delayMs < PROGRESS_INTERVAL_MS) return host.timers.after(delayMs, callback);
      const timer = { delayMs, callback };
      pending.add(timer);
      return { cancel: () => void pending.delete(timer) };
    };
    const monotonicMs = () => host.clock.monotonicMs() + skippedMs;
    const overrides = {
      timers: { value: { ...host.timers, after } },
      clock: { value: { monotonicMs } },
    };
    start(Object.create(host, overrides), maxUnsentBytes);
  };
  const member = await startWithApi(t, {
    extensions: [{ ...plainApi, load: () => Promise.resolve({ start: startApi }) }],
  });
  const timersOf = (delayMs: number) => [...pending].filter((timer) => timer.delayMs === delayMs);
  const elapse = (delayMs: number): void => {
    skippedMs += delayMs;
    for (const timer of timersOf(delayMs)) if (pending.delete(timer)) timer.callback();
  };
  const watchers = async () => (await member.api.send("GET /stats")).json.watchers;
  const fill = async () => {
    for (let i = 0; i < KEYS; i++) await member.api.put(`k${i}`, VALUE);
  };
  return { ...member, timersOf, elapse, watchers, fill };
}

/** Sends a request and reads nothing. */
async function stalledReader(t: TestContext, url: string, path: string): Promise<void> {
  const socket = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => {});
  t.after(() => socket.destroy());
  await once(socket.pause(), "connect");
  socket.write(`GET /api/v1${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`);
}

test("a reader that pauses receives every change afterwards, and delays no writer", async (t) => {
  const { api, fill } = await startMember(t, 64 << 20);
  const response = await api.open("GET /watch?prefix=k");
  t.after(() => response.destroy());
  await fill();
  let text = "";
  for await (const chunk of response) {
    text += String(chunk).replaceAll("x", "");
    if (text.includes(`id: ${KEYS + 1}\n`)) break;
  }
  const ids = [...text.matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id));
  assert.deepEqual(
    ids,
    Array.from({ length: KEYS + 1 }, (_, i) => i + 1),
  );
});

test("a reader that stalls is disconnected, while an idle one receives progress", async (t) => {
  const { api, url, elapse, fill, timersOf, watchers } = await startMember(t, 64 << 20);
  const idle = await api.watch(t, "key=other");
  await idle();
  await fill();
  await stalledReader(t, url, "/watch?prefix=k&after=0");
  await until(() => timersOf(OUTPUT_STALL_MS).length > 0);
  assert.equal(await watchers(), 2);
  await until(async () => {
    elapse(OUTPUT_STALL_MS);
    return (await watchers()) === 1;
  });
  elapse(PROGRESS_INTERVAL_MS);
  const revision = KEYS + 1;
  assert.deepEqual(await idle(), { event: "progress", id: `${revision}`, data: { revision } });
});

test("stalled streams above the unsent budget are disconnected, and others are served", async (t) => {
  const { api, url, fill, watchers } = await startMember(t, 16 << 20);
  const readers = 12;
  for (let i = 0; i < readers; i++) await stalledReader(t, url, "/watch?prefix=k");
  const quiet = await api.watch(t, "key=other");
  await quiet();
  await until(async () => (await watchers()) === readers + 1);
  await fill();
  // Each stalled stream holds at least one value, in several copies.
  await until(async () => (await watchers()) <= 1 + 5);
  await api.put("other", "small");
  assert.equal((await quiet())?.event, "change");
  assert.equal((await api.send("GET /keys/k0")).text, VALUE);
});

test("polls of a large revision share the budget, and the excess gets 429", async (t) => {
  const { api, fill } = await startMember(t, 8 << 20);
  await fill();
  const { revision } = (await api.send("DELETE /range?prefix=k")).json;
  const poll = () => api.send(`GET /changes?prefix=k&previous=true&after=${revision - 1}`);
  assert.equal((await poll()).json.changes.length, KEYS);
  const responses = await Promise.all(Array.from({ length: 10 }, poll));
  const rejected = responses.filter(({ status }) => status !== 200);
  assert.ok(rejected.length > 0);
  for (const { json } of rejected) assert.equal(json.code, "TooManyRequests");
  await until(async () => (await poll()).status === 200);
});
