/** The compatibility gate: finds what works with a release and not with a later build. */

import { compareCapacity } from "./capacity-comparison.ts";
import { compareCharts } from "./chart-comparison.ts";
import { compareChartUpgrades } from "./chart-upgrade.ts";
import { compareCommands } from "./command-comparison.ts";
import type { Comparison } from "./comparison.ts";
import { EXPECTED_DIFFERENCES } from "./expected-differences.ts";
import { compareLibraries } from "./library-comparison.ts";
import { comparePermissions } from "./permission-comparison.ts";
import { runReleasedTests } from "./released-tests.ts";

export const PARTS = {
  library: compareLibraries,
  commands: compareCommands,
  permissions: comparePermissions,
  chart: compareCharts,
  "chart-upgrade": compareChartUpgrades,
  tests: runReleasedTests,
  capacity: compareCapacity,
};

/** The capacity takes minutes to measure, and is a separate release check. */
export const DEFAULT_PARTS = (Object.keys(PARTS) as (keyof typeof PARTS)[]).filter(
  (part) => part !== "capacity",
);

const MAX_DETAILS_LENGTH = 3000;

/** Runs one part. Logs the expected differences, and returns a description of each other one. */
export async function findBreaks(
  part: keyof typeof PARTS,
  comparison: Comparison,
): Promise<string[]> {
  const breaks = new Map<string, string>();
  const reasons = new Set<string>();
  for (const { text, details = "" } of await PARTS[part](comparison)) {
    const description = `${text}\n${details}`;
    const expected = EXPECTED_DIFFERENCES.find(({ finding }) => finding.test(description));
    if (expected !== undefined) reasons.add(expected.reason);
    else
      breaks.set(text, description.slice(0, MAX_DETAILS_LENGTH).trim().replaceAll("\n", "\n    "));
  }
  for (const reason of reasons) comparison.log(`expected: ${reason}`);
  return [...breaks.values()];
}
