/**
 * Gives V8 as much space for garbage as the load needs. See docs/decisions/0014-heap-growth.md.
 *
 * Under a heavy load, the young generation grows, and full collections are spaced
 * out. Under a light load, the young generation is small, and a few megabytes of growth start
 * an incremental collection.
 */

import { constants, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { nodeOptions, processHeap, v8FlagValue } from "@kvorum/server";
import { HeapLoad } from "./heap-load.ts";
import type { V8Flag, V8Flags } from "./v8-flags.ts";

const MIB = 2 ** 20;
const GROWTH_FLAG = "heap-growing-percent";
/** The value of that flag with which V8 chooses the percentage itself. */
export const AUTOMATIC = 0;
/** The growth to allow between full collections. More has no measurable benefit. */
const GROWTH_BYTES = 64 * MIB;
/** Upper bound on the growth as a fraction of the heap limit, for small containers. */
const MAX_GROWTH_SHARE = 1 / 8;
/** A lower percentage could be less than V8 would choose. */
const MIN_PERCENT = 50;

/** A collection starts early after growth by this share of the live heap. */
const EARLY_GROWTH_SHARE = 0.4;
/** The size of the young generation under a light load. V8 counts both of its halves. */
const LIGHT_YOUNG_BYTES = 4 * MIB;
/** Under a heavy load, it grows to this size. More has no measurable benefit. */
const HEAVY_YOUNG_BYTES = 32 * MIB;
/**
 * Under a heavy load, an early collection also waits this long for each MiB of the live heap, so that
 * it takes about 1 % of the time.
 */
const HEAVY_INTERVAL_MS_PER_MIB = 150;
/** An idle process has too few collections to notice from them that its load has passed. */
const CHECK_INTERVAL_MS = 5000;

export interface HeapState {
  readonly isHeavy: boolean;
  readonly limitBytes: number;
  /** The old generation after the last full collection. */
  readonly liveBytes: number;
  /** The growth of the old generation and of buffers since then. */
  readonly grownBytes: number;
  /** The time since then. */
  readonly elapsedMs: number;
  readonly youngBytes: number;
}

/** Returns the value of `--heap-growing-percent` for an old generation of `liveBytes`. */
export function growthPercent(liveBytes: number, limitBytes: number): number {
  const growthBytes = Math.min(GROWTH_BYTES, limitBytes * MAX_GROWTH_SHARE);
  const percent = Math.round((100 * growthBytes) / liveBytes);
  return percent < MIN_PERCENT ? AUTOMATIC : percent;
}

export function heapFlags(state: HeapState): V8Flag[] {
  const { isHeavy, limitBytes, liveBytes, grownBytes, elapsedMs, youngBytes } = state;
  const percent = growthPercent(liveBytes, limitBytes);
  // A large heap is left to V8: its collections are expensive, and these savings are small next to it.
  const isSmall = percent !== AUTOMATIC;
  const mustShrink = isSmall && !isHeavy && youngBytes > 1.5 * LIGHT_YOUNG_BYTES;
  const mayCollect = !isHeavy || elapsedMs > (HEAVY_INTERVAL_MS_PER_MIB * liveBytes) / MIB;
  const mustCollect =
    mustShrink || (isSmall && mayCollect && grownBytes > EARLY_GROWTH_SHARE * liveBytes);
  const wantedYoungBytes = isHeavy ? HEAVY_YOUNG_BYTES : LIGHT_YOUNG_BYTES;
  const mayGrow = !isSmall || youngBytes < 0.75 * wantedYoungBytes;
  return [
    { name: GROWTH_FLAG, value: percent, defaultValue: AUTOMATIC },
    // After one burst of long requests, V8 would allocate all later ones in the old generation.
    { name: "allocation-site-pretenuring", value: !isSmall, defaultValue: true },
    { name: "semi-space-growth-factor", value: mayGrow ? 2 : 1, defaultValue: 2 },
    // Incremental marking starts once 1 % of the allowed growth has been used.
    { name: "incremental-marking-soft-trigger", value: mustCollect ? 1 : 0, defaultValue: 0 },
    // Only a collection that starts with this flag shrinks the young generation.
    { name: "optimize-for-size", value: mustShrink, defaultValue: false },
  ];
}

/** Adjusts V8's flags after each collection, unless the operator has set the heap's growth. */
export function fitHeapToLoad(v8: Pick<V8Flags, "set">): void {
  if (v8FlagValue(nodeOptions(), GROWTH_FLAG) !== null) return;
  const { limitBytes } = processHeap();
  const load = new HeapLoad(performance.now());
  let previous = heapSizes();
  let collected = previous;
  let collectedMs = performance.now();
  let idleMs = performance.nodeTiming.idleTime;
  const adjust = (kinds: readonly number[]): void => {
    const [nowMs, sizes] = [performance.now(), heapSizes()];
    load.idled(performance.nodeTiming.idleTime - idleMs);
    idleMs = performance.nodeTiming.idleTime;
    const minorCount = kinds.filter((kind) => kind === constants.NODE_PERFORMANCE_GC_MINOR).length;
    load.collected((minorCount * sizes.youngBytes) / 2, nowMs);
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) {
      load.collected(Math.max(0, previous.retainedBytes - sizes.retainedBytes), nowMs);
      [collected, collectedMs] = [sizes, nowMs];
    }
    // Buffers are freed in the background, so a collection's result may show only later.
    if (sizes.retainedBytes < collected.retainedBytes) collected = sizes;
    previous = sizes;
    const flags = heapFlags({
      isHeavy: load.isHeavy(nowMs),
      limitBytes,
      liveBytes: collected.oldBytes,
      grownBytes: sizes.retainedBytes - collected.retainedBytes,
      elapsedMs: nowMs - collectedMs,
      youngBytes: sizes.youngBytes,
    });
    for (const flag of flags) v8.set(flag);
  };
  new PerformanceObserver((list) => adjust(list.getEntries().map(kindOf))).observe({
    entryTypes: ["gc"],
  });
  setInterval(() => adjust([]), CHECK_INTERVAL_MS).unref();
}

function kindOf(entry: object): number {
  return (entry as { detail: { kind: number } }).detail.kind;
}

/** `retainedBytes` is the memory that only a full collection frees: the old generation and buffers. */
function heapSizes(): { youngBytes: number; oldBytes: number; retainedBytes: number } {
  let [youngBytes, oldBytes] = [0, 0];
  for (const { space_name, space_size, space_used_size } of getHeapSpaceStatistics()) {
    if (space_name === "new_space") youngBytes = space_size;
    else if (!space_name.startsWith("new_")) oldBytes += space_used_size;
  }
  return { youngBytes, oldBytes, retainedBytes: oldBytes + getHeapStatistics().external_memory };
}
