/**
 * Plans the storms of a seed. A storm is a fault in which a member loses its disk or runs out of
 * disk space or memory. Storms are generated separately from the other faults, so that changing one
 * list does not affect the other.
 */

import { SeededRandom } from "@kvorum/base";

export const stormClasses = ["damage", "wipe", "noSpace", "memory", "lag"] as const;

export type StormClass = (typeof stormClasses)[number];

export interface PlannedStorm {
  readonly atMs: number;
  readonly kind: StormClass;
  readonly seed: number;
}

const EARLIEST_MS = 400;
const MEAN_PAUSE_MS = 1200;

export function drawStorms(seed: number, durationMs: number): PlannedStorm[] {
  const random = new SeededRandom(seed ^ 0x5707);
  const enabled = stormClasses.filter(() => !random.chance(1, 3));
  if (enabled.length === 0) return [];
  const count = random.below(Math.ceil(durationMs / MEAN_PAUSE_MS) + 1);
  return Array.from({ length: count }, () => ({
    atMs: EARLIEST_MS + random.below(Math.max(1, durationMs - EARLIEST_MS)),
    kind: random.pick(enabled),
    seed: random.nextUint32(),
  }));
}

/** Returns whether a fault of this kind can cause members to be replaced. */
export function costsMembers(kind: string): boolean {
  return kind === "damage" || kind === "wipe";
}
