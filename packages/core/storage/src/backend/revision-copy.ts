/** Passes the records of bucket `key` to a sink without allocating for each of them. */

import { carryCrc32c, compareRanges, copyBytes, crc32cRange } from "@kvorum/base";
import type { ReadTimer, RecordSink } from "@kvorum/store";
import { ENGINE_KEY_BYTES } from "../limits.ts";
import type { BucketCursor } from "./lmdb-cursor.ts";
import {
  bucketSeeds,
  CHECKSUM_BYTES,
  checkedContent,
  readChecksum,
  recordCorruption,
  withoutChecksum,
} from "./stored-value.ts";

/** A slice ends at either limit, and takes about a millisecond. */
const SLICE_BYTES = 256 << 10;
const SLICE_RECORDS = 2000;

export class RevisionCopy {
  recordsCount = 0;
  readonly #file: string;
  readonly #cursor: BucketCursor;
  readonly #sink: RecordSink;
  readonly #needsChecksums: boolean;
  readonly #previousKey = new Uint8Array(ENGINE_KEY_BYTES);
  #previousBytes = 0;

  /** @param file - the path that a CorruptionError names. */
  constructor(file: string, cursor: BucketCursor, sink: RecordSink, needsChecksums: boolean) {
    this.#needsChecksums = needsChecksums;
    this.#file = file;
    this.#cursor = cursor;
    this.#sink = sink;
  }

  /** Returns false after the last record. @throws CorruptionError */
  copySlice(timer: ReadTimer): boolean {
    const cursor = this.#cursor;
    const { leaves } = cursor;
    const previous = this.#previousKey;
    for (let bytes = 0, count = 0; bytes < SLICE_BYTES && count < SLICE_RECORDS; count++) {
      if (!cursor.advance()) return false;
      const { keyStart, keyEnd } = cursor;
      const isInOrder =
        keyEnd - keyStart < previous.length &&
        compareRanges(previous, 0, this.#previousBytes, leaves, keyStart, keyEnd) < 0;
      if (!isInOrder) throw this.#corrupt("is out of order");
      if (cursor.end - cursor.start < CHECKSUM_BYTES) throw this.#corrupt("is truncated");
      this.#previousBytes = copyBytes(previous, 0, leaves, keyStart, keyEnd);
      this.recordsCount++;
      bytes += cursor.end - cursor.start;
      const checksum = this.#needsChecksums ? valueChecksum(cursor) : undefined;
      if (cursor.isReadyInLeaf) {
        this.#sink.addAdjacent(leaves, keyStart, keyEnd, cursor.end - CHECKSUM_BYTES, checksum);
      } else {
        const { key, value, isVerified } = cursor.pair();
        const content = isVerified
          ? withoutChecksum(value)
          : checkedContent(this.#file, "key", key, value);
        this.#sink.add(key, content, checksum);
      }
      if (timer.count()) break;
    }
    return true;
  }

  #corrupt(what: string): Error {
    return recordCorruption({
      file: this.#file,
      bucket: "key",
      key: this.#cursor.pair().key,
      what,
    });
  }
}

/** Derives the CRC-32C of the current value from the stored one, which also covers the bucket and key. */
function valueChecksum(cursor: BucketCursor): number {
  const end = cursor.end - CHECKSUM_BYTES;
  const seed = crc32cRange(cursor.leaves, cursor.keyStart, cursor.keyEnd, bucketSeeds.key);
  return readChecksum(cursor.bytes, end) ^ carryCrc32c(seed, end - cursor.start);
}
