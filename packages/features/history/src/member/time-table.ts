/**
 * A sparse table from revisions to times. A row holds a revision, and an interval that contains the
 * commit of every revision after the previous row's, up to its own. Merging rows only widens their
 * intervals, so the table stays correct at any size. Times need not increase, because clocks jump.
 */

import { assertFeature } from "@kvorum/base";
import type { PossibleRevisions, TimeInterval } from "@kvorum/feature-kit";

/** A row is a revision, the earliest time and the latest time. */
export const ROW_FIELDS = 3;
/** 480,000 bytes, so that the table and the copy that is being saved stay under 1 MiB. */
export const MAX_ROWS = 20_000;
/** The newest rows are never merged. They cover at least three hours. */
const RECENT_ROWS = 10_800;
const MERGED_ROWS = 1000;
const INITIAL_ROWS = 64;

export class TimeTable {
  #cells: Float64Array;
  #count: number;

  /** @param cells - the `cells` of an earlier table. The table takes ownership of them. */
  constructor(cells: Float64Array = new Float64Array(0)) {
    this.#cells = cells;
    this.#count = cells.length / ROW_FIELDS;
  }

  /** A view of the rows, which is valid until the next `append`. */
  get cells(): Float64Array {
    return this.#cells.subarray(0, this.#count * ROW_FIELDS);
  }

  /** The newest revision in the table, or 1, which is the empty store. */
  get revision(): number {
    return this.#revision(this.#count - 1);
  }

  /** Records the interval of the revisions after `this.revision`, up to `revision`. */
  append(revision: number, { earliestMs, latestMs }: TimeInterval): void {
    assertFeature(revision > this.revision, "the revisions of the time table must increase");
    if (this.#count === MAX_ROWS) this.#mergeOldRows();
    if (this.#count * ROW_FIELDS === this.#cells.length) {
      const rows = Math.min(MAX_ROWS, Math.max(INITIAL_ROWS, 2 * this.#count));
      const grown = new Float64Array(rows * ROW_FIELDS);
      grown.set(this.#cells);
      this.#cells = grown;
    }
    this.#cells.set([revision, earliestMs, latestMs], this.#count++ * ROW_FIELDS);
  }

  timeOf(revision: number): TimeInterval | null {
    if (revision <= 1 || revision > this.revision) return null;
    let [low, high] = [0, this.#count - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#revision(middle) < revision) low = middle + 1;
      else high = middle;
    }
    return { earliestMs: this.#earliest(low), latestMs: this.#latest(low) };
  }

  /** If the clock has shown `timeMs` twice, the result is for the later occasion. */
  revisionsAt(timeMs: number): PossibleRevisions {
    let certain = this.#count - 1;
    while (certain >= 0 && this.#latest(certain) > timeMs) certain--;
    let possible = certain;
    for (let row = certain + 1; row < this.#count; row++)
      if (this.#earliest(row) <= timeMs) possible = row;
    const isUnknown = certain < 0 && this.#count > 0 && this.#earliest(0) === -Infinity;
    return { oldest: isUnknown ? null : this.#revision(certain), newest: this.#revision(possible) };
  }

  /** Merges the pairs of old rows whose joint interval is the smallest fraction of their age. */
  #mergeOldRows(): void {
    const oldRows = this.#count - RECENT_ROWS;
    const nowMs = this.#latest(this.#count - 1);
    const costs = new Float64Array(oldRows >> 1).map((_, pair) => {
      const { earliestMs, latestMs } = this.#union(2 * pair);
      return (latestMs - earliestMs + 1) / (Math.abs(nowMs - latestMs) + 1);
    });
    const maxCost = costs.toSorted()[MERGED_ROWS - 1]!;
    const cells = this.#cells;
    let [kept, merged] = [0, 0];
    for (let row = 0; row < this.#count; row++, kept++) {
      const isMerged = row % 2 === 0 && merged < MERGED_ROWS && (costs[row / 2] ?? NaN) <= maxCost;
      if (isMerged) {
        const { earliestMs, latestMs } = this.#union(row++);
        cells.set([this.#revision(row), earliestMs, latestMs], kept * ROW_FIELDS);
        merged++;
      } else {
        for (let field = 0; field < ROW_FIELDS; field++)
          cells[kept * ROW_FIELDS + field] = cells[row * ROW_FIELDS + field]!;
      }
    }
    this.#count = kept;
  }

  /** The interval that covers a row and the next one. */
  #union(row: number): TimeInterval {
    return {
      earliestMs: Math.min(this.#earliest(row), this.#earliest(row + 1)),
      latestMs: Math.max(this.#latest(row), this.#latest(row + 1)),
    };
  }

  #revision(row: number): number {
    return row < 0 ? 1 : this.#cells[row * ROW_FIELDS]!;
  }

  #earliest(row: number): number {
    return this.#cells[row * ROW_FIELDS + 1]!;
  }

  #latest(row: number): number {
    return this.#cells[row * ROW_FIELDS + 2]!;
  }
}
