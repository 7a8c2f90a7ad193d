import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { HANG_LIMIT_MS, repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";

const load = (name: string) =>
  import(pathToFileURL(join(repositoryRoot, "scripts/explore", name)).href);
const { explore } = await load("exploration.mjs");
const { runBatch } = await load("batch.mjs");
const { SEARCHES } = await load("searches.mjs");

/** Runs eight batches of two searches, which take 1 ms each. */
async function simulate(outcomeOf: (name: string, seeds: string) => string, known: object[] = []) {
  let timeMs = 0;
  let saved = known;
  const { totals, failures } = await explore({
    searches: [
      { name: "a", weight: 3, seedsCount: 10 },
      { name: "b", weight: 1, seedsCount: 1, isClearedByHand: true },
    ],
    known,
    durationMs: 8,
    jobs: 1,
    nowMs: () => timeMs,
    randomSeed: () => 100 * timeMs,
    run({ name }: { name: string }, seeds: string) {
      timeMs++;
      return outcomeOf(name, seeds);
    },
    save: (batches: object[]) => (saved = batches),
  });
  assert.deepEqual(saved, failures);
  return { failures, passed: totals.map((total: { passedCount: number }) => total.passedCount) };
}

test("the time is divided by weight, and a skipped search passes no seed", async () => {
  assert.deepEqual(await simulate(() => "passed"), { failures: [], passed: [60, 2] });
  assert.deepEqual(
    (await simulate((name) => (name === "a" ? "skipped" : "passed"))).passed,
    [0, 7],
  );
});

test("a failure stays until its own seeds pass", async () => {
  const only = (outcome: string) => (_: string, seeds: string) =>
    seeds === "0-9" ? outcome : "passed";
  const { failures, passed } = await simulate(only("failed"));
  assert.deepEqual([failures, passed], [[{ name: "a", seeds: "0-9" }], [50, 2]]);
  for (const outcome of ["failed", "skipped"])
    assert.deepEqual((await simulate(only(outcome), failures)).failures, failures);
  assert.deepEqual((await simulate(only("passed"), failures)).failures, []);
});

test("a failure of real processes stays even if its seeds pass", async () => {
  const known = [{ name: "b", seeds: "5-5" }];
  assert.deepEqual((await simulate(() => "passed", known)).failures, known);
});

for (const [body, expected, timeoutMs = HANG_LIMIT_MS] of [
  ['test("seed", () => {})', /^passed/],
  ['test("seed", () => { throw new Error(process.env.KVORUM_SEEDS) })', /^failed.*17-19/s],
  ['test("seed", () => {}); test("seeds", { skip: "no peer" })', /^skipped no peer/],
  ['process.stderr.write("V8 " + "failed\\n"); process.exit(134)', /^failed.*V8 failed/s],
  ['test("renamed", () => {})', /^failed no test ran/],
  ['test("seed", () => { for (;;); })', /^failed.*timeout/s, 300],
] as const) {
  test(`the outcome of a batch: ${body}`, async () => {
    using directory = TemporaryDirectory.create({ name: "explore" });
    const file = join(directory.path, "search.mjs");
    writeFileSync(file, `import { test } from "node:test"; ${body}`);
    const { outcome, details } = await runBatch({
      file,
      pattern: "seed",
      seeds: "17-19",
      timeoutMs,
    });
    assert.match(`${outcome} ${details}`, expected);
  });
}

test("every search names tests that take their seeds from KVORUM_SEEDS", () => {
  for (const { file, pattern = "" } of SEARCHES) {
    const source = readFileSync(file, "utf8");
    assert.ok(/(test|search|run)Seeds?\(/.test(source) && source.includes(pattern), file);
  }
});
