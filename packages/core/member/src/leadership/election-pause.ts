/**
 * Suspends the election timer while this member's vote is being synced to disk. After the sync, the
 * timer stays suspended for as long as the sync took, because the peers must sync their votes too.
 * Without this, every election would time out if a sync took longer than the election timeout.
 */
export class ElectionPause {
  readonly #maxTicks: number;
  /** Ticks still to skip after the vote is persisted. */
  #ticks = 0;

  /**
   * @param maxTicks - the maximum number of ticks to skip after a vote. It is capped because the
   *   disk stall may have been transient.
   */
  constructor(maxTicks: number) {
    this.#maxTicks = maxTicks;
  }

  /** Call once before each raft tick. Returns true if the tick should be skipped. */
  takesTick({ hasLeader, isVoting }: { hasLeader: boolean; isVoting: boolean }): boolean {
    if (hasLeader) {
      this.#ticks = 0;
      return false;
    }
    if (isVoting) {
      this.#ticks = Math.min(this.#ticks + 1, this.#maxTicks);
      return true;
    }
    if (this.#ticks === 0) return false;
    this.#ticks--;
    return true;
  }
}
