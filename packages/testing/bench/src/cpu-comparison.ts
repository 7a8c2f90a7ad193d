/**
 * Compares the CPU time per request of two builds, to detect regressions. Unlike in the load cases,
 * both members stay running and warm, and they are loaded at the same time on the same CPU. The speed
 * of a virtual CPU can change by a third within a second, and such changes then affect both alike.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { findProgram, MemberProcess, type ServerCommand } from "@kvorum/testkit";
import { CPU_CASE, cpuCases } from "./bench-cases.ts";
import {
  type CaseOptions,
  measureCase,
  memberOptions,
  memberTarget,
  prefillPlan,
} from "./comparison.ts";
import { runLoadProcess } from "./load-process.ts";
import { advantage, type Row } from "./report/rows.ts";
import type { ScenarioMeasurement } from "./scenarios/compare-scenarios.ts";

/** CPU time that grows by more than this factor is reported as a regression. */
const TOLERANCE = 1.1;
/** The first window is not measured. Its duration is `warmUpMs` multiplied by this factor. */
const FIRST_WINDOW_FACTOR = 6;
/** The same factor for the measured windows. */
const WINDOW_FACTOR = 3;

export async function compareCpu(
  options: CaseOptions & {
    readonly servers: readonly ServerCommand[];
    readonly rounds: number;
    readonly directory: string | null;
  },
): Promise<ScenarioMeasurement[]> {
  const { warmUpMs } = options;
  const members: MemberProcess[] = [];
  const results: ScenarioMeasurement[] = [];
  try {
    for (const command of options.servers) {
      const member = await MemberProcess.start(memberOptions(command, options.directory));
      members.push(member);
      await runLoadProcess(prefillPlan(member.clientPort, options));
    }
    pinToOneCpu(members, options.log);
    const watchPuts = WINDOW_FACTOR * options.watchPuts;
    const windows = {
      ...options,
      watchPuts,
      warmUpMs: warmUpMs / 3,
      durationMs: WINDOW_FACTOR * warmUpMs,
    };
    const first = {
      ...windows,
      durationMs: FIRST_WINDOW_FACTOR * warmUpMs,
      round: 0,
      log: () => {},
    };
    for (const benchCase of cpuCases) {
      const measureAll = (window: CaseOptions & { round: number }) =>
        Promise.all(members.map((member) => measureCase(memberTarget(member), benchCase, window)));
      await measureAll(first);
      for (let round = 0; round < options.rounds; round++) {
        for (const one of await measureAll({ ...windows, round })) {
          if (one === null) continue;
          const figure = {
            name: benchCase.name,
            value: one.serverCpuUs,
            unit: "µs",
            better: "less",
          } as const;
          results.push({ server: one.server, scenario: CPU_CASE, round, figures: [figure] });
        }
      }
    }
    return results;
  } finally {
    await Promise.all(members.map((member) => member.dispose()));
  }
}

function pinToOneCpu(members: readonly MemberProcess[], log: (line: string) => void): void {
  const taskset = findProgram("taskset");
  if (taskset === null) {
    log("taskset is not on PATH, so the results are less precise");
    return;
  }
  const cpu = /^Cpus_allowed_list:\s*(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))![1]!;
  for (const { pid } of members) {
    execFileSync(taskset, ["--all-tasks", "--cpu-list", "--pid", cpu, String(pid)]);
  }
}

/** Returns a message for each request type that needs notably more CPU time than before. */
export function regressions(rows: readonly Row[]): string[] {
  return rows.flatMap((row) => {
    const factor = row.case === CPU_CASE ? (advantage(row, "previous", "kvorum") ?? 1) : 1;
    if (factor <= TOLERANCE) return [];
    const percent = Math.round(100 * (factor - 1));
    return [`${row.figure} takes ${percent} % more CPU time than in the previous release`];
  });
}
