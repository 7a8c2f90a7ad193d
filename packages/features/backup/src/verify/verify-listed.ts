/** Verifies a chain while a member may be applying retention to the archive. */

import {
  type Chain,
  expiredIndex,
  ObjectError,
  orObjectError,
  type ReplayContext,
} from "@kvorum/archive";
import { type Verification, verifyChain } from "./verify.ts";

/**
 * If old objects of the chain have been removed since the listing, verifies it once more with a new
 * listing. Returns null if the whole chain has expired and been removed.
 *
 * @param chains - the listing that contains `chain`.
 */
export async function verifyListed(
  context: ReplayContext,
  chain: Chain,
  chains: readonly Chain[],
  wallMs: () => number,
): Promise<Verification | null> {
  const result = await orObjectError(verifyChain(context, chain, { nowMs: wallMs(), chains }));
  const damage = result instanceof ObjectError ? [result.damage] : result.problems;
  if (damage.some(({ isMissing }) => isMissing)) {
    const relisted = await context.archive.chains();
    const current = relisted.find(({ name }) => name === chain.name);
    if (current === undefined && hasExpired(chain, relisted, wallMs())) return null;
    if (current !== undefined && lacksOldObjects(current, chain))
      return verifyChain(context, current, { nowMs: wallMs(), chains: relisted });
  }
  if (result instanceof ObjectError) throw result;
  return result;
}

/** Retention never empties an archive. */
function hasExpired(chain: Chain, chains: readonly Chain[], nowMs: number): boolean {
  const newestIndex = chain.fulls.at(-1)?.index ?? Number.POSITIVE_INFINITY;
  return chains.length > 0 && expiredIndex(chain, chains, nowMs) >= newestIndex;
}

/** A new listing would hide the loss of the newest objects, so only older ones are compared. */
function lacksOldObjects(current: Chain, listed: Chain): boolean {
  const kept = new Set(current.fulls.map(({ index }) => index));
  return (
    current.segments[0]?.name !== listed.segments[0]?.name ||
    listed.fulls.slice(0, -1).some(({ index }) => !kept.has(index))
  );
}
