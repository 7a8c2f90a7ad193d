/** Tests the memory bounds. The simulator's `progress` tests cover the rules with their clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import type { UnaryCall } from "@kvorum/http2";
import type { IsolationState } from "@kvorum/member";
import { Redirects } from "./redirects.ts";

function setUp() {
  const time = new FakeTime();
  const listeners: (() => void)[] = [];
  const isolation = {
    state: "connected" as IsolationState,
    onChange: (listener: () => void) => void listeners.push(listener),
    whenLost: () => () => {},
  };
  const counts = { nowMs: 0, timers: 0 };
  const redirects = new Redirects({
    isEnabled: true,
    electionTimeoutMs: 1000,
    replica: { isolation, proposals: { isAccepting: true }, redirect() {} },
    clock: { monotonicMs: () => counts.nowMs },
    timers: Object.assign(time, { after: () => ({ cancel() {}, id: counts.timers++ }) }),
    random: { below: () => 0 },
    count() {},
  });
  const fallBehind = (): void => {
    isolation.state = "behind";
    for (const listener of listeners) listener();
  };
  return { redirects, counts, fallBehind };
}

function callFrom(address: string, isOpen = true): UnaryCall {
  const metadata = new Map([
    ["client-api-version", "3.7"],
    ["user-agent", "grpc-go/1"],
  ]);
  const call = { path: "/Range", peer: { address }, deadlineMs: null, isOpen };
  return { ...call, metadata: (name: string) => metadata.get(name) } as UnaryCall;
}

for (const [othersCount, isKept] of [
  [19_000, true],
  [40_000, false],
] as const) {
  test(`the record of a redirected call is ${isKept ? "kept" : "evicted"} after ${othersCount} other calls`, () => {
    const { redirects, counts, fallBehind } = setUp();
    const isRedirected = (address: string) => redirects.takes(callFrom(address), "read");
    fallBehind();
    assert.ok(isRedirected("returning"));
    for (let index = 0; index < othersCount; index++) isRedirected(`other ${index}`);
    counts.nowMs = 500;
    assert.equal(isRedirected("returning"), !isKept);
  });
}

test("a client that closes its calls leaves few of them tracked", () => {
  const { redirects, counts, fallBehind } = setUp();
  for (let index = 0; index < 1000; index++)
    redirects.track(callFrom("client", false), { kind: "watch" });
  fallBehind();
  assert.ok(counts.timers < 100, `${counts.timers} calls`);
});
