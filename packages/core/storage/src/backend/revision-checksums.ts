/**
 * Computes the CRC-32C of consecutive revision records, for HashKV. A record's stored checksum
 * covers the same bytes as HashKV does: the key followed by the value. The result is therefore
 * derived from the stored checksums. To verify them, the records are copied into a contiguous run,
 * whose real checksum takes a single native call.
 */

import { carryCrc32c, equalBytes } from "@kvorum/base";
import type { ChecksumSlice, SliceChecksum } from "@kvorum/store";
import { fastCrc32cRange } from "../checksum.ts";
import { PAGES_BLOCK_BYTES } from "../limits.ts";
import type { ScanRange } from "./backend-port.ts";
import { REVISION_KEY_BYTES, TOMBSTONE_KEY_BYTES } from "./buckets.ts";
import type { BucketCursor } from "./lmdb-cursor.ts";
import { bucketSeeds, CHECKSUM_BYTES, readChecksum } from "./stored-value.ts";

/** The cursor's leaves and the run share one buffer, so that a copy needs no view. */
const RUN_START = PAGES_BLOCK_BYTES;
const BUFFER_BYTES = 2 * PAGES_BLOCK_BYTES;

/** A scan that has stopped at the limit of a slice. The cursor is at the record `next`. */
interface PausedScan {
  readonly cursor: BucketCursor;
  readonly next: Uint8Array;
  readonly end: Uint8Array;
}

type OpenCursor = (range: ScanRange, buffer: Uint8Array) => BucketCursor;

export class RevisionChecksums {
  readonly #openCursor: OpenCursor;
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  readonly #words = new DataView(this.#buffer.buffer);
  /** Kept so that the next slice need not descend the tree and read its pages again. */
  #paused: PausedScan | null = null;

  /** @param openCursor - opens a cursor over the last commit. */
  constructor(openCursor: OpenCursor) {
    this.#openCursor = openCursor;
  }

  /**
   * Adds the committed records of a slice to `slice.checksum`. Returns null if a record is
   * malformed, is out of order or does not match its checksum.
   * @throws CorruptionError if a page is malformed.
   */
  extend(slice: ChecksumSlice): SliceChecksum | null {
    const { start, end } = slice;
    const paused = this.#paused;
    const isResumed = paused?.next === start && equalBytes(paused.end, end);
    if (isResumed) this.#paused = null;
    else this.reset();
    const cursor = isResumed ? paused.cursor : this.#openCursor({ start, end }, this.#buffer);
    let next: Uint8Array | null = null;
    try {
      if (!isResumed && !cursor.advance()) return { checksum: slice.checksum, next };
      const result = this.#scan(cursor, slice);
      next = result?.next ?? null;
      return result;
    } finally {
      if (next === null) cursor.return();
      else this.#paused = { cursor, next, end };
    }
  }

  /** Closes the paused scan. Must be called after each commit, before the next commit starts. */
  reset(): void {
    this.#paused?.cursor.return();
    this.#paused = null;
  }

  /** Starts at the cursor's current record. */
  #scan(cursor: BucketCursor, slice: ChecksumSlice): SliceChecksum | null {
    const buffer = this.#buffer;
    const value = () => cursor.bytes.subarray(cursor.start, cursor.end - CHECKSUM_BYTES);
    // `expected` and `actual` also cover the excluded records. `actual` lacks the current run.
    let { checksum } = slice;
    let expected = checksum;
    let actual = checksum;
    let runEnd = RUN_START;
    let previousMain = -1;
    let previousSub = 0;
    let next: Uint8Array | null = null;
    let records = 0;
    let bytes = 0;
    do {
      const { keyStart, keyEnd } = cursor;
      const isTombstone = keyEnd - keyStart === TOMBSTONE_KEY_BYTES;
      if (!isTombstone && keyEnd - keyStart !== REVISION_KEY_BYTES) return null;
      const main = this.#uint64(keyStart);
      const sub = this.#uint64(keyStart + 9);
      if (main < previousMain || (main === previousMain && sub <= previousSub)) return null;
      previousMain = main;
      previousSub = sub;
      if (records++ >= slice.maxRecords || bytes >= slice.maxBytes || slice.isLate?.() === true) {
        next = buffer.slice(keyStart, keyEnd);
        break;
      }
      const valueBytes = cursor.end - CHECKSUM_BYTES - cursor.start;
      if (valueBytes < 0) return null;
      bytes += valueBytes;
      const length = keyEnd - keyStart + valueBytes;
      const isInLeaf = cursor.bytes === buffer;
      if (!isInLeaf || runEnd + length > BUFFER_BYTES) {
        actual = fastCrc32cRange(buffer, RUN_START, runEnd, actual);
        runEnd = RUN_START;
      }
      if (isInLeaf) {
        buffer.copyWithin(runEnd, keyStart, keyStart + length);
        runEnd += length;
      } else {
        actual = fastCrc32cRange(buffer, keyStart, keyEnd, actual);
        actual = fastCrc32cRange(cursor.bytes, cursor.start, cursor.start + valueBytes, actual);
      }
      const stored = readChecksum(cursor.bytes, cursor.end - CHECKSUM_BYTES);
      const extended = extendWith(expected, stored, length);
      if (slice.includes(main, sub, isTombstone, value)) {
        checksum = checksum === expected ? extended : extendWith(checksum, stored, length);
      }
      expected = extended;
    } while (cursor.advance());
    const isVerified = fastCrc32cRange(buffer, RUN_START, runEnd, actual) === expected;
    return isVerified ? { checksum, next } : null;
  }

  #uint64(at: number): number {
    return this.#words.getUint32(at) * 0x1_0000_0000 + this.#words.getUint32(at + 4);
  }
}

/** Continues `checksum` over a record of `length` bytes whose stored checksum is `stored`. */
function extendWith(checksum: number, stored: number, length: number): number {
  return (stored ^ carryCrc32c(checksum ^ bucketSeeds.key, length)) >>> 0;
}
