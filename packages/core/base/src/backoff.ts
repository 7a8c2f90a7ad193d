/**
 * Returns an exponential backoff, in the unit of `first` and `max`.
 * @param retries - the number of earlier delays: 0 returns `first`.
 */
export function backoff(retries: number, first: number, max = Infinity, factor = 2): number {
  // The power can overflow, and 0 * Infinity is NaN.
  return first === 0 ? 0 : Math.min(first * factor ** retries, max);
}
