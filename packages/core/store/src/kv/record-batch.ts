/**
 * Fetches the records of a range without the key index, so that it can run on another thread. If a
 * record is missing or fails its checksum, the batch stops early. The caller then reads the record
 * from the backend, which reports any corruption.
 */

import { int64Size, writeCounter } from "@kvorum/proto";
import type { RecordCopies } from "../backend-port.ts";

/** Consecutive records of a response, as plain data. */
export interface RecordBatch {
  readonly count: number;
  /** The tag of the field that holds the records. */
  readonly tag: number;
  /** The revision of each record. If `mains[i]` is 0, the record is `inline[subs[i]]`. */
  readonly mains: Float64Array;
  readonly subs: Int32Array;
  /** Records that the reader thread cannot see in the backend, encoded as `kvs` elements. */
  readonly inline: readonly Uint8Array[];
}

/**
 * Encodes as many whole records as fit into `buffer`, starting at `start`. A record larger than the
 * buffer is returned alone in new memory. Returns null if a record cannot be read.
 */
export function copyRecords(
  copies: RecordCopies,
  batch: RecordBatch,
  start: number,
  buffer: Uint8Array,
): { bytes: Uint8Array; rows: number } | null {
  const { count, mains, subs, inline } = batch;
  let position = 0;
  let i = start;
  for (; i < count; i++) {
    const element = mains[i] === 0 ? inline[subs[i]!]! : null;
    const length = element?.length ?? copies.find(mains[i]!, subs[i]!);
    if (length < 0) return null;
    const size = element === null ? elementSize(length) : length;
    if (position + size > buffer.length) {
      if (position > 0) break;
      buffer = new Uint8Array(size);
    }
    if (element !== null) buffer.set(element, position);
    else {
      buffer[position] = batch.tag;
      copies.copyFound(buffer, writeCounter(buffer, position + 1, length));
    }
    position += size;
  }
  return copies.areRight() ? { bytes: buffer.subarray(0, position), rows: i - start } : null;
}

/**
 * Adds up the encoded lengths of the batch's records in order, stopping once the total exceeds
 * `maxBytes`. Returns null if a record is missing.
 */
export function measureRecords(
  copies: RecordCopies,
  { count, mains, subs, inline }: RecordBatch,
  maxBytes: number,
): { length: number; rows: number } | null {
  let length = 0;
  let rows = 0;
  for (; rows < count && length <= maxBytes; rows++) {
    if (mains[rows] === 0) length += inline[subs[rows]!]!.length;
    else {
      const found = copies.find(mains[rows]!, subs[rows]!);
      if (found < 0) return null;
      length += elementSize(found);
    }
  }
  return { length, rows };
}

function elementSize(recordBytes: number): number {
  return 1 + int64Size(recordBytes) + recordBytes;
}
