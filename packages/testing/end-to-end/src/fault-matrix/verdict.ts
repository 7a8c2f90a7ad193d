/** Decides whether a cell passes, and whether it gets another run. */

import { messageOf } from "@kvorum/testkit";
import type { Outcomes } from "./application.ts";
import { worseResults } from "./comparison.ts";

export interface Verdict {
  /** Empty if the cell has passed. */
  readonly problems: readonly string[];
  /** The results that were worse than on another build, for each run that completed. */
  readonly worseByRun: readonly (readonly string[])[];
}

/**
 * Runs a cell up to `maxRuns` times. A safety violation or an error fails it immediately. Any other
 * count is noisy, and fails it only if it is worse than on another build in every run.
 * @param run - returns the outcomes of each build, starting with the tested one.
 */
export async function checkCell(
  run: (number: number) => Promise<readonly Outcomes[]>,
  labels: readonly string[],
  maxRuns: number,
): Promise<Verdict> {
  const worseByRun: string[][] = [];
  let problems: string[];
  do {
    let builds: readonly Outcomes[];
    try {
      builds = await run(worseByRun.length + 1);
    } catch (error) {
      return { problems: [messageOf(error)], worseByRun };
    }
    worseByRun.push(worseResults(builds, labels));
    const violations = safetyViolations(builds[0]!);
    if (violations.length > 0) return { problems: violations, worseByRun };
    problems = worseByRun.reduce((always, worse) => always.filter((one) => worse.includes(one)));
  } while (problems.length > 0 && worseByRun.length < maxRuns);
  return { problems, worseByRun };
}

/** A violation counts even if another build has it too. */
function safetyViolations(outcomes: Outcomes): string[] {
  return [...outcomes]
    .filter(([, { counts }]) => counts["doubly held locks"] > 0)
    .map(([client]) => `${client}: a lock had two holders`);
}

/** Formats the lines of one cell in the summary. They show every run of a cell that was retried. */
export function formatVerdict(name: string, { problems, worseByRun }: Verdict): string[] {
  const isRetried = worseByRun.length > 1;
  const runs = worseByRun.map((worse, at) => `run ${at + 1}: ${worse.join("; ") || "not worse"}`);
  return [
    `${problems.length > 0 ? "FAIL" : "ok  "}  ${name}${isRetried ? ` (${runs.length} runs)` : ""}`,
    ...[...problems, ...(isRetried ? runs : [])].map((line) => `        ${line}`),
  ];
}
