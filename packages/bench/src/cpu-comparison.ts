/**
 * Compares the CPU time per request of two builds, to detect regressions. Unlike in the load cases,
 * both members stay running and warm, and they are measured alternately in short windows. Changes in
 * the host's speed therefore affect both alike.
 */

import { MemberProcess, type ServerCommand } from "@kvorum/testkit";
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
const FIRST_WINDOW_FACTOR = 3;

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
    const windows = { ...options, warmUpMs: warmUpMs / 3, durationMs: warmUpMs };
    const first = {
      ...windows,
      durationMs: FIRST_WINDOW_FACTOR * warmUpMs,
      round: 0,
      log: () => {},
    };
    for (const benchCase of cpuCases) {
      for (const member of members) await measureCase(memberTarget(member), benchCase, first);
      for (let round = 0; round < options.rounds; round++) {
        for (const member of round % 2 === 0 ? members : members.toReversed()) {
          const one = await measureCase(memberTarget(member), benchCase, { ...windows, round });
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

/** Returns a message for each request type that needs notably more CPU time than before. */
export function regressions(rows: readonly Row[]): string[] {
  return rows.flatMap((row) => {
    const factor = row.case === CPU_CASE ? (advantage(row, "previous", "kvorum") ?? 1) : 1;
    if (factor <= TOLERANCE) return [];
    const percent = Math.round(100 * (factor - 1));
    return [`${row.figure} takes ${percent} % more CPU time than in the previous release`];
  });
}
