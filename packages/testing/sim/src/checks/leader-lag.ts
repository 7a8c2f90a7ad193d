/**
 * Records when the leader has not applied an entry that another member has applied. With
 * FastLeaseKeepAlive, it can then renew a lease that the other member has reported as revoked.
 */

export class LeaderLag {
  readonly #periods: { readonly fromMs: number; toMs: number }[] = [];
  #highestIndex = 0;

  /**
   * Call after every event.
   * @param leaderIndex - the leader's applied index, or 0 if there is no leader.
   * @param highestIndex - the highest applied index of the running members.
   */
  observe(nowMs: number, leaderIndex: number, highestIndex: number): void {
    this.#highestIndex = Math.max(this.#highestIndex, highestIndex);
    const last = this.#periods.at(-1);
    const isLagging = leaderIndex < this.#highestIndex;
    if (last?.toMs === Number.POSITIVE_INFINITY) {
      if (!isLagging) last.toMs = nowMs;
    } else if (isLagging) this.#periods.push({ fromMs: nowMs, toMs: Number.POSITIVE_INFINITY });
  }

  /** Whether the leader lagged for the whole period. */
  covers(fromMs: number, toMs: number): boolean {
    return this.#periods.some((period) => period.fromMs <= fromMs && toMs <= period.toMs);
  }
}
