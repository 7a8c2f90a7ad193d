import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { recordLog } from "@kvorum/member/testing";
import { retryingResolver } from "./retrying-resolver.ts";

const UNKNOWN = new Error("lookup infra0: no such host");

function pauseOf(time: FakeTime): (durationMs: number) => Promise<void> {
  return (durationMs) => new Promise((passed) => void time.after(durationMs, passed));
}

test("retryingResolver() retries every second until the name resolves", async () => {
  const time = new FakeTime();
  const { log, lines } = recordLog();
  let requested = 0;
  const lookup = async (): Promise<string> => {
    if (++requested < 3) throw UNKNOWN;
    return "10.0.0.1";
  };
  const address = retryingResolver(lookup, { clock: time, pause: pauseOf(time), log })("infra0");
  await time.advanceSettled(1999);
  assert.equal(requested, 2);
  await time.advanceSettled(1);
  assert.equal(await address, "10.0.0.1");
  const line = `warn: failed to resolve URL Host: ${UNKNOWN.message}`;
  assert.deepEqual(lines, [line, line]);
});

test("retryingResolver() fails after a 30 s timeout that all names share", async () => {
  const time = new FakeTime();
  const { log } = recordLog();
  const lookup = (): Promise<string> => Promise.reject(UNKNOWN);
  const resolve = retryingResolver(lookup, { clock: time, pause: pauseOf(time), log });
  const rejected = assert.rejects(resolve("infra0"), UNKNOWN);
  await time.advanceSettled(30_000);
  await rejected;
  assert.equal(time.waitingCount, 0);
  await assert.rejects(resolve("infra1"), UNKNOWN);
});
