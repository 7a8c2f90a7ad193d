/**
 * Detects event-loop stalls that no other code has recorded. A stall is detected when a timer fires
 * late. The kernel reports how much of the stall this thread spent waiting for a CPU. Garbage
 * collections are recorded when the runtime reports them.
 */

import { constants, PerformanceObserver } from "node:perf_hooks";
import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import type { LoopHolds } from "@kvorum/telemetry";
import type { ProcessFiles } from "./process-metrics.ts";

/**
 * The polling interval. It is short enough to distinguish consecutive stalls, and long enough that
 * its overhead is negligible on an idle member.
 */
const INTERVAL_MS = 100;
/**
 * A timer that is less late than this was not delayed by a stall or by other processes. The check
 * then skips reading the kernel's statistics, which would cost an idle member a fifth of its CPU
 * time.
 */
const ON_TIME_MS = 3;
/** The statistics are read at least this often, so that short waits do not add up unnoticed. */
const MAX_UNREAD_MS = 2000;

export interface LoopWatchPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly files: ProcessFiles;
  readonly onFullCollection?: () => void;
}

/** @returns a function that stops monitoring */
export function watchLoop(holds: LoopHolds, ports: LoopWatchPorts): () => void {
  const { clock, timers, files } = ports;
  const collections = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      holds.note("garbage_collection", entry.duration);
      const { kind } = (entry as object as { detail: { kind: number } }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) ports.onFullCollection?.();
    }
  });
  collections.observe({ entryTypes: ["gc"] });

  let timer: TimerHandle;
  let notedMs = holds.notedMs;
  let waitedMs = processorWaitMs(files);
  let readMs = clock.monotonicMs();
  const watch = (nowMs: number): void => {
    notedMs = holds.notedMs;
    timer = timers.after(INTERVAL_MS, () => {
      const firedMs = clock.monotonicMs();
      const lateMs = firedMs - nowMs - INTERVAL_MS;
      if (lateMs < ON_TIME_MS && firedMs - readMs < MAX_UNREAD_MS) watch(firedMs);
      // Wait until the end of this event-loop iteration, when the runtime reports garbage
      // collections.
      else timer = timers.soon(() => attribute(lateMs));
    });
  };
  const attribute = (lateMs: number): void => {
    const waitedNowMs = processorWaitMs(files);
    const unknownMs = lateMs - (holds.notedMs - notedMs);
    const withoutProcessorMs = Math.min(unknownMs, waitedNowMs - waitedMs);
    holds.note("no_processor", withoutProcessorMs);
    holds.note("other", unknownMs - withoutProcessorMs);
    waitedMs = waitedNowMs;
    readMs = clock.monotonicMs();
    watch(readMs);
  };
  watch(readMs);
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
