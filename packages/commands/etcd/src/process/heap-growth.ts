/**
 * Spaces out V8's full garbage collections while the heap is small. See
 * docs/decisions/0014-heap-growth.md.
 *
 * V8 starts a full collection when the old generation has grown by a percentage of its live size,
 * and it counts new ArrayBuffers toward that growth. A member's heap is small and its data passes
 * through ArrayBuffers, so under write load V8 would mark the whole heap twice a second.
 */

import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics } from "node:v8";
import { nodeOptions, processHeap, v8FlagValue } from "@kvorum/server-core";
import type { V8Flags } from "./v8-flags.ts";

const FLAG = "heap-growing-percent";
/** The value of the flag with which V8 chooses the percentage itself. */
export const AUTOMATIC = 0;
/** The growth to allow between full collections. More has no measurable benefit. */
const GROWTH_BYTES = 64 * 2 ** 20;
/** Upper bound on the growth as a fraction of the heap limit, for small containers. */
const MAX_GROWTH_SHARE = 1 / 8;
/** A lower percentage could be less than V8 would choose. */
const MIN_PERCENT = 50;

/** Returns the value of `--heap-growing-percent` for an old generation of `liveBytes`. */
export function growthPercent(liveBytes: number, limitBytes: number): number {
  const growthBytes = Math.min(GROWTH_BYTES, limitBytes * MAX_GROWTH_SHARE);
  const percent = Math.round((100 * growthBytes) / liveBytes);
  return percent < MIN_PERCENT ? AUTOMATIC : percent;
}

/** Sets the percentage after each full collection, unless the operator has set it. */
export function spaceOutCollections(v8: V8Flags): void {
  if (v8FlagValue(nodeOptions(), FLAG) !== null) return;
  const { limitBytes } = processHeap();
  new PerformanceObserver((list) => {
    if (!list.getEntries().some(isFullCollection)) return;
    v8.set({ name: FLAG, value: growthPercent(oldBytes(), limitBytes), defaultValue: AUTOMATIC });
  }).observe({ entryTypes: ["gc"] });
}

function isFullCollection(entry: object): boolean {
  const { detail } = entry as { detail: NodeGCPerformanceDetail };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

function oldBytes(): number {
  return getHeapSpaceStatistics()
    .filter((space) => !space.space_name.startsWith("new_"))
    .reduce((sum, space) => sum + space.space_used_size, 0);
}
