/**
 * Shortens the member's scheduler time slice. On a busy host, a member that wakes up must wait for
 * another process's time slice to finish, and this happens several times per request. Since Linux
 * 6.12, a thread with a shorter slice is scheduled first, without getting a larger CPU share. See
 * docs/decisions/0010-early-optimisation.md.
 */

import { readFileSync } from "node:fs";
import type { Timers } from "@kvorum/base";
import { currentNiceness, mayFilterKill } from "@kvorum/base/host";
import { unreferencedTimers } from "@kvorum/http2";
import { shortenTimeSlice } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

/**
 * Half of the kernel's default time slice on a two-CPU host. This is long enough to handle one
 * request.
 */
const SLICE_NS = 700_000;
const CHECK_INTERVAL_MS = 2000;
/** Run-queue wait time is ignored if less than this accumulates between two checks. */
const NOTABLE_WAIT_NS = 50_000_000;

export interface SchedulerPorts {
  readonly timers: Timers;
  niceness(): number;
  /** Reads a file in /proc/self. Returns null if the system does not have it. */
  read(name: "status" | "schedstat"): string | null;
  /** Returns false if the time slice was not changed. */
  shorten(sliceNs: number): boolean;
}

const systemPorts: SchedulerPorts = {
  timers: unreferencedTimers,
  niceness: currentNiceness,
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
 * Requests shorter time slices once the main thread has spent more time waiting for a CPU than
 * running. The request is deferred until then because the binding to the C library takes over 10 ms
 * to load.
 */
export function shortenSlicesWhenBusy(
  log: Pick<Logger, "info">,
  ports: SchedulerPorts = systemPorts,
): void {
  // A member without raised priority gains nothing, and a seccomp filter may kill the process for
  // this system call.
  const status = ports.read("status");
  if (ports.niceness() >= 0 || status === null || mayFilterKill(status)) return;
  const check = (before: { ranNs: number; waitedNs: number }): void => {
    const [ranNs = 0, waitedNs = 0] = (ports.read("schedstat") ?? "").split(" ").map(Number);
    if (waitedNs - before.waitedNs < Math.max(NOTABLE_WAIT_NS, ranNs - before.ranNs)) {
      ports.timers.after(CHECK_INTERVAL_MS, () => check({ ranNs, waitedNs }));
      return;
    }
    try {
      if (ports.shorten(SLICE_NS)) log.info("the host is busy; using shorter time slices");
    } catch (error) {
      log.info("failed to set the scheduler time slice", { error: String(error) });
    }
  };
  check({ ranNs: 0, waitedNs: 0 });
}
