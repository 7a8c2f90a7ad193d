/** The state of automatic maintenance, as a member publishes it to its peers and to the console. */

import type { MemberReport } from "@kvorum/server/extension";
import type { Blocker, Modes } from "./policy.ts";

export const actions = ["compact", "defragment", "disarm"] as const;

export type Action = (typeof actions)[number];

export interface PastAction {
  readonly action: Action;
  /** RFC 3339. */
  readonly time: string;
  readonly succeeded: boolean;
}

export interface SpaceSection extends Modes {
  /** `queued`: waiting for other members to defragment first. */
  readonly activity: "idle" | "blocked" | "queued" | Action;
  readonly blocker: Blocker | null;
  /** Newest first. */
  readonly recent: readonly PastAction[];
}

/** Returns null if the member is unreachable or does not run automatic maintenance. */
export function sectionOf(report: MemberReport): Partial<SpaceSection> | null {
  const section = report.state === "reported" ? report.status.sections["space"] : null;
  return typeof section === "object" ? section : null;
}
