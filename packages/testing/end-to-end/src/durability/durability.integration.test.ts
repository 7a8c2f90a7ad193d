/**
 * Crash and corruption tests for a single member. They run on Kvorum by default. Set
 * KVORUM_TEST_SERVER=reference to validate the tests against etcd. KVORUM_CRASH_CYCLES sets the
 * number of kills, which are split between two members with different seeds.
 */

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { testSeeds } from "@kvorum/base/testing";
import { IS_DRILL, serverUnderTest, TemporaryDirectory } from "@kvorum/testkit";
import { runCrashCycles } from "./crash-cycles.ts";
import { DurabilityError } from "./ledger.ts";
import { runWalDamage } from "./wal-corruption.ts";

const server = serverUnderTest();
const skip = typeof server === "string" ? server : false;
const cycles = Number(process.env["KVORUM_CRASH_CYCLES"] ?? (IS_DRILL ? 60 : 10));

test(`a member upholds all guarantees over ${cycles} kills under load`, { skip }, async () => {
  assert.ok(typeof server !== "string");
  const seeds = testSeeds("2");
  const share = Math.ceil(cycles / 2);
  const lane = (seed: number) =>
    runCrashCycles({ command: server, seed, cycles: share, writers: 16 });
  let acknowledged = 0;
  for (let i = 0; i < seeds.length; i += 2) {
    for (const result of await Promise.all(seeds.slice(i, i + 2).map(lane))) {
      assert.equal(result.cycles, share);
      acknowledged += result.acknowledged;
    }
  }
  assert.ok(acknowledged > 10 * share * seeds.length);
});

test("the harness detects a member that lost a cycle's writes", { skip }, async () => {
  assert.ok(typeof server !== "string");
  using backup = TemporaryDirectory.create({ name: "stale" });
  const stale = join(backup.path, "data");
  const run = runCrashCycles({
    command: server,
    seed: 3,
    cycles: 3,
    writers: 4,
    beforeRestart: (member, cycle) => {
      if (cycle === 1) cpSync(member.dataDirectory, stale, { recursive: true });
      if (cycle !== 2) return;
      rmSync(member.dataDirectory, { recursive: true });
      cpSync(stale, member.dataDirectory, { recursive: true });
    },
  });
  await assert.rejects(run, (error: unknown) => {
    assert.ok(error instanceof DurabilityError);
    assert.match(
      error.message,
      /^seed 3, cycle 2 of 3: (revision went back|compacted at -1; acknowledged)/,
    );
    return true;
  });
});

test("a corrupt WAL is repaired or rejected, never served", { skip }, async () => {
  assert.ok(typeof server !== "string");
  // If a bit flip makes a length field point past the end of the file, etcd treats the record as a
  // torn tail and loses acknowledged writes. etcd is therefore tested only with real torn tails.
  const tornCases = IS_DRILL ? 10 : 3;
  const flippedCases = server.isKvorum ? 2 * tornCases : 0;
  const result = await runWalDamage({
    command: server,
    seed: 1,
    writes: 60,
    tornCases,
    flippedCases,
  });
  assert.equal(result.started + result.rejected, tornCases + flippedCases);
  assert.ok(result.started >= tornCases);
});
