/**
 * Records the time at which the member reached each index and revision, because log entries have no
 * timestamps.
 */

import type { Mark, Settled } from "../writer/protocol.ts";
import { MAX_MARKS } from "./limits.ts";

export class TimeMarks {
  /** In ascending index order. The newest one is never dropped. */
  #marks: (Mark & { readonly monotonicMs: number })[] = [];
  #archivedIndex = 0;
  #droppedIndex = 0;

  /** The arguments of the last `settle`. */
  settled: Settled = { index: 0, chain: null };

  get archivedIndex(): number {
    return this.#archivedIndex;
  }

  /**
   * Adds a mark and returns it. If the index has not changed, returns the existing mark instead,
   * unless only the new mark has a reliable time.
   */
  add(mark: Mark, monotonicMs: number): Mark {
    const newest = this.#marks.at(-1);
    if (newest?.index === mark.index) {
      if (newest.clockEpoch !== 0 || mark.clockEpoch === 0) return newest;
      this.#marks[this.#marks.length - 1] = { ...newest, ...mark };
      return mark;
    }
    if (this.#marks.length >= MAX_MARKS) this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
    this.#marks.push({ ...mark, monotonicMs });
    return mark;
  }

  /** Returns the oldest `count` marks at or after `index`. */
  from(index: number, count: number): Mark[] {
    const start = this.#marks.findIndex((mark) => mark.index >= index);
    if (start < 0) return [];
    const marks: Mark[] = this.#marks.slice(start, start + count);
    // The archive has lost entries whose marks were dropped, so their times are unknown.
    if (index <= this.#droppedIndex) marks[0] = { ...marks[0]!, clockEpoch: 0 };
    return marks;
  }

  archived(index: number): void {
    this.#archivedIndex = index;
  }

  /** Drops the marks up to `index`, because no earlier entry remains to be archived. */
  settle(index: number, chain: string | null): void {
    this.settled = { index, chain };
    const start = this.#marks.findIndex((mark) => mark.index > index);
    const dropped = this.#marks.splice(0, start < 0 ? this.#marks.length - 1 : start);
    this.#droppedIndex = dropped.at(-1)?.index ?? this.#droppedIndex;
  }

  /** The age of the oldest entry that is not archived, or 0 if there is none. */
  lagMs(monotonicMs: number): number {
    const oldest = this.#marks.find(({ index }) => index > this.#archivedIndex);
    return oldest === undefined ? 0 : monotonicMs - oldest.monotonicMs;
  }
}
