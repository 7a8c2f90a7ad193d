/**
 * Removes the objects that no restore inside the retention window needs. An object is removed only
 * because a newer full snapshot replaces it, never because something is missing from a listing.
 */

import {
  type Archive,
  type Chain,
  CLOCK_TOLERANCE_MS,
  chainStartMs,
  clusterOf,
  compareAge,
  type Damage,
  fullDataName,
  isEndKnown,
  isSameCluster,
  isUsable,
  lastConfirmed,
  type Manifest,
  manifestName,
  orObjectError,
  parseName,
  resetAfter,
  supersedingFull,
  type UsableChain,
} from "@kvorum/archive";
import { assertFeature, messageOf } from "@kvorum/base";

const DAY_MS = 86_400_000;
const NEWEST_FULLS = 2;

export interface RetentionPolicy {
  readonly windowMs: number;
  /**
   * The number of days before the retention window for which the last full snapshot of each UTC day
   * is kept.
   */
  readonly keepDaily: number;
  /** The chains of other clusters are never touched. */
  readonly clusterId: string;
}

/** The current time by the wall clock and by the archive clock. */
export interface Now {
  readonly timeMs: number;
  readonly archiveClockMs: number;
  /** As in a manifest. */
  readonly peerOffsetsMs?: readonly number[] | undefined;
}

/** The time on the cluster's fastest clock, which does not depend on who recorded it. */
const fastestMs = ({ timeMs, peerOffsetsMs = [] }: Now | Manifest): number =>
  timeMs + Math.max(0, ...peerOffsetsMs);

export interface Removal {
  readonly chain: Chain;
  /**
   * The full snapshot that replaces the removed objects. It must be verified before anything
   * is removed.
   */
  readonly replacement: Manifest;
  readonly fulls: readonly Manifest[];
  readonly segments: readonly string[];
  readonly strays: Chain["strays"];
}

export function planRetention(
  allChains: readonly Chain[],
  policy: RetentionPolicy,
  now: Now,
): Removal[] {
  const usable = allChains.filter(isUsable);
  const own = usable.filter((chain) => isSameCluster(clusterOf(chain), policy.clusterId));
  const recent = own
    .flatMap(({ fulls }) => fulls)
    .filter(({ archiveClockMs = 0 }) => now.archiveClockMs - archiveClockMs < policy.windowMs);
  // Both clocks must agree, so that no jump of the wall clock expires a recent snapshot. A writer that
  // could not list the archive restarts its archive clock, so the earlier states must be old too.
  const isExpired = (full: Manifest): boolean =>
    now.timeMs - full.timeMs >= policy.windowMs &&
    fastestMs(now) - fastestMs(full) >= policy.windowMs &&
    !recent.some((one) => one === full || (one.index < full.index && one.revision < full.revision));
  const kept = fullsToKeep(own, policy.keepDaily, isExpired);
  // Keep a full snapshot of the chain that followed a reset. Otherwise the reset could no longer be
  // detected.
  for (const chain of usable) {
    const witness = resetAfter(chain, usable)?.fulls.at(-1);
    if (witness !== undefined) kept.add(witness);
  }
  const backdated = new Set(own.flatMap((chain) => recentBackdated(chain, policy.windowMs, now)));
  const mayReplace = (full: Manifest): boolean => isExpired(full) && !backdated.has(full);
  const removals: Removal[] = [];
  for (const chain of own) {
    if (resetAfter(chain, usable) !== undefined) continue;
    // If the last segment is corrupt or unreadable, only its index shows how recent the chain is.
    const isPastEnd = ({ index, clusterId }: Manifest): boolean =>
      isEndKnown(chain) || index >= chain.lastIndex || clusterId !== clusterOf(chain);
    const superseding = supersedingFull(
      chain,
      usable,
      (full) => mayReplace(full) && isPastEnd(full),
    );
    const replacement = superseding ?? chain.fulls.findLast(mayReplace);
    if (replacement === undefined) continue;
    const limit = superseding === undefined ? replacement.index : Number.POSITIVE_INFINITY;
    removals.push({
      chain,
      replacement,
      fulls: chain.fulls.filter((full) => full.index < limit && !kept.has(full)),
      segments: chain.segments.filter(({ last }) => last <= limit).map(({ name }) => name),
      strays: chain.strays.filter(({ index }) => index < limit),
    });
  }
  // A writer that was killed during its first full snapshot leaves a chain that contains only stray
  // files.
  const base = own.flatMap(({ fulls }) => fulls).findLast(isExpired);
  for (const chain of allChains.filter(
    ({ end, unreadable }) => end === null && unreadable.length === 0,
  )) {
    if (base === undefined || chainStartMs(chain.name) + DAY_MS > base.timeMs) continue;
    removals.push({ chain, replacement: base, fulls: [], segments: [], strays: chain.strays });
  }
  assertRestorable(own, removals);
  return removals.filter(
    ({ fulls, segments, strays }) => fulls.length + segments.length + strays.length > 0,
  );
}

/**
 * Returns the snapshots that follow a backward jump of the wall clock, and that their own chain does not
 * show to be old. Another writer's archive clock cannot decide that, because it may be ahead.
 */
function recentBackdated(chain: UsableChain, windowMs: number, now: Now): Manifest[] {
  const { archiveClockMs: endMs = 0 } = lastConfirmed(chain);
  // A time in the future is itself wrong, so it is no evidence against the later ones.
  const plausible = (timeMs: number): number => (timeMs <= now.timeMs ? timeMs : 0);
  let latestMs = plausible(chain.fulls[0].chainStart.timeMs);
  return chain.fulls.filter(({ timeMs, archiveClockMs = 0 }) => {
    latestMs = Math.max(latestMs, plausible(timeMs));
    return timeMs < latestMs - CLOCK_TOLERANCE_MS && endMs - archiveClockMs < windowMs;
  });
}

