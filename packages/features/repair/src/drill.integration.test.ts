import assert from "node:assert/strict";
import { test } from "node:test";
import { messageOf } from "@kvorum/base";
import { freePorts, IS_DRILL, testSeeds } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { commandUnderTest, drill } from "./testing/drill.ts";

test("a plan names every loss, and discards no intact source", async (t) => {
  const kvorum = await commandUnderTest();
  const peerUrls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
  const seeds = testSeeds(IS_DRILL ? "25" : "6");
  // A stale last page ends before the compacted revision, and a store ends within its first page.
  // A stale first page lacks records before the compacted revision.
  // A stale directory of buckets leads to old keys, and to a reused page with the newest applied index.
  // A stale first page lacks later revisions, but has as many records as the current one.
  // A stale page has a key whose deletion the backup has compacted.
  if (process.env["KVORUM_SEEDS"] === undefined)
    seeds.push(1471258677, 707863988, 2090242429, 220927171, 2133951515, 310542357);
  const failures: string[] = [];
  let losslessCount = 0;
  for (const seed of seeds) {
    using directory = TemporaryDirectory.create({ name: "repair-drill" });
    const lines: string[] = [];
    const log = (line: string) => void lines.push(line);
    try {
      if (await drill({ seed, directory: directory.path, peerUrls, kvorum, log })) losslessCount++;
      else if (seeds.length === 1) t.diagnostic([`seed ${seed}`, ...lines].join("\n  "));
    } catch (error) {
      failures.push(`KVORUM_SEEDS=${seed}-${seed}: ${messageOf(error).split("\n")[0]}`);
      t.diagnostic([failures.at(-1), ...lines].join("\n  "));
    }
  }
  t.diagnostic(
    `of ${seeds.length} cases, ${losslessCount} lose nothing, and ${failures.length} fail`,
  );
  assert.deepEqual(failures, []);
});
