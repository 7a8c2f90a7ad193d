/** Decides whether a registration continues the stored instance or replaces it. */

import type { Definition, Drain, SavedDrain } from "@kvorum/catalog";

/** The registration on whose behalf a write is made. */
export interface Holder {
  readonly owner: string;
  readonly lease: bigint | null;
}

interface Stored {
  readonly definition: Definition | null;
  readonly lease: bigint | null;
  readonly savedDrain: SavedDrain | null;
}

/** The lease counts too, because a definition that was edited up to 0.13.0 is stored without its owner. */
export function isTakenOver({ definition, lease }: Stored, holder: Holder | undefined): boolean {
  if (holder === undefined || definition === null) return false;
  return definition.owner !== holder.owner && (lease === null || lease !== holder.lease);
}

/**
 * Returns the stored drain if `next` continues the same instance, and otherwise null.
 *
 * @param formerOwner - an owner that is treated like the owner of `next`.
 */
export function inheritedDrain(
  stored: Stored,
  next: Definition,
  lease: bigint | null,
  formerOwner: string | undefined,
): Drain | null {
  const { definition, savedDrain } = stored;
  const { owner, drain = null } = definition ?? savedDrain ?? {};
  if (owner !== undefined) return owner === next.owner || owner === formerOwner ? drain : null;
  const isSameAgent =
    next.isCheckedByAgent && definition?.isCheckedByAgent && definition.node === next.node;
  const isSameHolder = stored.lease === null || stored.lease === lease || isSameAgent;
  return next.owner === undefined || isSameHolder ? drain : null;
}
