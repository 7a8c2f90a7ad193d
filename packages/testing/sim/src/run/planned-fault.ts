/** A planned fault: its time, its kind and the seed for its random choices. */

import type { StormClass } from "./storm-plan.ts";

export const faultClasses = [
  "partition",
  "crash",
  "crashPoint",
  "pause",
  "clock",
  "disk",
  "membership",
  "maintenance",
] as const;

/**
 * The class of a fault. `version` faults are planned with the members' versions, and `auth` faults
 * with the users. These, and `stall`, `failover` and `absentVoter` faults, are planned separately from
 * the other classes.
 */
export type FaultClass =
  (typeof faultClasses)[number] | "version" | "auth" | "stall" | "failover" | "absentVoter";

export interface PlannedFault {
  readonly atMs: number;
  readonly kind: FaultClass | StormClass;
  /** Seed for all of the fault's random choices. */
  readonly seed: number;
}
