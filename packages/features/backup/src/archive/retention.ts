/**
 * Removes the objects that no restore inside the retention window needs. An object is removed only
 * because a newer full snapshot replaces it, never because something is missing from a listing.
 */

import { messageOf, orObjectError } from "../errors.ts";
import type { Manifest } from "../format/metadata.ts";
import { chainStartMs, fullDataName, manifestName } from "../format/names.ts";
import type { Archive } from "./archive.ts";
import {
  type Chain,
  clusterOf,
  isUsable,
  resetAfter,
  supersedingFull,
  type UsableChain,
} from "./chains.ts";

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
  nowMs: number,
): Removal[] {
  const usable = allChains.filter(isUsable);
  const own = usable.filter((chain) => clusterOf(chain) === policy.clusterId);
  const windowStartMs = nowMs - policy.windowMs;
  const kept = fullsToKeep(own, policy.keepDaily, windowStartMs);
  // Keep a full snapshot of the chain that followed a reset. Otherwise the reset could no longer be
  // detected.
  for (const chain of usable) {
    const witness = resetAfter(chain, usable)?.fulls.at(-1);
    if (witness !== undefined) kept.add(witness);
  }
  const removals: Removal[] = [];
  for (const chain of own) {
    if (resetAfter(chain, usable) !== undefined) continue;
    const superseding = supersedingFull(chain, usable, windowStartMs);
    const replacement =
      superseding ?? chain.fulls.findLast(({ timeMs }) => timeMs <= windowStartMs);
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
  const base = own.flatMap(({ fulls }) => fulls).findLast(({ timeMs }) => timeMs <= windowStartMs);
  for (const chain of allChains.filter(({ end }) => end === null)) {
    if (base === undefined || chainStartMs(chain.name) + DAY_MS > base.timeMs) continue;
    removals.push({ chain, replacement: base, fulls: [], segments: [], strays: chain.strays });
  }
  return removals.filter(
    ({ fulls, segments, strays }) => fulls.length + segments.length + strays.length > 0,
  );
}

function fullsToKeep(chains: readonly UsableChain[], keepDaily: number, windowStartMs: number) {
  const newestFirst = chains.flatMap(({ fulls }) => fulls).sort((a, b) => b.timeMs - a.timeMs);
  const kept = new Set(newestFirst.slice(0, NEWEST_FULLS));
  const days = new Set<number>();
  for (const full of newestFirst.filter(({ timeMs }) => timeMs <= windowStartMs)) {
    const day = Math.floor(full.timeMs / DAY_MS);
    if (days.has(day) || days.size === keepDaily) continue;
    days.add(day);
    kept.add(full);
  }
  return kept;
}

/**
 * Returns the number of removed objects, and a warning for each chain that was not cleaned up.
 *
 * @param verify - rejects unless the snapshot and the log after it can be restored.
 */
export async function applyRetention(
  archive: Archive,
  policy: RetentionPolicy,
  nowMs: number,
  verify: (replacement: Manifest) => Promise<void>,
): Promise<{ removedCount: number; warnings: string[] }> {
  let removedCount = 0;
  const warnings: string[] = [];
  const verifications = new Map<Manifest, Promise<void>>();
  for (const removal of planRetention(await archive.chains(), policy, nowMs)) {
    const { replacement } = removal;
    if (!verifications.has(replacement)) verifications.set(replacement, verify(replacement));
    try {
      await verifications.get(replacement);
    } catch (error) {
      warnings.push(
        `kept expired backups, because their replacement failed verification: ${messageOf(error)}`,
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
  return { removedCount, warnings };
}

/**
 * Returns the names of the objects to remove, in an order that never leaves a manifest without its
 * files if the removal is interrupted.
 */
async function namesOf(archive: Archive, removal: Removal): Promise<string[]> {
  const names = [...removal.segments];
  for (const { name, index } of removal.strays) {
    // The listing may have omitted the manifest.
    const manifest = await orObjectError(archive.manifest(removal.chain.name, index));
    if (manifest === null || name.endsWith(".tmp")) names.push(name);
  }
  for (const full of removal.fulls) {
    names.push(
      manifestName(full.chain, full.index),
      fullDataName(full, "db"),
      fullDataName(full, "v2"),
    );
  }
  return names;
}
