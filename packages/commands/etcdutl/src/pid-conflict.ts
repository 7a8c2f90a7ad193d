/** Lets a command read the store of a member that has the same PID, as PID 1 of two containers does. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { exitProcess, ProcessTerminal, type Terminal } from "@kvorum/command-kit";
import { wrapExpectedError } from "@kvorum/offline";
import { isReaderPidTaken } from "@kvorum/storage";

/**
 * If this process cannot acquire LMDB's reader lock, runs the whole command in a child process, which
 * has another PID, and exits with its status. Call it before the command changes any file.
 */
export async function avoidPidConflict(terminal: Terminal, storePath: string): Promise<void> {
  // With another terminal, the process's arguments are not those of the command.
  if (!(terminal instanceof ProcessTerminal) || !isReaderPidTaken(storePath)) return;
  const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
    stdio: "inherit",
  });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => child.kill(signal));
  await once(child, "exit").catch((error: unknown) => {
    throw wrapExpectedError(error);
  });
  exitProcess(child.exitCode ?? 128 + constants.signals[child.signalCode!]);
}
