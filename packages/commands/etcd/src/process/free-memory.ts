/**
 * Returns freed memory to the OS. glibc keeps freed blocks between live ones, so a burst of
 * buffers or of V8's compilations would otherwise stay resident for the life of the process. See
 * docs/decisions/0018-everyday-load.md.
 */

import { messageOf, type Timers } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/http2";
import { allocatorTrimmer } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

const INTERVAL_MS = 2500;
/**
 * A busier member would reuse the pages immediately, and pay a page fault for each. It releases them
 * only at doubling intervals, because the start of a load leaves the memory of many compilations.
 */
const MAX_UTILIZATION = 0.5;

export interface AllocatorPorts {
  readonly timers: Timers;
  /** The total time that the event loop has spent outside its wait for events. */
  activeMs(): number;
  /** @throws if the C library cannot release memory on request. */
  loadTrimmer(): () => void;
}

const systemPorts: AllocatorPorts = {
  timers: unreferencedTimers,
  activeMs: () => performance.eventLoopUtilization().active,
  loadTrimmer: allocatorTrimmer,
};

export function releaseFreeMemory(log: Pick<Logger, "debug">, ports = systemPorts): void {
  let trim: (() => void) | undefined;
  let busyCount = 0;
  const schedule = (): void => {
    const beforeMs = ports.activeMs();
    ports.timers.after(INTERVAL_MS, () => {
      try {
        trim ??= ports.loadTrimmer();
      } catch (error) {
        log.debug("cannot return free memory to the OS", { error: messageOf(error) });
        return;
      }
      const isBusy = ports.activeMs() - beforeMs >= MAX_UTILIZATION * INTERVAL_MS;
      busyCount = isBusy ? busyCount + 1 : 0;
      if (!isBusy || Number.isInteger(Math.log2(busyCount))) trim();
      schedule();
    });
  };
  schedule();
}
