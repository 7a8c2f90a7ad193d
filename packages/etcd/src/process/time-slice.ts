/**
 * On a busy machine a member that wakes up waits until a neighbour's time slice is over, several times
 * for each request. Since Linux 6.12 a thread with a shorter slice goes first, and gets no larger share
 * for it. docs/decisions/0010-early-optimisation.md.
 */

import { readFileSync } from "node:fs";
import { getPriority } from "node:os";
import type { Timers } from "@kvorum/base";
import { systemTimers } from "@kvorum/http2";
import { shortenTimeSlice } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

/** Half of the kernel's own on two processors, and enough for a lone request. */
const SLICE_NS = 700_000;
const CHECK_INTERVAL_MS = 2000;
/** Shorter waits between two checks are nobody's trouble. */
const NOTABLE_WAIT_NS = 50_000_000;

export interface SchedulerPorts {
  readonly timers: Timers;
  niceness(): number;
  /** A file of /proc/self; null where the system has none. */
  read(name: "status" | "schedstat"): string | null;
  /** False where the slice stays as it is. */
  shorten(sliceNs: number): boolean;
}

const systemPorts: SchedulerPorts = {
  timers: systemTimers,
  niceness: () => getPriority(),
  read: (name) => {
    try {
      return readFileSync(`/proc/self/${name}`, "latin1");
    } catch {
      return null;
    }
  },
  shorten: shortenTimeSlice,
};

/**
 * Asks for short slices once the main thread has waited for a processor longer than it has run. Not
 * before, since the way to the C library takes over 10 ms to load.
 */
export function shortenSlicesWhenBusy(
  log: Pick<Logger, "info">,
  ports: SchedulerPorts = systemPorts,
): void {
  // A member that ranks like its neighbours gains nothing, and a seccomp filter may kill for the call.
  if (ports.niceness() >= 0 || !/^Seccomp:\s+0$/m.test(ports.read("status") ?? "")) return;
  const check = (before: { ranNs: number; waitedNs: number }): void => {
    const [ranNs = 0, waitedNs = 0] = (ports.read("schedstat") ?? "").split(" ").map(Number);
    if (waitedNs - before.waitedNs < Math.max(NOTABLE_WAIT_NS, ranNs - before.ranNs)) {
      ports.timers.after(CHECK_INTERVAL_MS, () => check({ ranNs, waitedNs }));
      return;
    }
    try {
      if (ports.shorten(SLICE_NS)) log.info("the machine is busy; running in shorter time slices");
    } catch (error) {
      log.info("the time slice of the process stays as it is", { error: String(error) });
    }
  };
  check({ ranNs: 0, waitedNs: 0 });
}
