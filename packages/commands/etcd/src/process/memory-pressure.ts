/**
 * Frees garbage before the kernel kills the process for it. V8 and glibc ignore the memory limit when
 * they decide to free buffers, and together keep over 100 MB of them in a busy member.
 */

import { readFileSync } from "node:fs";
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { messageOf } from "@kvorum/base";
import { allocatorTrimmer, processMemoryLimit } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";
import { loadCollector } from "./first-collection.ts";
import type { V8Flags } from "./v8-flags.ts";

/** Above these shares of the limit, free pages are released, and garbage is collected. */
const TRIM_SHARE = 1 / 2;
const COLLECT_SHARE = 11 / 16;
/** Both repeat only after growth by this share, so that live data cannot cause a loop. */
const GROWTH_SHARE = 1 / 16;
/**
 * Near the limit, that much garbage may not fit. The allowed growth is then this share of the free
 * memory, but at least MIN_GROWTH_SHARE of the limit.
 */
const FREE_GROWTH_SHARE = 1 / 6;
const MIN_GROWTH_SHARE = 1 / 64;
/** A blocking collection of a larger heap could cause an election. */
const MAX_COLLECTED_HEAP_BYTES = 192 << 20;
/** Buffers can take this much between collections. With less free memory, polls follow each collection. */
const POLLED_BYTES = 160 << 20;
const POLLS = 100;
const POLL_MS = 5;

export interface MemoryPorts {
  anonymousBytes(): number;
  heapBytes(): number;
  trim(): void;
  collect(): void;
}

/** Returns the function to call whenever the process has allocated some megabytes. */
export function memoryPressureCheck(limitBytes: number, ports: MemoryPorts): () => void {
  let lowBytes = 0;
  return () => {
    const bytes = ports.anonymousBytes();
    lowBytes = Math.min(lowBytes, bytes);
    const growthBytes = Math.max(
      MIN_GROWTH_SHARE * limitBytes,
      Math.min(GROWTH_SHARE * limitBytes, FREE_GROWTH_SHARE * (limitBytes - lowBytes)),
    );
    if (bytes < Math.max(TRIM_SHARE * limitBytes, lowBytes + growthBytes)) return;
    ports.trim();
    const isNearLimit = ports.anonymousBytes() > COLLECT_SHARE * limitBytes;
    if (isNearLimit && ports.heapBytes() < MAX_COLLECTED_HEAP_BYTES) {
      ports.collect();
      ports.trim();
    }
    lowBytes = ports.anonymousBytes();
  };
}

/** Checks the memory after each garbage collection, if the process has a limit. */
export function watchMemoryPressure(v8: Pick<V8Flags, "set">, log: Pick<Logger, "debug">): void {
  const limitBytes = processMemoryLimit();
  if (limitBytes === Infinity) return;
  let trim: (() => void) | undefined;
  let collect: (() => void) | undefined;
  const check = memoryPressureCheck(limitBytes, {
    anonymousBytes,
    heapBytes: () => getHeapStatistics().used_heap_size,
    trim: () => {
      // A background thread that gets no CPU time would free the buffers too late.
      v8.set({ name: "concurrent-array-buffer-sweeping", value: false, defaultValue: true });
      (trim ??= loadTrimmer(log))();
    },
    collect: () => (collect ??= loadCollector())?.(),
  });
  let pollsLeft = 0;
  const poll = (): void => {
    check();
    if (--pollsLeft > 0) setTimeout(poll, POLL_MS).unref();
  };
  new PerformanceObserver(() => {
    const isPolling = pollsLeft > 0;
    pollsLeft = limitBytes - anonymousBytes() < POLLED_BYTES ? POLLS : 1;
    if (!isPolling) poll();
  }).observe({ entryTypes: ["gc"] });
}

function loadTrimmer(log: Pick<Logger, "debug">): () => void {
  try {
    return allocatorTrimmer();
  } catch (error) {
    log.debug("cannot return free memory to the OS", { error: messageOf(error) });
    return () => {};
  }
}

/** The resident size would also include the store's pages, which the kernel can reclaim. */
function anonymousBytes(): number {
  try {
    return (
      1024 *
      Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))?.[1] ?? 0)
    );
  } catch {
    // A sandbox may hide the file, or no descriptor may be free. The check is then skipped.
    return 0;
  }
}
