import { assess, type Check, type Health, type InstanceFacts, NO_NODE } from "@kvorum/catalog";

type Previous = Pick<InstanceFacts, "health" | "beats"> & {
  readonly definition: InstanceFacts["definition"] | null;
};

/**
 * Decides which checks keep their state when an instance is registered again: the unchanged ones,
 * and those in `restarted`. A restarted check that is critical counts as critical since `nowMs`.
 */
export function keptState(
  { definition, health, beats }: Previous,
  checks: readonly Check[],
  restarted: readonly string[],
  nowMs: number,
): { readonly ids: ReadonlySet<string>; readonly health: Health | null } {
  const ids = new Set<string>();
  if (definition === null) return { ids, health: null };
  const statuses = assess({ definition, health, beats, ...NO_NODE }).checks;
  const kept = checks.flatMap((check) => {
    const at = definition.checks.findIndex(({ id }) => id === check.id);
    const previous = definition.checks[at];
    const isRestarted = restarted.includes(check.id);
    if (previous === undefined) return [];
    if (!isRestarted && JSON.stringify(previous) !== JSON.stringify(check)) return [];
    ids.add(check.id);
    if (previous.type !== check.type) return [{ ...statuses[at]!, sinceMs: nowMs }];
    const stored = health?.checks.find(({ id }) => id === check.id);
    if (stored === undefined) return [];
    return [isRestarted && stored.state === "critical" ? { ...stored, sinceMs: nowMs } : stored];
  });
  const history = health ?? { checks: [], changesMs: [], heldUntilMs: 0 };
  return { ids, health: kept.length === 0 ? null : { ...history, checks: kept } };
}
