import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { RecordedCall } from "../testing/served-member-alone.ts";
import { HealthState } from "./health.ts";

const SERVING = 1;
const NOT_SERVING = 2;

test("the status returns to SERVING when the last concurrent defragmentation finishes", async () => {
  const health = new HealthState();
  const watch = new RecordedCall("/grpc.health.v1.Health/Watch");
  health.watch(watch);
  const ends: (() => void)[] = [];
  const work = (): Promise<void> => new Promise((resolve) => void ends.push(resolve));
  const works = [health.interruptedBy(work), health.interruptedBy(work)];
  ends[0]!();
  await settled();
  assert.equal(health.status[1], NOT_SERVING);
  ends[1]!();
  await Promise.all(works);
  assert.equal(health.status[1], SERVING);
  // Each status change is sent once.
  assert.deepEqual(
    watch.messages.map((message) => message[1]),
    [SERVING, NOT_SERVING, SERVING],
  );
});
