/**
 * Compares the CPU time per request of two builds, to detect regressions. Unlike in the load cases,
 * both members stay running and warm, and they are loaded at the same time on the same CPU. The speed
 * of a virtual CPU can change by a third within a second, and such changes then affect both alike.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { findProgram, MemberProcess } from "@kvorum/testkit";
import { CPU_CASE, cpuCases } from "./bench-cases.ts";
import {
  type ComparisonOptions,
  measureCase,
  memberOptions,
  memberTarget,
  prefillPlan,
} from "./comparison.ts";
import { runLoadProcess } from "./load-process.ts";

/** The first window is not measured. Its duration is `warmUpMs` multiplied by this factor. */
const FIRST_WINDOW_FACTOR = 6;
/** The same factor for the measured windows. */
const WINDOW_FACTOR = 3;

export async function compareCpu(options: ComparisonOptions): Promise<void> {
  const { warmUpMs } = options;
  const members: MemberProcess[] = [];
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
    const first = { ...windows, durationMs: FIRST_WINDOW_FACTOR * warmUpMs, log: () => {} };
    for (const benchCase of cpuCases) {
      const measure = async (member: MemberProcess) =>
        (await measureCase(memberTarget(member), benchCase, windows))
          .filter((figure) => figure.name === "CPU")
          .map((figure) => ({ ...figure, name: benchCase.name }));
      await Promise.all(members.map((one) => measureCase(memberTarget(one), benchCase, first)));
      for (let round = 0; round < options.rounds; round++) {
        await Promise.all(
          members.map((member) => {
            const trial = { case: CPU_CASE, server: member.command.label, round };
            return options.recorder.measure(trial, () => measure(member));
          }),
        );
      }
    }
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
