/** The V8 heap of this process. */

import { getHeapStatistics } from "node:v8";
import { measureMemory } from "node:vm";
import type { Heap } from "./heap-budget.ts";

const MIB = 2 ** 20;
/** V8 reserves three semi-spaces for the young generation. */
const SEMI_SPACES = 3;
/** The largest default semi-space size among the supported Node.js versions. */
const MAX_DEFAULT_SEMI_SPACE_MIB = 64;
/** By default, a semi-space has at most a sixteenth of the size of the old generation. */
const MIN_DEFAULT_OLD_SHARE = 16 / (16 + SEMI_SPACES);

/** The Node.js options of this process, in increasing order of precedence. */
export function nodeOptions(): readonly string[] {
  return [...(process.env["NODE_OPTIONS"] ?? "").split(/\s+/), ...process.execArgv];
}

/** The effective value of a numeric V8 flag such as `max-old-space-size`, or null if it is unset. */
export function v8FlagValue(options: readonly string[], name: string): number | null {
  const prefix = `--${name}=`;
  const option = options
    .map((text) => text.replaceAll("_", "-").replaceAll('"', ""))
    .findLast((text) => text.startsWith(prefix));
  const value = Number(option?.slice(prefix.length));
  return value > 0 ? value : null;
}

/**
 * Returns the size limit of the old generation, which holds all long-lived state. V8 reports only
 * the combined limit of both generations, so the size of the young generation is subtracted. If no
 * flag sets the size of the young generation, a conservative estimate is used.
 * @param isStandalone - no application can have hidden an option by changing NODE_OPTIONS.
 */
export function oldGenerationBytes(
  heapSizeLimit: number,
  options: readonly string[],
  isStandalone = false,
): number {
  const oldMib = v8FlagValue(options, "max-old-space-size");
  const semiMib = v8FlagValue(options, "max-semi-space-size");
  // An application may have changed NODE_OPTIONS for its child processes, so trust the flag only if
  // it is below the limit that V8 reports.
  if (oldMib !== null && oldMib * MIB < heapSizeLimit) return oldMib * MIB;
  const youngBytes = SEMI_SPACES * (semiMib ?? MAX_DEFAULT_SEMI_SPACE_MIB) * MIB;
  const minShare = isStandalone && semiMib === null ? MIN_DEFAULT_OLD_SHARE : 1 / 2;
  return Math.max(heapSizeLimit - youngBytes, heapSizeLimit * minShare);
}

export function processHeap(): Heap {
  const isSea = process.getBuiltinModule("node:sea").isSea();
  return {
    limitBytes: oldGenerationBytes(getHeapStatistics().heap_size_limit, nodeOptions(), isSea),
    usedBytes: () => getHeapStatistics().used_heap_size,
    // This is the only public API that starts an incremental collection. A blocking collection of a
    // large heap takes longer than an election timeout.
    collect: async () => void (await measureMemory({ execution: "eager" })),
  };
}
