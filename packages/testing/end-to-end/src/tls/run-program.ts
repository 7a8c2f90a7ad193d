/** Runs commands such as etcdctl and curl to completion. */

import { execFile } from "node:child_process";
import { endInput } from "@kvorum/testkit";

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs a command and resolves even if the command fails. The exit code is reported as -1 if the
 * command does not exit within 20 s.
 */
export function runProgram(
  argv: readonly [string, ...string[]],
  input = "",
  environment: { readonly [name: string]: string } = {},
): Promise<Output> {
  const [program, ...args] = argv;
  return new Promise((resolve) => {
    const child = execFile(
      program,
      args,
      {
        env: { PATH: process.env["PATH"] ?? "", ETCDCTL_API: "3", ...environment },
        timeout: 20_000,
      },
      (error, stdout, stderr) => {
        const code = error === null ? 0 : typeof error.code === "number" ? error.code : -1;
        resolve({ code, stdout, stderr });
      },
    );
    endInput(child, input);
  });
}
