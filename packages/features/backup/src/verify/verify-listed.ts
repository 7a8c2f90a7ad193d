/** Verifies a chain while a member may be applying retention to the archive. */

import {
  type Archive,
  type Chain,
  type Damage,
  expiredIndex,
  ObjectError,
  orObjectError,
  type ReplayContext,
} from "@kvorum/archive";
import {
  type CheckOptions,
  type ReadContext,
  type Verification,
  verifyChain,
  withCheckedObjects,
} from "./verify.ts";

/**
 * Runs `verifyChain`. Returns null if the whole chain has expired and been removed.
 *
 * @param chains - the listing that contains `chain`.
 */
export function verifyListed(
  context: ReplayContext,
  chain: Chain,
  chains: readonly Chain[],
  wallMs: () => number,
): Promise<Verification | null> {
  return withRelisting(context.archive, chain, chains, wallMs, {
    run: (current, options) => verifyChain(context, current, options),
    damageOf: ({ problems }) => problems,
  });
}

/** Like `verifyListed`, but runs `withCheckedObjects`. */
export function checkListed(
  context: ReadContext,
  chain: Chain,
  chains: readonly Chain[],
  wallMs: () => number,
): Promise<Chain | null> {
  return withRelisting(context.archive, chain, chains, wallMs, {
    run: (current, options) => withCheckedObjects(context, current, options),
    damageOf: ({ damage }) => damage,
  });
}

/** If old objects have been removed since the listing, runs `check` once more with a new listing. */
async function withRelisting<Result>(
  archive: Archive,
  chain: Chain,
  chains: readonly Chain[],
  wallMs: () => number,
  check: {
    run(chain: Chain, options: CheckOptions): Promise<Result>;
    damageOf(result: Result): readonly Damage[];
  },
): Promise<Result | null> {
  const result = await orObjectError(check.run(chain, { nowMs: wallMs(), chains }));
  const damage = result instanceof ObjectError ? [result.damage] : check.damageOf(result);
  if (damage.some(({ isMissing }) => isMissing)) {
    const relisted = await archive.chains();
    const current = relisted.find(({ name }) => name === chain.name);
    if (current === undefined && hasExpired(chain, relisted, wallMs())) return null;
    if (current !== undefined && lacksOldObjects(current, chain))
      return check.run(current, { nowMs: wallMs(), chains: relisted });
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
