/** Describes an archive for `kvorum backup list` and the API. */

import { ObjectError, orObjectError } from "../errors.ts";
import type { Manifest, Point } from "../format/metadata.ts";
import type { Archive } from "./archive.ts";
import {
  type Chain,
  intactPart,
  isUsable,
  lastConfirmed,
  problemsOf,
  resetAfter,
  restorableRanges,
  type UsableChain,
} from "./chains.ts";
import { describeHole, holesAt } from "./holes.ts";

export interface PointSummary {
  readonly index: number;
  readonly revision: number;
  /** RFC 3339, in UTC. */
  readonly time: string;
}

export interface FullSummary extends PointSummary {
  readonly keys: number;
  readonly sizeBytes: number;
  readonly encrypted: boolean;
}

export interface ChainSummary {
  readonly name: string;
  /** `clusterId` and `memberId` are null if the chain has no readable full snapshot. */
  readonly clusterId: string | null;
  readonly memberId: string | null;
  /** The inclusive ranges that can be restored, according to the listing and the damage marks. */
  readonly ranges: readonly { readonly from: PointSummary; readonly to: PointSummary }[];
  /**
   * The last time at which the chain is known to have held every write. Null without a snapshot, or
   * if the writer may have been behind the cluster at the chain's end.
   */
  readonly currentAt: string | null;
  readonly fulls: readonly FullSummary[];
  readonly segments: number;
  readonly sizeBytes: number;
  /**
   * Whether retention skips this chain because a later chain has a lower revision or a different
   * cluster ID.
   */
  readonly protected: boolean;
  readonly problems: readonly string[];
  /** Describes the periods after this chain's ranges that no chain can restore. */
  readonly holes: readonly string[];
}

export function summarizePoint({ index, revision, timeMs }: Point): PointSummary {
  return { index, revision, time: new Date(timeMs).toISOString() };
}

export function summarizeFull(full: Manifest): FullSummary {
  return {
    ...summarizePoint(full),
    keys: full.keysCount,
    sizeBytes: full.db.sizeBytes + full.v2.sizeBytes,
    encrypted: full.recipients.length > 0,
  };
}

function currentAt(chain: UsableChain): string | null {
  const { timeMs, clockEpoch } = lastConfirmed(chain);
  return clockEpoch === 0 ? null : new Date(timeMs).toISOString();
}

export async function summarize(
  archive: Archive,
  listed: readonly Chain[],
  nowMs: number,
): Promise<ChainSummary[]> {
  const described = [];
  for (const chain of listed) described.push(await withRanges(archive, chain));
  const chains = described.map(({ chain }) => chain);
  const usable = chains.filter(isUsable);
  const holes = holesAt(chains, nowMs);
  const summaries: ChainSummary[] = [];
  for (const { chain, ranges } of described) {
    summaries.push({
      name: chain.name,
      clusterId: chain.fulls[0]?.clusterId ?? null,
      memberId: chain.fulls.at(-1)?.memberId ?? null,
      ranges,
      currentAt: isUsable(chain) ? currentAt(chain) : null,
      fulls: chain.fulls.map(summarizeFull),
      segments: chain.segments.length,
      sizeBytes: chain.sizeBytes,
      protected: isUsable(chain) && resetAfter(chain, usable) !== undefined,
      problems: problemsOf(chain),
      holes: holes.filter((hole) => hole.chain === chain).map(describeHole),
    });
  }
  return summaries;
}

/** Returns the chain's ranges, and the chain with any damage that is found at their ends. */
async function withRanges(
  archive: Archive,
  chain: Chain,
): Promise<{ chain: Chain; ranges: ChainSummary["ranges"] }> {
  const ranges = [];
  for (const { from, lastIndex } of restorableRanges(chain)) {
    let to: Point = lastIndex === chain.end?.index ? chain.end : from;
    const segment = intactPart(chain).segments.find(
      ({ last }) => last === lastIndex && last > to.index,
    );
    const header = segment && (await orObjectError(archive.header(segment.name)));
    if (header instanceof ObjectError)
      return withRanges(archive, { ...chain, damage: [...chain.damage, header.damage] });
    if (header !== undefined) {
      to = {
        index: lastIndex,
        revision: Math.max(from.revision, header.marks.at(-1)?.[1] ?? header.revisions[0]),
        timeMs: header.timeMs,
      };
    }
    ranges.push({ from: summarizePoint(from), to: summarizePoint(to) });
  }
  return { chain, ranges };
}
