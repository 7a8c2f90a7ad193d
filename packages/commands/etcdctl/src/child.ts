/** Describes how a child process exited, using Go's wording. */

import { constants } from "node:os";
import type { ChildResult } from "@kvorum/command-kit";

const SIGNAL_NAMES: { readonly [signal: string]: string } = {
  SIGABRT: "aborted",
  SIGALRM: "alarm clock",
  SIGBUS: "bus error",
  SIGFPE: "floating point exception",
  SIGHUP: "hangup",
  SIGILL: "illegal instruction",
  SIGINT: "interrupt",
  SIGKILL: "killed",
  SIGPIPE: "broken pipe",
  SIGQUIT: "quit",
  SIGSEGV: "segmentation fault",
  SIGTERM: "terminated",
  SIGTRAP: "trace/breakpoint trap",
};

/** Returns a description of the child's failure, or null if it exited successfully. */
export function childProblem(result: ChildResult): string | null {
  if (result.startError !== null) return result.startError;
  if (result.signal !== null) {
    const number = (constants.signals as { readonly [name: string]: number })[result.signal];
    return `signal: ${SIGNAL_NAMES[result.signal] ?? `signal ${number ?? result.signal}`}`;
  }
  return result.code === 0 ? null : `exit status ${result.code}`;
}

/** Returns this process's environment, overridden by `added`. */
export function childEnvironment(
  own: {
    readonly env: { readonly [name: string]: string | undefined };
    readonly envNames: readonly string[];
  },
  added: { readonly [name: string]: string },
): { readonly [name: string]: string } {
  const result: { [name: string]: string } = {};
  for (const name of own.envNames) result[name] = own.env[name] ?? "";
  return { ...result, ...added };
}
