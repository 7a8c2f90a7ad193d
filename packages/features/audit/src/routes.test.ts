import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FakeTime } from "@kvorum/base/testing";
import type { ApiRequest } from "@kvorum/feature-kit";
import { auditFeature } from "./routes.ts";

test("two searches run at a time, and a search that was canceled while waiting never starts", async () => {
  let finish = (): void => {};
  const backups = new Promise<[]>((resolve) => {
    finish = () => resolve([]);
  });
  let started = 0;
  const list = () => {
    started++;
    return backups;
  };
  const file = { rotatedPaths: list };
  const [route] = auditFeature({
    path: "/missing/audit.log",
    file,
    member: "m",
    clock: new FakeTime(),
  }).routes;
  const send = (throwIfCanceled = () => {}) =>
    route!.handle({ query: {}, output: {}, calls: { throwIfCanceled } } as unknown as ApiRequest);
  const results = Promise.allSettled([send(), send(), send(), send(() => assert.fail("canceled"))]);
  await setImmediate();
  assert.equal(started, 2);
  finish();
  assert.deepEqual(
    (await results).map(({ status }) => status),
    ["fulfilled", "fulfilled", "fulfilled", "rejected"],
  );
  assert.equal(started, 3);
});
