/** Decides whether an instance is listed. Owners, checkers and readers all use this rule. */

import { type Check, HEALTH_STATES, type HealthState, isProbedCheck } from "./check.ts";
import { type Definition, type Drain, listingOf } from "./definition.ts";
import { encodeListing } from "./listing.ts";
import {
  type CheckResult,
  type CheckStatus,
  type Health,
  isAgentRecord,
  type NodeRecord,
} from "./records.ts";

export interface InstanceFacts {
  readonly definition: Definition;
  readonly health: Health | null;
  /** By check ID. */
  readonly beats: ReadonlyMap<string, CheckResult>;
  /** Null if the instance's node has no record and no checks. */
  readonly node: NodeRecord | null;
  readonly nodeDrain: Drain | null;
}

export interface Assessment {
  /**
   * The worst state among the checks of the instance and of its node. Always critical during a flap
   * damping hold.
   */
  readonly state: HealthState;
  /** One status for each check of the definition, in the same order. */
  readonly checks: readonly CheckStatus[];
  /**
   * The reasons why the instance is drained or not passing, most important first. Empty if the
   * instance is passing and not drained.
   */
  readonly reasons: readonly string[];
  /** The value that the listing should have, or null if the instance should not be listed. */
  readonly listingValue: string | null;
}

export function worstState(results: readonly { readonly state: HealthState }[]): HealthState {
  return HEALTH_STATES.findLast((one) => results.some(({ state }) => state === one)) ?? "passing";
}

export function assess(facts: InstanceFacts): Assessment {
  const { definition, health, node, nodeDrain } = facts;
  const { drain } = definition;
  const checks = definition.checks.map((check) => statusOf(check, facts));
  const nodeChecks = node?.checks ?? [];
  const isHeld = (health?.heldUntilMs ?? 0) > 0;
  const lacksAgent = definition.needsAgent === true && !isAgentRecord(node);
  const state = isHeld || lacksAgent ? "critical" : worstState([...checks, ...nodeChecks]);
  const reasons: string[] = [];
  const add = (subject: string, reason: string): void =>
    void reasons.push(reason === "" ? subject : `${subject}: ${reason}`);
  if (drain !== null) add("drained", drain.reason);
  if (nodeDrain !== null) add(`node ${definition.node} is drained`, nodeDrain.reason);
  if (lacksAgent) add(`the agent of node ${definition.node} is not running`, "");
  for (const bad of ["critical", "warning"]) {
    for (const one of checks) if (one.state === bad) add(`check ${one.id} is ${bad}`, one.reason);
    for (const one of nodeChecks)
      if (one.state === bad)
        add(`check ${one.id} of node ${definition.node} is ${bad}`, one.reason);
  }
  if (isHeld) add("flapping", "the instance must stay healthy for a while before it is listed");
  const isListed = state !== "critical" && drain === null && nodeDrain === null;
  const listingValue = isListed ? encodeListing(listingOf(definition, state === "warning")) : null;
  return { state, checks, reasons, listingValue };
}

/**
 * Returns the status of a check. For a TTL check, the status is read directly from its heartbeat
 * key, so a heartbeat is visible before the checker has seen it.
 */
function statusOf(check: Check, { health, beats }: InstanceFacts): CheckStatus {
  const { id } = check;
  const stored = health?.checks.find((one) => one.id === id);
  if (isProbedCheck(check))
    return stored ?? { id, state: check.initialState, reason: "not checked yet", sinceMs: 0 };
  const { state, reason }: CheckResult =
    check.type === "static"
      ? { state: check.initialState, reason: check.reason }
      : (beats.get(id) ?? {
          state: "critical",
          reason: `no heartbeat in the last ${check.ttlSeconds} s`,
        });
  return { id, state, reason, sinceMs: stored?.state === state ? stored.sinceMs : 0 };
}
