/** Log messages and metrics that report memory pressure to the operator. */

import type { Clock } from "@kvorum/base";
import type { Counter, Labelled, Logger } from "@kvorum/telemetry";
import { HEAP_USES, type Heap, type HeapUse } from "./heap-budget.ts";

const WARNING_INTERVAL_MS = 60_000;
/** A v2 store that is larger than this fraction of the heap limit might fail to load. */
const OVERSIZED_V2_SHARE = 0.5;
const REMEDY =
  "raise the container's memory limit, or set NODE_OPTIONS=--max-old-space-size=MIB to a larger heap";

/** Returns a callback that counts every rejection and logs at most one per minute. */
export function rejectionReporter(options: {
  readonly heap: Heap;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly logger: Pick<Logger, "warn">;
  readonly counters: Labelled<Counter>;
}): (use: HeapUse) => void {
  const { heap, clock, logger, counters } = options;
  // Start at zero, so that an alert on the increase sees the first rejection.
  for (const use of HEAP_USES) counters.child(use);
  let nextWarningMs = Number.NEGATIVE_INFINITY;
  return (use) => {
    counters.child(use).increment();
    const nowMs = clock.monotonicMs();
    if (nowMs < nextWarningMs) return;
    nextWarningMs = nowMs + WARNING_INTERVAL_MS;
    logger.warn("rejecting requests because the heap is near its limit", {
      kind: use,
      "heap-used-bytes": heap.usedBytes(),
      "heap-limit-bytes": heap.limitBytes,
      remedy: REMEDY,
    });
  };
}

/**
 * Returns a callback for `onV2Loading` that warns once if the v2 store may not fit in the heap. If
 * V8 then aborts the process, the last log line names the cause. Loading continues after the
 * warning, because it may still succeed.
 */
export function oversizedV2Warning(
  heap: Heap,
  logger: Pick<Logger, "warn" | "flush">,
): (sizeBytes: number) => void {
  let hasWarned = false;
  return (sizeBytes) => {
    if (hasWarned || sizeBytes < heap.limitBytes * OVERSIZED_V2_SHARE) return;
    hasWarned = true;
    logger.warn("the v2 store needs more than half of the heap and may not fit", {
      "heap-limit-bytes": heap.limitBytes,
      remedy: `${REMEDY}; then delete v2 keys`,
    });
    logger.flush();
  };
}
