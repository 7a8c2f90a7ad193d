/**
 * Detects a leader whose slow disk stalls the cluster. The symptom is an entry that the peers
 * stored and committed long ago but that the leader has not stored yet. Such a leader cannot apply
 * entries or respond to writes and lease renewals, but its heartbeats prevent the election of a
 * healthier member.
 */
export class DiskLag {
  readonly #maxTicks: number;
  /**
   * The commit index that the local disk has yet to reach. It has no effect while the disk is
   * caught up.
   */
  #awaitedIndex = 0;
  #ticks = 0;

  constructor(maxTicks: number) {
    this.#maxTicks = maxTicks;
  }

  /**
   * Call on each tick while this member is the leader. Returns true each time the disk has lagged
   * for another `maxTicks` ticks.
   */
  isTooLong({ stored, committed }: { stored: number; committed: number }): boolean {
    if (stored >= this.#awaitedIndex) {
      this.#awaitedIndex = committed;
      this.#ticks = 0;
    }
    if (stored >= this.#awaitedIndex || ++this.#ticks < this.#maxTicks) return false;
    this.#ticks = 0;
    return true;
  }

  /** Resets the state. Call when this member is not the leader. */
  forget(): void {
    this.#awaitedIndex = 0;
  }
}
