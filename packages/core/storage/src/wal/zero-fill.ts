/**
 * Writes the zeros of a segment. Linux caches the bytes of one write in one large folio, and a later
 * append dirties that whole folio. Only the changed blocks reach the disk, but /proc/PID/io and iotop
 * count the folio. Small writes keep that count close to the truth.
 */

import type { OpenFile } from "../file-system.ts";

export const ZEROS: Uint8Array = new Uint8Array(4 << 10);

/** Zeroes the bytes from `start` up to `end`. */
export function writeZeros(file: OpenFile, start: number, end: number): void {
  for (let at = start; at < end; ) {
    // A folio is aligned to its size.
    const length = Math.min(ZEROS.length - (at % ZEROS.length), end - at);
    file.write(at, ZEROS, length);
    at += length;
  }
}
