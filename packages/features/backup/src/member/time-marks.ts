/**
 * Records the time at which the member reached each index and revision, because log entries have no
 * timestamps.
 */

import type { Mark } from "../writer/protocol.ts";
import { MAX_MARKS } from "./limits.ts";

export class TimeMarks {
  /** In ascending index order. The newest one is never dropped. */
  #marks: Mark[] = [];
  #archivedIndex = 0;

  /**
   * Adds a mark and returns it. If the index has not changed, returns the existing mark instead.
   */
  add(mark: Mark): Mark {
    const newest = this.#marks.at(-1);
    if (newest?.index === mark.index) return newest;
    if (this.#marks.length >= MAX_MARKS) this.#marks = this.#marks.filter((_, i) => i % 2 === 0);
    this.#marks.push(mark);
    return mark;
  }

  /** Returns the oldest `count` marks at or after `index`. */
  from(index: number, count: number): Mark[] {
    const start = this.#marks.findIndex((mark) => mark.index >= index);
    return start < 0 ? [] : this.#marks.slice(start, start + count);
  }

  archived(index: number): void {
    this.#archivedIndex = index;
    const start = this.#marks.findIndex((mark) => mark.index > index);
    this.#marks.splice(0, start < 0 ? this.#marks.length - 1 : start);
  }

  /** The age of the oldest entry that is not archived, or 0 if there is none. */
  lagMs(nowMs: number): number {
    const [oldest] = this.from(this.#archivedIndex + 1, 1);
    return oldest === undefined ? 0 : Math.max(0, nowMs - oldest.timeMs);
  }
}
