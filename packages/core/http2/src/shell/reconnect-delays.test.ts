import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { ReconnectDelays } from "./reconnect-delays.ts";

test("a delay holds one connection of its address, and expires if it is unused", () => {
  const time = new FakeTime();
  const delays = new ReconnectDelays(time);
  const accepted: string[] = [];
  const defer = (address: string) => delays.defer(address, () => accepted.push(address));
  for (const address of ["a", "unused"]) delays.add(address, 100);
  assert.deepEqual(["b", "a", "a"].map(defer), [false, true, false]);
  time.advance(99);
  assert.equal(accepted.length, 0);
  time.advance(1);
  assert.deepEqual([accepted, defer("unused")], [["a"], false]);
});
