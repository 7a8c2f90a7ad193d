/** The seeds of randomized tests. KVORUM_SEEDS overrides each test's default. */

const MAX_SEED = 2 ** 32 - 1;
const MAX_COUNT = 10_000_000;

/** Parses a count (`500` is seeds 1 to 500) or an inclusive range. The result is never empty. */
export function parseSeeds(text: string): number[] {
  const match = /^(?:(\d+)-)?(\d+)$/.exec(text);
  const first = Number(match?.[1] ?? 1);
  const last = Number(match?.[2]);
  if (match === null || first > last || last > MAX_SEED || last - first >= MAX_COUNT) {
    throw new Error(
      `KVORUM_SEEDS must be a count such as 500 or a range such as 17-17, with 1 to ${MAX_COUNT} ` +
        `seeds below 2^32; got ${JSON.stringify(text)}`,
    );
  }
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** Returns the seeds to run. `fallback` has the syntax of KVORUM_SEEDS. */
export function testSeeds(fallback: string, environment = process.env): number[] {
  return parseSeeds(environment["KVORUM_SEEDS"] ?? fallback);
}

/**
 * Returns the seeds of a deterministic search for faults: those of `testSeeds(fallback)`, and two
 * that depend on the commit under test, so that each commit tries new cases. The test runner sets
 * KVORUM_TEST_COMMIT. KVORUM_SEEDS replaces all of these seeds.
 */
export function searchSeeds(fallback: string, environment = process.env): number[] {
  const seeds = testSeeds(fallback, environment);
  const commit = environment["KVORUM_TEST_COMMIT"];
  if (commit === undefined || environment["KVORUM_SEEDS"] !== undefined) return seeds;
  return [...seeds, ...[0, 7].map((at) => Number.parseInt(commit.slice(at, at + 7), 16))];
}

/** Returns the seed of a test that runs only one. Throws if KVORUM_SEEDS selects several. */
export function testSeed(fallback: number, environment = process.env): number {
  const seeds = testSeeds(`${fallback}-${fallback}`, environment);
  const seed = seeds.at(-1)!;
  if (seeds.length > 1) throw new Error(`this test runs one seed, such as ${seedSetting(seed)}`);
  return seed;
}

/** Returns the setting that replays `seed`, for failure messages. */
export const seedSetting = (seed: number): string => `KVORUM_SEEDS=${seed}-${seed}`;
