import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@kvorum/proto";
import type { Waiter } from "../common/interfaces.ts";
import { PendingRequests } from "./pending-requests.ts";

function recorder(log: string[], name: string): Waiter {
  return {
    settled: () => log.push(`${name} settled`),
    failed: (error) => log.push(`${name} ${error.code}`),
  };
}

test("take() returns a waiter once, and only for this member's ID prefix", () => {
  const log: string[] = [];
  const proposals = new PendingRequests(0x694d);
  proposals.add(5, recorder(log, "a"), 0);
  assert.equal(proposals.take((0x1111n << 48n) | 5n), null);
  assert.notEqual(proposals.take((0x694dn << 48n) | 5n), null);
  assert.equal(proposals.take((0x694dn << 48n) | 5n), null);
});

test("expire() fails only the requests older than the cutoff, in order", () => {
  const log: string[] = [];
  const proposals = new PendingRequests(0);
  proposals.add(1, recorder(log, "a"), 10);
  proposals.add(2, recorder(log, "b"), 20);
  proposals.add(3, recorder(log, "c"), 30);
  assert.equal(
    proposals.expire(25, () => new RequestError("Timeout")),
    2,
  );
  assert.deepEqual(log, ["a Timeout", "b Timeout"]);
  assert.equal(proposals.count, 1);
});

test("failAll() fails every remaining waiter", () => {
  const log: string[] = [];
  const proposals = new PendingRequests(0);
  proposals.add(1, recorder(log, "a"), 10);
  proposals.failAll(new RequestError("Stopped"));
  assert.deepEqual(log, ["a Stopped"]);
  assert.equal(proposals.withdraw(1), null);
});

test("add() fails an assertion if the ID is already pending", () => {
  const proposals = new PendingRequests(0);
  proposals.add(1, recorder([], "a"), 0);
  assert.throws(() => proposals.add(1, recorder([], "b"), 0), /already pending/);
});
