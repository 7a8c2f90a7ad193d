/** Plans the disk stalls of a seed. Each one is combined with another fault that strikes during it. */

import { SeededRandom } from "@kvorum/base";
import type { PlannedFault } from "./planned-fault.ts";

/** Stalls last for at least this long. */
export const MIN_STALL_MS = 600;
const EARLIEST_MS = 1000;
const COMPANIONS = ["crash", "partition", "membership", "maintenance", "lag"] as const;

export function drawStalls(seed: number, durationMs: number): PlannedFault[] {
  const random = new SeededRandom(seed ^ 0x57a1);
  const spanMs = durationMs - EARLIEST_MS - MIN_STALL_MS;
  if (spanMs <= 0) return [];
  return Array.from({ length: random.below(3) }, (): PlannedFault[] => {
    const atMs = EARLIEST_MS + random.below(spanMs);
    return [
      { atMs, kind: "stall", seed: random.nextUint32() },
      {
        atMs: atMs + random.below(MIN_STALL_MS),
        kind: random.pick(COMPANIONS),
        seed: random.nextUint32(),
      },
    ];
  }).flat();
}
