/**
 * A read-only store view of a bbolt file, for tools that inspect the file without importing it. The
 * file must not be modified while the view is in use.
 */

import { bytesToUtf8, compareBytes } from "@kvorum/base";
import type { BackendView, ScanRange, Visit } from "../backend/backend-port.ts";
import { type BucketName, readUint64 } from "../backend/buckets.ts";
import { metaKeys } from "../backend/meta-keys.ts";
import type { BboltReader, Bucket } from "../bbolt/reader.ts";

export class BboltView implements BackendView {
  readonly appliedIndex: number;
  readonly #reader: BboltReader;
  readonly #buckets: ReadonlyMap<string, Bucket>;

  /**
   * @throws CorruptionError with the file and offset. Every later read can throw this error too.
   */
  constructor(reader: BboltReader) {
    this.#reader = reader;
    this.#buckets = new Map(reader.buckets().map((bucket) => [bytesToUtf8(bucket.name), bucket]));
    const index = this.get("meta", metaKeys.consistentIndex);
    this.appliedIndex = index?.length === 8 ? readUint64(index, 0) : 0;
  }

  /**
   * Reads a value. A missing bucket is treated as empty, because files from older releases lack
   * some buckets.
   */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined {
    const found = this.#buckets.get(bucket);
    return found === undefined ? undefined : this.#reader.get(found, key);
  }

  scan(bucket: BucketName, { start, end }: ScanRange, visit: Visit): void {
    const found = this.#buckets.get(bucket);
    if (found === undefined) return;
    this.#reader.scan(found, start, (key, value) => {
      if (end !== null && compareBytes(key, end) >= 0) return false;
      // As in the LMDB backend, only the records of bucket `key` are in reused memory.
      return bucket === "key" ? visit(key, value) : visit(key.slice(), value.slice());
    });
  }

  /** Counts the records by scanning the whole bucket. */
  count(bucket: BucketName): number {
    let count = 0;
    this.scan(bucket, { start: new Uint8Array(0), end: null }, () => {
      count++;
      return true;
    });
    return count;
  }

  /** No-op: the caller that opened the file closes it. */
  close(): void {}

  [Symbol.dispose](): void {
    this.close();
  }
}
