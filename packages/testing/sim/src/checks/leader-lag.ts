/**
 * Records when each entry was first applied, and when a leader first applied it. In between, with
 * FastLeaseKeepAlive, the leader can renew a lease that another member has reported as revoked.
 */

export class LeaderLag {
  /** Both are indexed by log index. */
  readonly #appliedMs: number[] = [];
  readonly #leaderAppliedMs: number[] = [];

  /**
   * Call after every event.
   * @param leaderIndex - the leader's applied index, or 0 if there is no leader.
   * @param highestIndex - the highest applied index of the running members.
   */
  observe(nowMs: number, leaderIndex: number, highestIndex: number): void {
    while (this.#appliedMs.length <= highestIndex) this.#appliedMs.push(nowMs);
    while (this.#leaderAppliedMs.length <= leaderIndex) this.#leaderAppliedMs.push(nowMs);
  }

  /** Whether an entry had been applied by `fromMs` that no leader applied before `toMs`. */
  covers(fromMs: number, toMs: number): boolean {
    const index = this.#appliedMs.findLastIndex((ms) => ms <= fromMs);
    return index >= 0 && (this.#leaderAppliedMs[index] ?? toMs) >= toMs;
  }
}
