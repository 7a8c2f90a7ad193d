/** A seeded property test: the plan for a corrupt store never claims more than its result holds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeeds } from "@kvorum/base/testing";
import { checkClaims, randomCase } from "../testing/tiny-case.ts";

test("no plan claims more than the result holds", async (t) => {
  const seeds = testSeeds("1-200");
  const failures: string[] = [];
  let exactCount = 0;
  for (const seed of seeds) {
    const subject = randomCase(new SeededRandom(seed));
    try {
      if (await checkClaims(subject)) exactCount++;
    } catch (error) {
      failures.push(`${seedSetting(seed)}: ${error}\n${subject.description}`);
    }
  }
  t.diagnostic(
    `of ${seeds.length} plans, ${exactCount} lose nothing, and ${failures.length} are false`,
  );
  assert.deepEqual(failures.slice(0, 5), []);
  // A plan that claims nothing would pass too.
  if (seeds.length >= 100) assert.ok(exactCount > seeds.length / 10);
});

test("a guess adds no record to a revision that is proved complete", async () => {
  assert.equal(await checkClaims(randomCase(new SeededRandom(17_863))), false);
});
