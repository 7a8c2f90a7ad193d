/**
 * The share of an event-loop iteration that goes to reading from clients, and the connections that
 * wait for it. `read-share.test.ts` has the loads that a change to these rules must still serve.
 */

/**
 * Time for reading from clients in one iteration. It is also the longest slice that a priority gets
 * in return, so an iteration stays well below a heartbeat interval.
 */
export const READ_BUDGET_MS = 8;

export class ReadShare {
  /** Connections with buffered input, in round-robin order. */
  readonly #readers = new Set<() => void>();
  #spentMs = 0;
  /** The part of `spentMs` that was spent reading ahead. */
  #aheadMs = 0;
  /** Reading time from earlier iterations that the runnable apply task has not received yet. */
  #owedMs = 0;

  /** Time spent reading from clients in this iteration. */
  get spentMs(): number {
    return this.#spentMs;
  }

  get hasBudget(): boolean {
    return this.#owedMs + this.#spentMs < READ_BUDGET_MS;
  }

  get mayReadAhead(): boolean {
    return this.#spentMs < 2 * READ_BUDGET_MS;
  }

  get hasReaders(): boolean {
    return this.#readers.size > 0;
  }

  /** The time that finishing accepted requests may take in return for the reading. */
  get earnedMs(): number {
    return Math.min(this.#owedMs + this.#spentMs, READ_BUDGET_MS);
  }

  charge(durationMs: number): void {
    this.#spentMs += durationMs;
  }

  /** Records that charged time only added input to a backlog. */
  countAsReadAhead(durationMs: number): void {
    this.#aheadMs += durationMs;
  }

  enqueue(read: () => void): void {
    this.#readers.add(read);
  }

  /**
   * Runs each reader once at most, while the budget lasts. The first reader always runs.
   * @param elapsedMs - the duration of the iteration so far.
   */
  runReaders(elapsedMs: number): void {
    let count = this.#readers.size;
    // The share grows with the iteration, or new input and TLS handshakes would starve the readers.
    // While input piles up they get none, or they would serve calls whose resets are still unread.
    const isPilingUp = this.#aheadMs >= READ_BUDGET_MS / 2;
    const shareMs = isPilingUp ? 0 : elapsedMs / 2;
    const limitMs = Math.max(READ_BUDGET_MS, this.#spentMs + shareMs) - this.#owedMs;
    for (const read of this.#readers) {
      this.#readers.delete(read);
      read();
      if (--count === 0 || this.#spentMs >= limitMs) break;
    }
  }

  /**
   * Starts the next iteration's budget.
   * @param appliedMs - the time that applying took in this iteration.
   * @param canApply - false if applying has finished or waits for the disk. Nothing is owed then.
   */
  renew(appliedMs: number, canApply: boolean): void {
    this.#owedMs = canApply ? Math.max(0, this.#owedMs + this.#spentMs - appliedMs) : 0;
    this.#spentMs = 0;
    this.#aheadMs = 0;
  }
}
