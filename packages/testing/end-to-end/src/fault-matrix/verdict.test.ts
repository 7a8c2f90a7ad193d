import assert from "node:assert/strict";
import { test } from "node:test";
import { METRICS, type Metric, type Outcomes } from "./application.ts";
import { checkCell, formatVerdict } from "./verdict.ts";

type Counts = Partial<Record<Metric, number>>;

function outcomes(given: Counts): Outcomes {
  const counts = Object.fromEntries(METRICS.map((name) => [name, given[name] ?? 0]));
  return new Map([["client", { counts: counts as Record<Metric, number>, failures: [] }]]);
}

/** Returns the summary of a cell whose tested build has these counts in successive runs. */
async function summary(runs: Counts[], peer: Counts = {}): Promise<string[]> {
  const run = async (number: number) => [outcomes(runs[number - 1]!), outcomes(peer)];
  const verdict = await checkCell(run, ["new", "old"], 3);
  return formatVerdict("cell", verdict).map((line) => line.replace(/ +/g, " ").trim());
}

const TWO_HOLDERS = { "doubly held locks": 1 };
const EXPIRED = { "expired leases": 1 };
const MORE_EXPIRED = "client: more expired leases than on old";

test("two holders of a lock fail a cell without a retry, whatever the other builds do", async () => {
  const failure = ["FAIL cell", "client: a lock had two holders"];
  assert.deepEqual(await summary([TWO_HOLDERS, {}, {}]), failure);
  assert.deepEqual(await summary([TWO_HOLDERS, {}, {}], TWO_HOLDERS), failure);
});

test("two holders fail a cell in a run that retries another count", async () => {
  const lines = await summary([EXPIRED, TWO_HOLDERS, {}]);
  assert.deepEqual(lines.slice(0, 2), ["FAIL cell (2 runs)", "client: a lock had two holders"]);
});

test("a noisy count is retried, and the summary shows each run", async () => {
  assert.deepEqual(await summary([{}]), ["ok cell"]);
  assert.deepEqual(await summary([EXPIRED, {}]), [
    "ok cell (2 runs)",
    `run 1: ${MORE_EXPIRED}`,
    "run 2: not worse",
  ]);
  const lines = await summary([EXPIRED, EXPIRED, EXPIRED]);
  assert.deepEqual(lines.slice(0, 2), ["FAIL cell (3 runs)", MORE_EXPIRED]);
});

test("a run that fails, as after a write that was applied twice, is not retried", async () => {
  const run = () => Promise.reject(new Error("put/a was written twice"));
  assert.deepEqual(await checkCell(run, ["new"], 3), {
    problems: ["put/a was written twice"],
    worseByRun: [],
  });
});
