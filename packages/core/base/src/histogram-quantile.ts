/**
 * Estimates a quantile by interpolating within a bucket, as Prometheus does.
 * @param bounds - the upper bounds of the buckets.
 * @param counts - not cumulative, and not all zero. The extra last element counts larger values.
 */
export function histogramQuantile(
  quantile: number,
  bounds: readonly number[],
  counts: readonly number[],
): number {
  const rank = quantile * counts.reduce((sum, count) => sum + count);
  let below = 0;
  for (const [bucket, upper] of bounds.entries()) {
    const [count, lower] = [counts[bucket]!, bounds[bucket - 1] ?? 0];
    if (below + count >= rank) return lower + ((upper - lower) * (rank - below)) / count;
    below += count;
  }
  return bounds.at(-1)!;
}
