/** Resolves the values of `--case` to case names. */

import { allScenarios } from "./all-scenarios.ts";
import { CPU_CASE, clusterCases, singleCases } from "./bench-cases.ts";
import { surveyScenarios } from "./survey/all-suites.ts";

export const ALL_CASES = "all";
export const ALL_SCENARIOS = "scenarios";
export const DISKS = "disks";
export const SURVEY = "survey";

/** The cases of `--case survey`, which `--save` publishes separately. */
export const SURVEY_CASES: readonly string[] = surveyScenarios.map(({ name }) => name);

/** The cases of `--case disks`. They need root, so `--save` publishes them separately. */
export const DISK_CASES: readonly string[] = [
  "simulated small-cloud",
  "simulated small-cloud with XFS",
  "simulated fast",
  "simulated compaction",
];

/**
 * The cases that run without `--case`, and that `--save` publishes. The most important come first,
 * in case a run reaches its time limit.
 */
export const DEFAULT_CASES: readonly string[] = [
  "per core",
  "model of four cores",
  "everyday load",
  "control plane",
  "control plane on ext4",
  "control plane on ext4 without a journal",
  "mutual TLS put 256 B",
  "mutual TLS put 256 B, shared port",
  "mutual TLS put 3 KB",
  "mutual TLS put 8 KB",
  "mutual TLS range",
  "Go client range 1000x1",
  "range 100x10",
  "range 1000x1",
  "page of 20000 keys",
  "put 100x10",
  "put 1000x1",
  "watch 100x10",
  "idle",
  "cluster catch-up by snapshot",
  "recovery",
  "backup",
  "audit log",
  "slow disk on the leader",
  "slow disk on the follower",
  "writes with a killed leader",
  "writes with a frozen leader",
  "stalled disk on the leader",
  "stalled disk on the follower",
  "failover",
  "tls storm recovery, RSA handshakes",
  "isolated member",
  "distance 70 ms between members",
  "members 1",
  "members 3",
  "members 5",
  "members 7",
  "flood",
  "kubernetes mix",
  "start",
  "memory",
  "large store",
];

/** Returns the case names in the order in which they run. */
export function allCaseNames(withH2load = true): string[] {
  const names = [
    ...DEFAULT_CASES,
    CPU_CASE,
    ...[...singleCases.reads, ...singleCases.writes].map((one) => one.name),
    ...[...clusterCases.reads, ...clusterCases.writes].map((one) => one.load.name),
    ...allScenarios.map((one) => one.name),
  ];
  return [...new Set(names)].filter((name) => withH2load || !name.includes("h2load"));
}

/**
 * A pattern selects the case with that exact name. If there is none, it selects all cases whose
 * names contain the pattern. Cluster cases are selected only by a pattern that contains "cluster".
 * An empty list of patterns selects the default cases.
 * @throws Error if a pattern selects nothing.
 */
export function selectCases(patterns: readonly string[], withH2load: boolean): Set<string> {
  const names = allCaseNames(withH2load);
  if (patterns.length === 0) {
    return new Set([...DEFAULT_CASES, ...names.filter((name) => name.includes("h2load"))]);
  }
  return new Set(
    patterns.flatMap((pattern) => {
      if (pattern === ALL_CASES) return names;
      if (pattern === ALL_SCENARIOS) return allScenarios.map((one) => one.name);
      if (pattern === DISKS) return DISK_CASES;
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
