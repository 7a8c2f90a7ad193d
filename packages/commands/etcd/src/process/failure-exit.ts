import { exitProcess } from "@kvorum/base/exit-process";
import { exitImmediately } from "@kvorum/server-core";

/**
 * Exits after a failure. `process.exit()` waits for the I/O threads, so a member that has failed
 * because its disk hangs would keep its ports and locks instead of being restarted.
 */
export function exitAfterFailure(exitCode: number): never {
  exitImmediately(exitCode);
  exitProcess(exitCode);
}
