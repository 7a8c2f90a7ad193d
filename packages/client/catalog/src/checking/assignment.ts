/** Divides the instances among the live checkers by rendezvous hashing. */

import { isNetworkCheck } from "../model/check.ts";
import { type Definition, versionOf } from "../model/definition.ts";
import { hash } from "../model/hash.ts";
import { type InstanceName, NODE_CHECKS } from "../model/keys.ts";
import type { CheckerRecord } from "../model/records.ts";
import type { CatalogView } from "../view/catalog-view.ts";
import { hasInvalidDefinition, type Instance } from "../view/instance.ts";

/**
 * Returns the ID of the member that checks an instance, or null if no member does. When a checker
 * joins or leaves, only the instances that it gains or loses are reassigned.
 */
export function assignedChecker(
  instance: Pick<Instance, "service" | "id" | "definition" | "keys">,
  checkers: CatalogView["checkers"],
): string | null {
  const { definition } = instance;
  if (definition === null ? !hasInvalidDefinition(instance) : definition.isCheckedByAgent)
    return null;
  let best: { readonly id: string; readonly score: number } | null = null;
  for (const [id, { value }] of checkers) {
    if (definition !== null && !canCheck(value, instance, definition)) continue;
    const score = hash(`${id}/${instance.service}/${instance.id}`);
    if (best === null || score > best.score || (score === best.score && id < best.id))
      best = { id, score };
  }
  return best?.id ?? null;
}

/** During a rolling upgrade, members of the earlier release skip the instances that they cannot read. */
export function canCheck(
  checker: CheckerRecord,
  { service, id }: InstanceName,
  definition: Definition,
): boolean {
  const version =
    service === NODE_CHECKS
      ? Math.max(2, versionOf({ ...definition, node: id }))
      : versionOf(definition);
  if (version > (checker.definitionVersion ?? 1)) return false;
  return checker.canProbe || !definition.checks.some(isNetworkCheck);
}
