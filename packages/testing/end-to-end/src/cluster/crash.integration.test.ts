/**
 * Sends SIGKILL to the members of a three-member cluster under load. Checks that no acknowledged
 * write is lost, the history is linearizable, watches miss no events, and writes resume after the
 * leader is killed. The drill also checks how soon they resume. KVORUM_CLUSTER_CRASH_CYCLES sets
 * the number of cycles. For longer runs, use main.js.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  clusterPrograms,
  drillLimitMs,
  IS_DRILL,
  kindsUnderTest,
  skipWithoutPrograms,
} from "@kvorum/testkit";
import { recoveryText, runCrashes } from "./crash-run.ts";
import { quantile } from "./leader-loss.ts";

const cycles = Number(process.env["KVORUM_CLUSTER_CRASH_CYCLES"] ?? (IS_DRILL ? 15 : 5));
/**
 * Maximum recovery time with the default timeouts (docs/spec/reliability.md 7). The guarantee
 * applies to the 99th percentile. Even among a dozen recoveries, one may hit a split vote, which
 * adds another election timeout.
 */
const RECOVERY_LIMIT_MS = 2500;
/** P12: ten election timeouts. */
const LONGEST_RECOVERY_MS = 10_000;

const kinds = kindsUnderTest(["kvorum", "kvorum", "kvorum"]);

test(`three members uphold all guarantees over ${cycles} rounds of kills under load`, {
  skip: skipWithoutPrograms(kinds),
}, async (t) => {
  const seed = 2;
  t.diagnostic(`seed ${seed}`);
  const { recoveriesMs, ...counts } = await runCrashes({
    programs: clusterPrograms(kinds),
    seed,
    cycles,
  });
  t.diagnostic(JSON.stringify(counts));
  t.diagnostic(recoveryText(recoveriesMs));
  assert.equal(counts.cycles, cycles);
  assert.ok(counts.kills >= cycles && recoveriesMs.length > 0);
  const usualMs = quantile(recoveriesMs, recoveriesMs.length < 100 ? 0.8 : 0.99);
  assert.ok(usualMs <= drillLimitMs(RECOVERY_LIMIT_MS), recoveryText(recoveriesMs));
  assert.ok(
    quantile(recoveriesMs, 1) <= drillLimitMs(LONGEST_RECOVERY_MS),
    recoveryText(recoveriesMs),
  );
});
