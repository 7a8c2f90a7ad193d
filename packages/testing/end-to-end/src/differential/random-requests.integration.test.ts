/** Checks that Kvorum and Go etcd 3.4 and 3.7 return the same responses to the same requests. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { IS_DRILL, testSeeds } from "@kvorum/base/testing";
import { etcd37Server, isOldEtcd, kvorumServer, referenceServer } from "@kvorum/testkit";
import { compareServers } from "./compare-servers.ts";

/** Seed 700001 creates a watch that is invalid in two ways. */
const SEEDS = testSeeds(IS_DRILL ? "700001-700003" : "700001-700001");
// These have a put that lacks both its key and its lease, and a progress request for a future watch.
if (IS_DRILL && process.env["KVORUM_SEEDS"] === undefined) SEEDS.push(1415537112, 1495805073);

// Run the seeds concurrently, because each run mostly waits for the disk and for watchers to catch
// up.
for (const [program, server] of [
  ["etcd", referenceServer()],
  ["etcd-3.7", etcd37Server()],
] as const) {
  const skip = server === null && `not on PATH: ${program}`;
  describe(`Kvorum's responses match those of ${program}`, { concurrency: 3, skip }, () => {
    for (const seed of SEEDS) {
      test(`2000 requests with seed ${seed}`, async () => {
        const statistics = await compareServers({
          servers: [server!, kvorumServer()!],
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

if (process.env["KVORUM_SEEDS"] === undefined) {
  test("the hash of an empty store matches that of etcd during a slow compaction", {
    skip: referenceServer() === null && "not on PATH: etcd",
  }, async () => {
    // With etcd 3.4, step 629 of this seed requests the hash after a compaction and a deletion of all keys.
    const server = referenceServer()!;
    const statistics = await compareServers({
      servers: [server, kvorumServer()!],
      flags: [isOldEtcd(server) ? ["--experimental-compaction-batch-limit=1"] : [], []],
      seed: 1961101869,
      steps: 629,
      watchStreams: 3,
      shrinkAttempts: 0,
    });
    assert.equal(statistics.steps, 629);
  });
}
