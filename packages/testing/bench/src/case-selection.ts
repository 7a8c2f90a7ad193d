/** Resolves the values of `--case` to case names. */

import {
  CPU_CASE,
  catchUpCases,
  clusterReadCases,
  clusterWriteCases,
  h2loadClusterCases,
  h2loadReadCases,
  h2loadWriteCases,
  MEMORY_CASE,
  readCases,
  writeCases,
} from "./bench-cases.ts";
import { allScenarios } from "./scenarios/all-scenarios.ts";

export const ALL_SCENARIOS = "scenarios";

/** Returns the case names in the order in which the tables list them. */
export function allCaseNames(withH2load = true): string[] {
  const clusterCases = [
    ...clusterReadCases,
    ...clusterWriteCases,
    ...h2loadClusterCases.reads,
    ...h2loadClusterCases.writes,
  ];
  return [
    ...[...readCases, ...writeCases, ...h2loadReadCases, ...h2loadWriteCases].map(
      (one) => one.name,
    ),
    ...clusterCases.map((one) => one.load.name),
    CPU_CASE,
    MEMORY_CASE,
    ...[...catchUpCases, ...allScenarios].map((one) => one.name),
  ].filter((name) => withH2load || !name.includes("h2load"));
}

/**
 * A pattern selects the case with that exact name. If there is none, it selects all cases whose
 * names contain the pattern. Cluster cases are selected only by a pattern that contains "cluster".
 * An empty list of patterns selects all cases.
 * @throws Error if a pattern selects nothing.
 */
export function selectCases(patterns: readonly string[], withH2load: boolean): Set<string> {
  const names = allCaseNames(withH2load);
  if (patterns.length === 0) return new Set(names);
  return new Set(
    patterns.flatMap((pattern) => {
      if (pattern === ALL_SCENARIOS) return allScenarios.map((one) => one.name);
      if (names.includes(pattern)) return [pattern];
      const matches = names.filter(
        (name) =>
          name.includes(pattern) && name.includes("cluster") === pattern.includes("cluster"),
      );
      if (matches.length === 0) throw new Error(`no case matches "${pattern}"; --help lists them`);
      return matches;
    }),
  );
}
