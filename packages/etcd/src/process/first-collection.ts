/** V8's first garbage collections, at a time when nobody waits. docs/decisions/0010-early-optimisation.md. */

import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** A larger heap has had them, and another one would take long. */
const MAX_HEAP_BYTES = 32 << 20;

/**
 * What a start leaves behind is copied twice and marked once, as soon as the first requests have filled
 * the young generation. One collection does that in a third of the time. False: there was none.
 */
export function collectStartGarbage(): boolean {
  if (getHeapStatistics().used_heap_size > MAX_HEAP_BYTES) return false;
  // The function is a global of contexts that are made under this flag.
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("globalThis.gc") as (() => void) | undefined;
  setFlagsFromString("--no-expose-gc");
  collect?.();
  return collect !== undefined;
}
