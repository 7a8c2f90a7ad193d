/**
 * Implements --nice, the member's scheduling priority. A member needs the CPU in frequent, short
 * bursts, and on a busy host each burst waits in the run queue.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { setPriority } from "node:os";
import { messageOf } from "@kvorum/base";
import { currentNiceness, isSetPriorityUnsafe } from "@kvorum/base/host";
import { DEFAULT_NICENESS } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

/**
 * The OS interface for reading and setting the priority. The setters throw if the OS denies the
 * change.
 */
export interface Priorities {
  current(): number;
  /** Whether a system call filter may kill the process for a change. */
  isFiltered?(): boolean;
  setThreadNiceness(niceness: number): void;
  setSessionNiceness(niceness: number): void;
}

/**
 * On Linux, priority is per thread and is inherited by new threads. V8's background threads already
 * exist and keep their original priority. This is intended: they compile hot code, and with a
 * raised priority they would take CPU time from the member.
 */
const systemPriorities: Priorities = {
  current: currentNiceness,
  isFiltered: isSetPriorityUnsafe,
  setThreadNiceness: setPriority,
  setSessionNiceness: setSessionPriority,
};

/**
 * Sets the niceness of this process's session. If Linux groups processes by session (sched(7),
 * "autogroup"), a process's niceness applies only within its session, and each session gets an
 * equal CPU share.
 *
 * If the member runs as a service, it has a dedicated session, and this function sets that
 * session's niceness. If the member was started from a shell, it shares the shell's session, which
 * is left unchanged.
 */
function setSessionPriority(niceness: number): void {
  if (process.platform !== "linux") return;
  if (sessionOf(readFileSync("/proc/self/stat", "latin1")) !== process.pid) return;
  try {
    writeFileSync("/proc/self/autogroup", String(niceness), { flag: "r+" });
  } catch (error) {
    // The file does not exist on kernels without autogroups.
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

/**
 * Parses the session ID from /proc/PID/stat. The command name in parentheses may contain any
 * character.
 */
export function sessionOf(stat: string): number {
  const [, , , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return Number(session);
}

/**
 * Sets the process priority. Call this before starting more threads, because they inherit the
 * priority. The default niceness does not override a priority set by the parent, such as nice(1) or
 * a systemd unit. If the OS denies a change, the failure is only logged.
 */
export function applyNiceness(
  niceness: number,
  log: Pick<Logger, "info" | "warn">,
  priorities: Priorities = systemPriorities,
): void {
  const isDefault = niceness === DEFAULT_NICENESS;
  if (niceness === 0 || (isDefault && priorities.current() !== 0)) return;
  if (isDefault && priorities.isFiltered?.()) {
    log.info("not raising the process priority, because a system call filter is active");
    return;
  }
  const attempt = (rank: (niceness: number) => void, failureMessage: string): boolean => {
    try {
      rank(niceness);
      return true;
    } catch (error) {
      log[isDefault ? "info" : "warn"](failureMessage, {
        nice: niceness,
        error: messageOf(error),
      });
      return false;
    }
  };
  if (attempt(priorities.setThreadNiceness, "failed to set process priority")) {
    attempt(priorities.setSessionNiceness, "process priority applies only within its session");
  }
}
