/**
 * Suspends and resumes members of a cluster under load. A pause can last long enough for the other
 * members to detect a lost connection or leader. Use main.ts --pauses for more or longer pauses.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterPrograms, IS_DRILL, kindsUnderTest, skipWithoutPrograms } from "@kvorum/testkit";
import { runPauses } from "./pause-run.ts";

const PAUSES = IS_DRILL ? 6 : 2;
const LONGEST_MS = 7_000;

const kinds = kindsUnderTest(["kvorum", "kvorum", "kvorum"]);

test(`three members keep serving after ${PAUSES} pauses under load`, {
  skip: skipWithoutPrograms(kinds),
}, async (t) => {
  const seed = 5;
  t.diagnostic(`seed ${seed}`);
  const result = await runPauses({
    programs: clusterPrograms(kinds),
    seed,
    pauses: PAUSES,
    longestMs: LONGEST_MS,
    log: (line) => t.diagnostic(line),
  });
  assert.equal(result.pauses, PAUSES);
});
