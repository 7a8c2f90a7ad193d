/**
 * Measures a member's disk and memory use, and checks whether they stay stable during a soak test.
 */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "@kvorum/testkit";

export interface Usage {
  /** Size of the store and its snapshot copies. */
  readonly diskMib: number;
  /** Resident memory, excluding mapped files so that the store is not counted twice. */
  readonly memoryMib: number;
}

/** Minimum number of samples needed to distinguish growth from warm-up. */
export const MIN_SAMPLES = 12;
const GROWTH_FACTOR = 1.15;
/**
 * Tolerated growth in MiB. It allows for one extra snapshot in flight or a delayed garbage
 * collection.
 */
const SLACK_MIB: Usage = { diskMib: 16, memoryMib: 24 };

export function measureUsage(member: ClusterMember): Usage {
  const directory = join(member.dataDirectory, "member", "snap");
  let diskBytes = 0;
  for (const name of readdirSync(directory)) {
    diskBytes += statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0;
  }
  const status = readFileSync(`/proc/${member.pid}/status`, "utf8");
  const memoryKib = Number(/^RssAnon:\s+(\d+) kB$/m.exec(status)![1]);
  return { diskMib: diskBytes / 2 ** 20, memoryMib: memoryKib / 1024 };
}

/**
 * Compares the median of the last third of the samples with that of the middle third. The first
 * third is warm-up. Returns one line for each quantity that has grown.
 */
export function findGrowth(samples: readonly Usage[]): string[] {
  const third = Math.floor(samples.length / 3);
  return (["diskMib", "memoryMib"] as const).flatMap((quantity) => {
    const values = samples.map((sample) => sample[quantity]);
    const before = median(values.slice(-2 * third, -third));
    const after = median(values.slice(-third));
    if (after <= before * GROWTH_FACTOR + SLACK_MIB[quantity]) return [];
    return [`${quantity} grew from ${before.toFixed(0)} to ${after.toFixed(0)}`];
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}