/**
 * Describes an unreadable manifest that could forbid the removal. Each manifest of a chain records
 * whether that chain followed a reset, so only a chain without any readable manifest is in doubt.
 */
function undecidedProtection(
  { chain, fulls }: Removal,
  chains: readonly Chain[],
): string | undefined {
  if (!isUsable(chain)) return undefined;
  for (const other of chains) {
    const manifest = other.unreadable.find(({ kind }) => kind === "manifest");
    if (manifest === undefined || other.fulls.length > 0) continue;
    const mayFollowReset =
      other.end === null
        ? chainStartMs(other.name) >= chain.end.timeMs - 2 * CLOCK_TOLERANCE_MS
        : compareAge(other.end, chain.end) >= 0;
    const isLastWitness =
      fulls.length === chain.fulls.length &&
      (chain.fulls[0].chainsAhead?.includes(other.name) ?? true);
    if (mayFollowReset || isLastWitness) return manifest.error.message;
  }
  return undefined;
}

/** Checks a plan before anything is removed. The conditions hold even for a corrupt archive. */
function assertRestorable(own: readonly UsableChain[], removals: readonly Removal[]): void {
  const count = (lists: readonly Pick<Removal, "fulls">[]) =>
    lists.flatMap(({ fulls }) => fulls).length;
  assertFeature(
    count(own) - count(removals) >= Math.min(NEWEST_FULLS, count(own)),
    "retention would keep too few full snapshots",
  );
  for (const { chain, replacement, fulls, segments } of removals) {
    if (!chain.fulls.includes(replacement)) continue;
    const removed = new Set(segments);
    assertFeature(
      fulls.every(({ index }) => index < replacement.index) &&
        chain.segments.every(({ name, last }) => last <= replacement.index || !removed.has(name)),
      "retention would remove an object that a restore needs",
    );
  }
}

function fullsToKeep(
  chains: readonly UsableChain[],
  keepDaily: number,
  isExpired: (full: Manifest) => boolean,
) {
  const newestFirst = chains.flatMap(({ fulls }) => fulls).sort((a, b) => compareAge(b, a));
  const kept = new Set(newestFirst.slice(0, NEWEST_FULLS));
  const days = new Set<number>();
  for (const full of newestFirst.filter(isExpired)) {
    const day = Math.floor(full.timeMs / DAY_MS);
    if (days.has(day) || days.size === keepDaily) continue;
    days.add(day);
    kept.add(full);
  }
  return kept;
}

/**
 * Returns the number of removed objects. For each chain that was not cleaned up, it returns either
 * a warning or the damage that prevented it.
 *
 * @param verify - resolves with null if the snapshot and the log after it can be restored.
 */
export async function applyRetention(
  archive: Archive,
  policy: RetentionPolicy,
  now: Now,
  verify: (replacement: Manifest) => Promise<Damage | null>,
): Promise<{ removedCount: number; warnings: string[]; damage: Damage[] }> {
  let removedCount = 0;
  const warnings: string[] = [];
  const damage = new Set<Damage>();
  const verifications = new Map<Manifest, Promise<Damage | null>>();
  const chains = await archive.chains();
  for (const removal of planRetention(chains, policy, now)) {
    const obstacle = undecidedProtection(removal, chains);
    if (obstacle !== undefined) {
      warnings.push(
        `kept chain ${removal.chain.name}, because it may be protected and ${obstacle}`,
      );
      continue;
    }
    const { replacement } = removal;
    if (!verifications.has(replacement)) verifications.set(replacement, verify(replacement));
    try {
      const found = await verifications.get(replacement)!;
      if (found?.isUnreadable) {
        warnings.push(`kept expired backups, because ${found.message}`);
        continue;
      }
      if (found !== null) {
        damage.add(found);
        continue;
      }
    } catch (error) {
      warnings.push(
        `kept expired backups, because their replacement could not be verified: ${messageOf(error)}`,
      );
      continue;
    }
    try {
      for (const name of await namesOf(archive, removal)) {
        await archive.destination.remove(name);
        removedCount++;
      }
    } catch (error) {
      // If an object lock prevented the removal, the chain's remaining objects are probably locked
      // too.
      warnings.push(`cannot remove an expired backup: ${messageOf(error)}`);
    }
  }
  return { removedCount, warnings, damage: [...damage] };
}

/**
 * Returns the names of the objects to remove, in an order that never leaves a manifest without its
 * files if the removal is interrupted.
 */
async function namesOf(archive: Archive, removal: Removal): Promise<string[]> {
  const names = [...removal.segments];
  for (const full of removal.fulls) {
    names.push(
      manifestName(full.chain, full.index),
      fullDataName(full, "db"),
      fullDataName(full, "v2"),
    );
  }
  const remaining = new Set(removal.chain.damage.map(({ object }) => object));
  for (const name of names) remaining.delete(name);
  for (const { name } of removal.strays) {
    const stray = parseName(name)!;
    if (stray.kind === "damage-mark" && remaining.has(stray.object)) continue;
    // The listing may have omitted the manifest.
    const isNeeded =
      stray.kind === "full-data" &&
      (await orObjectError(archive.manifest(stray.chain, stray.index))) !== null;
    if (!isNeeded) names.push(name);
  }
  return names;
}
