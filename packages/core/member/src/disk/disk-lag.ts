/**
 * Detects a member whose disk is much slower than those of a quorum. The symptom is an entry that the
 * others stored and committed quickly, but that this member still has not stored. Such a member
 * keeps exchanging heartbeats.
 */

/**
 * How many times longer than the commit the local write must take. If all disks are equally slow,
 * an entry that just misses the leader's sync takes twice as long, and another member would be no
 * better.
 */
const MIN_SLOWDOWN = 4;

/** The end of the log at one tick. */
interface Sample {
  readonly index: number;
  readonly tick: number;
  /** The first tick at which `index` was committed. */
  committedTick: number | null;
}

export class DiskLag {
  /** The samples that the local disk has not stored yet, oldest first. */
  #samples: Sample[] = [];
  #tick = 0;

  /**
   * Call on each tick, with the log's indexes.
   * @param ticks - how many heartbeat intervals this tick counts for.
   */
  tick(log: { last: number; stored: number; committed: number }, ticks = 1): void {
    this.#tick += ticks;
    const tick = this.#tick;
    this.#samples = this.#samples.filter(({ index }) => index > log.stored && index <= log.last);
    if (log.last > (this.#samples.at(-1)?.index ?? log.stored)) {
      this.#samples.push({ index: log.last, tick, committedTick: null });
    }
    for (const sample of this.#samples) {
      if (sample.index <= log.committed) sample.committedTick ??= tick;
    }
  }

  /** Whether an entry has waited for the local disk for `maxTicks`, and much longer than for its commit. */
  exceeds(maxTicks: number): boolean {
    const [oldest] = this.#samples;
    if (oldest?.committedTick == null) return false;
    const commitTicks = oldest.committedTick - oldest.tick;
    return this.#tick - oldest.tick >= Math.max(maxTicks, MIN_SLOWDOWN * commitTicks);
  }

  /**
   * Whether the others have stopped committing: an entry has waited for `minTicks`, and for much
   * longer than the entry before it did.
   */
  hasStoppedCommitting(minTicks: number): boolean {
    const position = this.#samples.findIndex(({ committedTick }) => committedTick === null);
    if (position < 0) return false;
    const previous = this.#samples[position - 1];
    const commitTicks = previous === undefined ? 0 : previous.committedTick! - previous.tick;
    return (
      this.#tick - this.#samples[position]!.tick >= Math.max(minTicks, MIN_SLOWDOWN * commitTicks)
    );
  }

  reset(): void {
    this.#samples.length = 0;
  }
}
