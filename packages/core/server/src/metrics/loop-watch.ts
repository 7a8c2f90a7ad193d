/**
 * Detects event-loop stalls that no other code has recorded. A stall is detected when a timer fires
 * late. The kernel reports how much of the stall this thread spent waiting for a CPU. Garbage
 * collections are recorded when the runtime reports them.
 */

import { PerformanceObserver } from "node:perf_hooks";
import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { LoopHolds } from "@kvorum/telemetry";
import type { ProcessFiles } from "./process-metrics.ts";

/**
 * The polling interval. It is short enough to distinguish consecutive stalls, and long enough that
 * its overhead is negligible on an idle member.
 */
const INTERVAL_MS = 100;

export interface LoopWatchPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly files: ProcessFiles;
}

/** @returns a function that stops monitoring */
export function watchLoop(holds: LoopHolds, ports: LoopWatchPorts): () => void {
  const { clock, timers, files } = ports;
  const collections = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) holds.note("garbage_collection", duration);
  });
  collections.observe({ entryTypes: ["gc"] });

  let timer: TimerHandle;
  let notedMs = holds.notedMs;
  let waitedMs = processorWaitMs(files);
  const watch = (): void => {
    const dueMs = clock.monotonicMs() + INTERVAL_MS;
    timer = timers.after(INTERVAL_MS, () => {
      const lateMs = clock.monotonicMs() - dueMs;
      // Wait until the end of this event-loop iteration, when the runtime reports garbage
      // collections.
      timer = timers.soon(() => {
        const waitedNowMs = processorWaitMs(files);
        const unknownMs = lateMs - (holds.notedMs - notedMs);
        const withoutProcessorMs = Math.min(unknownMs, waitedNowMs - waitedMs);
        holds.note("no_processor", withoutProcessorMs);
        holds.note("other", unknownMs - withoutProcessorMs);
        notedMs = holds.notedMs;
        waitedMs = waitedNowMs;
        watch();
      });
    });
  };
  watch();
  return () => {
    timer.cancel();
    collections.disconnect();
  };
}

/**
 * Returns the total time that the main thread was runnable but not running, or 0 if the kernel does
 * not report it.
 */
function processorWaitMs(files: ProcessFiles): number {
  try {
    return Number(files.read("/proc/self/schedstat").split(" ")[1]) / 1e6 || 0;
  } catch {
    return 0;
  }
}
