/**
 * Validates the comparison, using only the reference. It must report no difference between two
 * identical servers, and must report a difference between two servers that differ in one flag.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { referenceServer } from "@kvorum/testkit";
import { compareServers } from "./compare-servers.ts";
import { DifferenceError } from "./difference-run.ts";

const reference = referenceServer();
const skipReference = reference === null ? "not on PATH: etcd" : false;

test("two reference servers show no difference", { skip: skipReference }, async () => {
  const statistics = await compareServers({
    servers: [reference!, reference!],
    seed: 11,
    steps: 800,
    watchStreams: 2,
    shrinkAttempts: 0,
  });
  assert.equal(statistics.steps, 800);
  assert.ok(statistics.errorReplies > 50 && statistics.watchers > 5 && statistics.events > 100);
  assert.equal(statistics.intended.size, 0);
});

test("a difference in one limit is found and reported with its seed", {
  skip: skipReference,
}, async () => {
  const comparison = compareServers({
    servers: [reference!, reference!],
    flags: [[], ["--max-txn-ops", "127"]],
    seed: 12,
    steps: 2000,
    watchStreams: 0,
    shrinkAttempts: 0,
  });
  await assert.rejects(comparison, (error: unknown) => {
    assert.ok(error instanceof DifferenceError);
    assert.match(error.message, /^seed 12, step \d+ of 2000: different replies/);
    assert.match(error.message, /too many operations in txn request/);
    return true;
  });
});
