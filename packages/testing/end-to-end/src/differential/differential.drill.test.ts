/**
 * Checks that Kvorum and Go etcd 3.4 and 3.7 return the same responses to the same requests. The
 * comparison itself is validated first, using only the reference. It must report no difference
 * between two identical servers, and must report a difference between two servers that differ in
 * one flag.
 */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { etcd37Server, kvorumServer, referenceServer } from "@kvorum/testkit";
import { compareServers } from "./compare-servers.ts";
import { DifferenceError } from "./difference-run.ts";

const reference = referenceServer();
const kvorum = kvorumServer();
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

// Run the seeds concurrently, because each run mostly waits for the disk and for watchers to catch
// up.
for (const [program, server] of [
  ["etcd", reference],
  ["etcd-3.7", etcd37Server()],
] as const) {
  const skip = server === null && `not on PATH: ${program}`;
  describe(`Kvorum's responses match those of ${program}`, { concurrency: true, skip }, () => {
    for (const seed of [1, 2, 3]) {
      test(`2000 requests with seed ${seed}`, async () => {
        const statistics = await compareServers({
          servers: [server!, kvorum!],
          seed,
          steps: 2000,
          watchStreams: 3,
          shrinkAttempts: 0,
        });
        assert.equal(statistics.steps, 2000);
        assert.ok(statistics.errorReplies > 100 && statistics.events > 300);
      });
    }
  });
}
