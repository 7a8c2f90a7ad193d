/** Runs the selected cases in order. Load cases that share members run together. */

import type { ServerCommand } from "@kvorum/testkit";
import { allScenarios } from "./all-scenarios.ts";
import { CPU_CASE, clusterCases, singleCases } from "./bench-cases.ts";
import { allCaseNames } from "./case-selection.ts";
import { compareClusters } from "./cluster-comparison.ts";
import { type ComparisonOptions, compareLoad } from "./comparison.ts";
import { compareCpu } from "./cpu-comparison.ts";
import { readmeHighlights } from "./report/highlights.ts";
import { compareScenario } from "./scenarios/compare-scenarios.ts";
import type { SiteOptions } from "./scenarios/scenario.ts";

export interface RunOptions extends ComparisonOptions, Omit<SiteOptions, "command"> {
  /** The servers of the CPU case. */
  readonly builds: readonly ServerCommand[];
  /** Replaces `rounds` for the cases that the README shows. */
  readonly readmeRounds: number;
}

export async function runCases(cases: ReadonlySet<string>, options: RunOptions): Promise<void> {
  const single = {
    reads: singleCases.reads.filter((one) => cases.has(one.name)),
    writes: singleCases.writes.filter((one) => cases.has(one.name)),
  };
  const cluster = {
    reads: clusterCases.reads.filter((one) => cases.has(one.load.name)),
    writes: clusterCases.writes.filter((one) => cases.has(one.load.name)),
  };
  const groups = [
    {
      names: [...single.reads, ...single.writes].map((one) => one.name),
      run: (given: RunOptions) => compareLoad(single, given),
    },
    {
      names: [...cluster.reads, ...cluster.writes].map((one) => one.load.name),
      run: (given: RunOptions) => compareClusters(cluster, given),
    },
    {
      names: [CPU_CASE],
      run: (given: RunOptions) => compareCpu({ ...given, servers: given.builds }),
    },
    ...allScenarios.map((one) => ({
      names: [one.name],
      run: (given: RunOptions) => compareScenario(one, given),
    })),
  ];
  const selected = allCaseNames()
    .filter((name) => cases.has(name))
    .map((name) => groups.find(({ names }) => names.includes(name))!);
  for (const { names, run } of new Set(selected)) {
    const isInReadme = readmeHighlights.some((row) => names.includes(row.case));
    const rounds = isInReadme ? options.readmeRounds : options.rounds;
    await options.recorder.runCases(names, () => run({ ...options, rounds }));
  }
}
