/**
 * Runs V8's first garbage collection while no request is waiting. See
 * docs/decisions/0010-early-optimisation.md.
 */

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/**
 * Above this heap size, V8 has already run its first collections, and an explicit collection would
 * be slow.
 */
const MAX_HEAP_BYTES = 32 << 20;

/**
 * Collects the garbage from startup. Otherwise, when the first requests fill the young generation,
 * V8 would copy the surviving objects twice and mark them once. One explicit collection takes a
 * third of that time. Returns false if no collection ran.
 */
export function collectStartGarbage(): boolean {
  if (getHeapStatistics().used_heap_size > MAX_HEAP_BYTES) return false;
  const collect = loadCollector();
  collect?.();
  return collect !== undefined;
}

/** Returns a function that runs a full, blocking garbage collection, if V8 provides one. */
export function loadCollector(): (() => void) | undefined {
  // `gc` is a global in contexts that are created while this flag is set.
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("globalThis.gc") as (() => void) | undefined;
  setFlagsFromString("--no-expose-gc");
  return collect;
}
