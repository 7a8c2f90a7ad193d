/**
 * Writes the zeros of a segment. Linux caches the bytes of one write in one large folio, and a later
 * append dirties that whole folio. Only the changed blocks reach the disk, but /proc/PID/io and iotop
 * count the folio. Small writes keep that count close to the truth.
 *
 * If each write waits for the disk, as with `mount -o sync`, small writes would take seconds.
 */

import type { FileSystem, OpenFile } from "../file-system.ts";
import { WAL_FILL_SLICE_BYTES, WAL_FILL_SLICE_MS } from "../limits.ts";

const ZEROS = new Uint8Array(4 << 10);

/**
 * Zeroes the bytes from `start` towards `end` with small writes, until they become too slow. Returns
 * the remainder, which the caller must write. It is not empty unless the whole range is.
 */
export function writeLeadingZeros(
  file: OpenFile,
  { start, end, nowMs }: { start: number; end: number; nowMs: FileSystem["monotonicMs"] },
): { offset: number; bytes: Uint8Array } {
  const deadlineMs =
    (nowMs?.() ?? 0) + WAL_FILL_SLICE_MS * Math.ceil((end - start) / WAL_FILL_SLICE_BYTES);
  for (let offset = start; ;) {
    // A folio is aligned to its size.
    const length = ZEROS.length - (offset % ZEROS.length);
    if (offset + length >= end) return { offset, bytes: ZEROS.subarray(0, end - offset) };
    if ((nowMs?.() ?? 0) > deadlineMs) return { offset, bytes: new Uint8Array(end - offset) };
    file.write(offset, ZEROS, length);
    offset += length;
  }
}
