/** Turns successive readings of `GET /stats` into the points of the charts. */

import { histogramQuantile } from "@kvorum/base/histogram-quantile";

export interface Durations {
  readonly seconds: number;
  /**
   * The upper bounds of the buckets, in seconds. `counts` has one extra element for durations above
   * the last bound.
   */
  readonly bounds: readonly number[];
  readonly counts: readonly number[];
}

export interface Stats {
  readonly timeMs: number;
  readonly reads: Durations;
  readonly writes: Durations;
  readonly diskSyncs: Durations;
  readonly keys: number;
  readonly watchers: number;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
}

/** Durations are in milliseconds, and null if nothing was measured. */
export interface Interval {
  readonly perSecond: number;
  readonly mean: number | null;
  readonly p99: number | null;
}

export interface Sample {
  /** Seconds since the epoch. */
  readonly time: number;
  /** Null for a gap, such as after a restart of the member or while the page was hidden. */
  readonly values: {
    readonly reads: Interval;
    readonly writes: Interval;
    readonly diskSyncs: Interval;
    readonly dbSize: number;
    readonly dbSizeInUse: number;
  } | null;
}

export const WINDOW_SECONDS = 300;
/** If two readings are further apart than this, the chart shows a gap. */
const MAX_INTERVAL_MS = 15_000;

export function addSample(
  samples: readonly Sample[],
  readings: { readonly before: Stats; readonly after: Stats },
  time: number,
): Sample[] {
  const { before, after } = readings;
  const elapsedMs = after.timeMs - before.timeMs;
  const [reads, writes, diskSyncs] = (["reads", "writes", "diskSyncs"] as const).map((name) =>
    intervalOf(before[name], after[name], elapsedMs),
  );
  const { dbSize, dbSizeInUse } = after;
  const isUsable = elapsedMs > 0 && elapsedMs <= MAX_INTERVAL_MS && reads && writes && diskSyncs;
  const values = isUsable ? { reads, writes, diskSyncs, dbSize, dbSizeInUse } : null;
  return [...samples.filter((sample) => sample.time > time - WINDOW_SECONDS), { time, values }];
}

/** Returns null if a counter has decreased, which means that the member has restarted. */
function intervalOf(before: Durations, after: Durations, elapsedMs: number): Interval | null {
  const counts = after.counts.map((count, bucket) => count - before.counts[bucket]!);
  if (counts.some((count) => count < 0)) return null;
  const total = counts.reduce((sum, count) => sum + count);
  if (total === 0) return { perSecond: 0, mean: null, p99: null };
  return {
    perSecond: (1000 * total) / elapsedMs,
    mean: (1000 * (after.seconds - before.seconds)) / total,
    p99: 1000 * histogramQuantile(0.99, after.bounds, counts),
  };
}
