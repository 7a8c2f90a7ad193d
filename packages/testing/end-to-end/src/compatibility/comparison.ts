/** What the parts of the compatibility gate share. */

import { execFile } from "node:child_process";
import type { BuiltRelease } from "@kvorum/testkit";

export interface Comparison {
  readonly baseline: BuiltRelease;
  readonly candidate: BuiltRelease;
  /** Whether to include the slow checks. */
  readonly isFull: boolean;
  readonly log: (line: string) => void;
  /** Reports a check that could not run. */
  readonly skip: (reason: string) => void;
}

/** Something that the baseline does and the candidate does not. */
export interface Finding {
  /** One line that is the same in every run. */
  readonly text: string;
  readonly details?: string;
}

const PROGRAM_TIMEOUT_MS = 15 * 60_000;

/** Runs a program to its end, without input. Its status is null if it was killed. */
export function runProgram(
  program: string,
  args: readonly string[],
  { cwd, env = {} }: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv },
): Promise<{ readonly status: number | null; readonly stdout: string; readonly stderr: string }> {
  const options = {
    cwd,
    env: { ...process.env, ...env },
    timeout: PROGRAM_TIMEOUT_MS,
    maxBuffer: 1 << 28,
  };
  return new Promise((resolve, reject) => {
    const child = execFile(program, args, options, (error, stdout, stderr) => {
      if (typeof error?.code === "string") reject(error);
      else resolve({ status: child.exitCode, stdout, stderr });
    });
    child.stdin!.end();
  });
}
