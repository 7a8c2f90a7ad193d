/** Decides from which full snapshots a restore point may be replayed. */

import type { Archive } from "../archive/archive.ts";
import type { Stop, UsableChain } from "../archive/chains.ts";
import { ObjectError, orObjectError } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";

/** Returns the full snapshots from which the point may be reachable, best first. */
export function basesOf({ chain, stop }: { chain: UsableChain; stop: Stop }): Manifest[] {
  if (stop.kind === "index")
    return chain.fulls.filter(({ index }) => index <= stop.value).reverse();
  const below = chain.fulls.filter(({ revision }) => revision < stop.value).reverse();
  const same = chain.fulls.filter((full) => isAtRevision(full, stop));
  const hasLog = ({ index }: Manifest): boolean =>
    same.length === 0 ||
    chain.segments.some(({ first, last }) => first <= index + 1 && last > index);
  return [...below.filter(hasLog), ...same, ...below.filter((full) => !hasLog(full))];
}

/**
 * A snapshot at exactly the target revision may include later changes to leases, users or v2 keys,
 * and then has a higher index than a replay of the log reaches.
 */
export const isAtRevision = (full: Manifest, stop: Stop): boolean =>
  stop.kind === "revision" && full.revision === stop.value;

/** Whether the time marks prove that the snapshot's last entry created its revision. */
export async function endsWithWrite(
  archive: Archive,
  chain: UsableChain,
  full: Manifest,
): Promise<boolean> {
  for (const { name } of chain.segments.filter(({ first }) => first <= full.index).slice(-2)) {
    const header = await orObjectError(archive.header(name));
    if (header instanceof ObjectError) continue;
    // An entry creates at most one revision.
    for (const [index, revision] of header.marks)
      if (index < full.index && full.index - index === full.revision - revision) return true;
  }
  return false;
}
