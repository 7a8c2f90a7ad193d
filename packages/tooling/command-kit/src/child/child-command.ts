/** Runs a user's command as a child process, with this process's stdout, stderr and terminal. */

import { type ChildProcess, spawn } from "node:child_process";
import { ValueError } from "@kvorum/base";
import type { ChildResult } from "../terminal.ts";
import { type Command, invocationOf, type Variables } from "./invocation.ts";
import { ProcessTree } from "./process-tree.ts";

export { ProcessTree };

/** How long a command on Windows may take to exit after Ctrl-C. */
const WINDOWS_GRACE_MS = 30_000;

/** The signals that terminate a process by default, and that Node.js can handle. */
const TERMINATING_SIGNALS = [
  ...["SIGABRT", "SIGALRM", "SIGBREAK", "SIGHUP", "SIGINT", "SIGIO", "SIGPROF", "SIGPWR"],
  ...["SIGQUIT", "SIGSTKFLT", "SIGSYS", "SIGTERM", "SIGTRAP", "SIGUSR2", "SIGVTALRM", "SIGXCPU"],
];

export interface ChildOptions {
  readonly env: Variables;
  readonly stdin: "ignore" | "inherit";
  /** See `ProcessTree`. */
  readonly marker?: string;
}

export interface ChildCommand {
  /** Resolves when the command has exited, or could not start. Never rejects. */
  readonly exited: Promise<ChildResult>;
  /** Null if the command was rejected before it started. */
  readonly tree: ProcessTree | null;
  /** Forwards a signal that this process has received. */
  forward(signal: NodeJS.Signals): void;
}

export function startCommand(command: Command, options: ChildOptions): ChildCommand {
  let child: ChildProcess;
  try {
    const { file, args, ...rest } = invocationOf(command, options.env);
    child = spawn(file, args, { ...rest, stdio: [options.stdin, "inherit", "inherit"] });
  } catch (error) {
    if (!(error instanceof ValueError || (error instanceof Error && "code" in error))) throw error;
    return { exited: Promise.resolve(startFailure(command[0], error)), tree: null, forward() {} };
  }
  const tree = new ProcessTree(child, options.marker);
  const exited = new Promise<ChildResult>((resolve) => {
    child.on("error", (error) => {
      // A signal that cannot be delivered is also reported here, and the command keeps running.
      if (child.pid === undefined) resolve(startFailure(command[0], error));
    });
    child.on("exit", (code, signal) => resolve({ code, signal, startError: null }));
  });
  const forward = (signal: NodeJS.Signals): void => {
    if (process.platform !== "win32") child.kill(signal);
    // The console has sent the event to the command too, and any signal would kill it immediately.
    else setTimeout(() => tree.kill(), WINDOWS_GRACE_MS).unref();
  };
  return { exited, tree, forward };
}

/** Describes the failure with Go's error messages. */
function startFailure(file: string, error: NodeJS.ErrnoException): ChildResult {
  const isMissing = error.code === "ENOENT";
  const reason = error.code === "EACCES" ? "permission denied" : error.message;
  const startError =
    isMissing && !file.includes("/")
      ? `exec: ${JSON.stringify(file)}: executable file not found in $PATH`
      : `fork/exec ${file}: ${isMissing ? "no such file or directory" : reason}`;
  return { code: null, signal: null, startError, isMissing };
}

/** Keeps signals from terminating this process, until the returned function is called. */
export function ignoreSignals(): () => void {
  const ignore = (): void => {};
  for (const signal of TERMINATING_SIGNALS) process.on(signal, ignore);
  return () => {
    for (const signal of TERMINATING_SIGNALS) process.off(signal, ignore);
  };
}
