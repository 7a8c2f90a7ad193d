/** Decides whether a cell passes, and whether it gets another run. */

import { missesOf } from "./expectations.ts";
import type { Cell } from "./faults.ts";
import type { RunResult } from "./run-cells.ts";

export interface Verdict {
  readonly cell: Cell;
  state: "undecided" | "passed" | "failed";
  /** The missed expectations of each run, or its error. */
  readonly runs: (readonly string[])[];
}

/**
 * Runs the cells in batches of `jobs`. An error, such as a safety violation, fails a cell
 * immediately. Counts are noisy, so a cell that misses an expectation must pass two further runs.
 */
export async function checkCells(
  cells: readonly Cell[],
  jobs: number,
  run: (batch: readonly Cell[]) => Promise<readonly RunResult[]>,
): Promise<Verdict[]> {
  const verdicts = cells.map((cell): Verdict => ({ cell, state: "undecided", runs: [] }));
  for (;;) {
    const batch = verdicts.filter(({ state }) => state === "undecided").slice(0, jobs);
    if (batch.length === 0) return verdicts;
    const results = await run(batch.map(({ cell }) => cell));
    for (const [index, verdict] of batch.entries()) record(verdict, results[index]!);
  }
}

function record(verdict: Verdict, result: RunResult): void {
  const { cell, runs } = verdict;
  runs.push(result instanceof Error ? [result.message] : missesOf(cell.name, result));
  const missedCount = runs.filter((misses) => misses.length > 0).length;
  if (result instanceof Error || missedCount === 2) verdict.state = "failed";
  else if (missedCount === 0 || runs.length === 3) verdict.state = "passed";
}

/** Formats a cell for the summary, with the misses of all its runs. */
export function formatVerdict({ cell, state, runs }: Verdict): string {
  const suffix = runs.length > 1 ? ` (${runs.length} runs)` : "";
  return [
    `${state === "passed" ? "ok  " : "FAIL"}  ${cell.name}${suffix}`,
    ...runs.flatMap((misses, index) => misses.map((miss) => `        run ${index + 1}: ${miss}`)),
  ].join("\n");
}
