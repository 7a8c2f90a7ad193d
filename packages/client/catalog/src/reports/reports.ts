/** The JSON that the plain API and `kvorum service|node -w json` both produce. */

import { assignedChecker } from "../checking/assignment.ts";
import type { Check, HealthState } from "../model/check.ts";
import type { Drain } from "../model/definition.ts";
import type { CheckStatus } from "../model/records.ts";
import { withoutQuery } from "../model/secrets.ts";
import type { CatalogView } from "../view/catalog-view.ts";
import type { CatalogNode, Instance } from "../view/instance.ts";

export const INCOMPLETE_CATALOG =
  "the catalog exceeds its memory limits, so some of its keys are ignored; list them with 'etcdctl get --prefix kvorum/catalog/', and remove instances with 'kvorum service deregister'";

export interface CheckReport extends CheckStatus {
  readonly type: Check["type"];
  readonly name: string;
  /** The URL, without its query, or the address of a network check. Empty for other kinds of checks. */
  readonly target: string;
}

export interface InstanceReport
  extends Pick<
    Instance,
    "service" | "id" | "datacenter" | "address" | "weight" | "tags" | "metadata" | "node"
  > {
  readonly listed: boolean;
  readonly state: HealthState;
  readonly drain: Drain | null;
  readonly reasons: readonly string[];
  /** Only an instance with a definition can have checks or be drained. */
  readonly hasDefinition: boolean;
  readonly checks: readonly CheckReport[];
  /** The member or the agent that runs the checks, or null. */
  readonly checker: string | null;
}

/** `passing`, `warning` and `critical` do not include drained instances. */
export interface ServiceReport extends Record<HealthState | "drained" | "listed", number> {
  readonly name: string;
  readonly instances: number;
  readonly tags: readonly string[];
  /** The most important reason reported by the least healthy instance. May be empty. */
  readonly reason: string;
}

export interface NodeReport extends Omit<CatalogNode, "instances"> {
  readonly instances: number;
}

const FROZEN = "no member runs the checks, so the state is frozen";

export function instanceReport(view: CatalogView, instance: Instance): InstanceReport {
  const { service, id, datacenter, address, weight, tags, metadata, node } = instance;
  const { definition, state, drain } = instance;
  const checker = checkerOf(view, instance);
  const isFrozen = checker === null && needsChecker(view, instance);
  return {
    service,
    id,
    datacenter,
    address,
    weight,
    tags,
    metadata,
    node,
    listed: instance.isListed,
    state,
    drain,
    reasons: isFrozen ? [...instance.reasons, FROZEN] : instance.reasons,
    hasDefinition: definition !== null,
    checks: instance.checks.map((status, at) => {
      const check = definition!.checks[at]!;
      const target =
        "url" in check ? withoutQuery(check.url) : "address" in check ? check.address : "";
      return { ...status, type: check.type, name: check.name, target };
    }),
    checker,
  };
}

function needsChecker(view: CatalogView, { datacenter, definition }: Instance): boolean {
  const hasChecks = definition?.checks.some(({ type }) => type !== "static") ?? false;
  return hasChecks && datacenter === view.layout.datacenter;
}

function checkerOf(view: CatalogView, instance: Instance): string | null {
  if (instance.definition?.isCheckedByAgent === true) return `agent on ${instance.node}`;
  const id = needsChecker(view, instance) ? assignedChecker(instance, view.checkers) : null;
  return id === null ? null : view.checkers.get(id)!.value.name;
}

export function serviceReport(name: string, instances: readonly Instance[]): ServiceReport {
  const counts = { listed: 0, passing: 0, warning: 0, critical: 0, drained: 0 };
  for (const { isListed, drain, state } of instances) {
    counts[drain === null ? state : "drained"]++;
    if (isListed) counts.listed++;
  }
  const worst =
    instances.find(({ state, drain }) => state === "critical" && drain === null) ??
    instances.find(({ reasons }) => reasons.length > 0);
  const tags = [...new Set(instances.flatMap((instance) => instance.tags))].sort();
  return { name, instances: instances.length, ...counts, tags, reason: worst?.reasons[0] ?? "" };
}

export function nodeReport(node: CatalogNode): NodeReport {
  return { ...node, instances: node.instances.length };
}

/** The number of instances that have checks but no checker. */
export function uncheckedCount(view: CatalogView): number {
  let count = 0;
  for (const instance of view.local.all())
    if (needsChecker(view, instance) && checkerOf(view, instance) === null) count++;
  return count;
}

/** Returns warnings about the catalog as a whole. The warnings never name a service or key. */
export function catalogWarnings(view: CatalogView): string[] {
  const warnings: string[] = [];
  const unchecked = uncheckedCount(view);
  if (unchecked > 0) {
    const flag = view.checkers.size === 0 ? "--enable-catalog" : "--health-check-allow";
    const subject = unchecked === 1 ? "1 instance is" : `${unchecked} instances are`;
    warnings.push(`${subject} not being checked, because no live member has ${flag}`);
  }
  if (view.isIncomplete) warnings.push(INCOMPLETE_CATALOG);
  const layouts = [...view.checkers.values()].map(
    ({ value }) => `${value.datacenter}/${value.prefix}`,
  );
  if (new Set(layouts).size > 1)
    warnings.push("the members disagree on --catalog-prefix or --datacenter");
  for (const { name, isAvailable } of view.datacenters())
    if (!isAvailable) warnings.push(`the import of ${name} has expired or is not complete yet`);
  return warnings;
}
