import { closeSync, readdirSync, readlinkSync } from "node:fs";
import { exitProcess } from "@kvorum/base/exit-process";
import { exitImmediately } from "@kvorum/server";

const LAST_STANDARD_STREAM = 2;

/**
 * Exits after a failure. `process.exit()` waits for the I/O threads, so a member that has failed
 * because its disk hangs would keep its ports and locks instead of being restarted.
 */
export function exitAfterFailure(exitCode: number): never {
  closeSockets();
  exitImmediately(exitCode);
  exitProcess(exitCode);
}

/**
 * The kernel keeps a process's descriptors open until its last thread has exited, and a thread that
 * waits for a hung disk cannot. Clients and peers would stay connected to a dead member.
 */
function closeSockets(): void {
  let descriptors: number[];
  try {
    descriptors = readdirSync("/proc/self/fd").map(Number);
  } catch {
    // Without /proc, the sockets close when the process has exited.
    return;
  }
  for (const descriptor of descriptors.filter((number) => number > LAST_STANDARD_STREAM)) {
    try {
      if (readlinkSync(`/proc/self/fd/${descriptor}`).startsWith("socket:")) closeSync(descriptor);
    } catch {
      // It is already closed, like the descriptor of the listing.
    }
  }
}
