/** Runs the selected cases in order. Load cases that share members run together. */

import type { ServerCommand } from "@kvorum/testkit";
import { CPU_CASE, clusterCases, singleCases } from "./bench-cases.ts";
import { allCaseNames } from "./case-selection.ts";
import { compareClusters } from "./cluster-comparison.ts";
import { type ComparisonOptions, compareLoad } from "./comparison.ts";
import { compareCpu } from "./cpu-comparison.ts";
import { allScenarios } from "./scenarios/all-scenarios.ts";
import { compareScenario } from "./scenarios/compare-scenarios.ts";
import type { SiteOptions } from "./scenarios/scenario.ts";

export interface RunOptions extends ComparisonOptions, Omit<SiteOptions, "command"> {
  /** The servers of the CPU case. */
  readonly builds: readonly ServerCommand[];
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
      run: () => compareLoad(single, options),
    },
    {
      names: [...cluster.reads, ...cluster.writes].map((one) => one.load.name),
      run: () => compareClusters(cluster, options),
    },
    { names: [CPU_CASE], run: () => compareCpu({ ...options, servers: options.builds }) },
    ...allScenarios.map((one) => ({ names: [one.name], run: () => compareScenario(one, options) })),
  ];
  const selected = allCaseNames()
    .filter((name) => cases.has(name))
    .map((name) => groups.find(({ names }) => names.includes(name))!);
  for (const { names, run } of new Set(selected)) await options.recorder.runCases(names, run);
}
