/** The contents of an archive, and how its chains relate to each other. */

import type { ObjectError } from "../errors.ts";
import type { Manifest, Point } from "../format/metadata.ts";
import { segmentName } from "../format/names.ts";

export interface SegmentFile {
  readonly name: string;
  readonly first: number;
  readonly last: number;
  readonly sizeBytes: number;
}

/** The full snapshots and log segments that belong to one continuous history of a cluster. */
export interface Chain {
  readonly name: string;
  /** Sorted by index. */
  readonly fulls: readonly Manifest[];
  /** Sorted by first index. Segments from two writers may overlap. */
  readonly segments: readonly SegmentFile[];
  /**
   * Leftover files: data files of full snapshots without a readable manifest, and files from
   * interrupted writes.
   */
  readonly strays: readonly { readonly name: string; readonly index: number }[];
  /** The manifests that could not be read. */
  readonly problems: readonly ObjectError[];
  /** The newest state in the chain, or null if none of the chain's metadata is readable. */
  readonly end: Point | null;
  readonly sizeBytes: number;
}

/** A chain that has at least one full snapshot. */
export interface UsableChain extends Chain {
  readonly fulls: readonly [Manifest, ...Manifest[]];
  readonly end: Point;
}

/** A run of entries that no segment contains. Both indexes are inclusive. */
export interface Gap {
  readonly first: number;
  readonly last: number;
}

export function isUsable(chain: Chain): chain is UsableChain {
  return chain.fulls.length > 0 && chain.end !== null;
}

export const clusterOf = (chain: UsableChain): string => chain.fulls[0].clusterId;

/**
 * Detects a cluster reset. Returns a chain that started after `chain` ended and that has a lower
 * revision or a different cluster ID. In that case the cluster may have been emptied by accident,
 * so `chain` may hold the only copy of the data. A cluster with only v2 keys stays at revision 1,
 * so indexes are compared instead of revisions.
 */
export function resetAfter(
  chain: UsableChain,
  chains: readonly UsableChain[],
): UsableChain | undefined {
  // Compare indexes only if the chain has advanced. The writer of a chain that never advanced may
  // just have lost a race with another writer in a new cluster.
  const isV2Only = chain.end.revision === 1 && chain.end.index > chain.fulls[0].chainStart.index;
  return chains.find((other) => {
    const start = other.fulls[0].chainStart;
    if (other === chain || start.timeMs < chain.end.timeMs) return false;
    if (isV2Only && start.revision === 1 && start.index < chain.end.index) return true;
    return clusterOf(other) !== clusterOf(chain) || start.revision < chain.end.revision;
  });
}

/** Returns a full snapshot of another chain that makes `chain` obsolete from `timeMs` onwards. */
export function supersedingFull(
  chain: UsableChain,
  chains: readonly UsableChain[],
  timeMs: number,
): Manifest | undefined {
  if (resetAfter(chain, chains) !== undefined) return undefined;
  return chains
    .filter((other) => other !== chain && clusterOf(other) === clusterOf(chain))
    .flatMap(({ fulls }) => fulls)
    .findLast(
      (full) =>
        full.timeMs > chain.end.timeMs &&
        full.timeMs <= timeMs &&
        full.revision >= chain.end.revision,
    );
}

/** Returns the gaps between the chain's first full snapshot and its end. */
export function gapsOf({ fulls, segments, end }: UsableChain): Gap[] {
  const gaps: Gap[] = [];
  let next = fulls[0].index + 1;
  for (const { first, last } of [...segments, { first: end.index + 1, last: end.index }]) {
    if (first > next) gaps.push({ first: next, last: first - 1 });
    next = Math.max(next, last + 1);
  }
  return gaps;
}

/** The name that a single segment would have if it filled the gap. */
export function gapName(chain: Chain, { first, last }: Gap): string {
  return segmentName(chain.name, first, last);
}

/** Returns the highest index up to which retention may have removed objects. */
export function expiredIndex({ fulls }: Chain, nowMs: number): number {
  const windowMs = Math.min(...fulls.map(({ retentionMs }) => retentionMs));
  return fulls.findLast(({ timeMs }) => timeMs <= nowMs - windowMs)?.index ?? 0;
}

/**
 * Returns the inclusive ranges of indexes that can be restored. Only the object names are checked.
 */
export function restorableRanges(chain: UsableChain): { from: Manifest; lastIndex: number }[] {
  const gaps = gapsOf(chain);
  const ranges: { from: Manifest; lastIndex: number }[] = [];
  for (const from of chain.fulls) {
    if (from.index <= (ranges.at(-1)?.lastIndex ?? -1)) continue;
    const gap = gaps.find(({ last }) => last > from.index);
    const lastIndex = gap === undefined ? chain.end.index : Math.max(from.index, gap.first - 1);
    ranges.push({ from, lastIndex });
  }
  return ranges;
}
