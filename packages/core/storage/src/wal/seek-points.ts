/**
 * A sparse index of the end of the WAL. A reader starts at a point near its first entry, instead of
 * scanning that entry's segment from the start.
 */

import { WAL_SEEK_POINTS, WAL_SEEK_SPACING_BYTES } from "../limits.ts";

/** The position of an entry's record. */
export interface SeekPoint {
  readonly index: number;
  /** The segment's sequence number. */
  readonly sequence: number;
  readonly offset: number;
  /** The running checksum before the record. */
  readonly crc: number;
}

export class SeekPoints {
  /** In the order of the log's records. */
  readonly #points: SeekPoint[] = [];

  /** Records an entry's position, unless it is close to the previous point. */
  add(index: number, sequence: number, offset: number, crc: number): void {
    const points = this.#points;
    const last = points.at(-1);
    if (last?.sequence === sequence && offset - last.offset < WAL_SEEK_SPACING_BYTES) return;
    if (points.length === WAL_SEEK_POINTS) points.shift();
    points.push({ index, sequence, offset, crc });
  }

  /**
   * Returns the last point at or below `index`, or null. A record replaces all entries at or above
   * its index, so no earlier record is needed, even if the point's entry was replaced later.
   */
  find(index: number): SeekPoint | null {
    return this.#points.findLast((point) => point.index <= index) ?? null;
  }
}
