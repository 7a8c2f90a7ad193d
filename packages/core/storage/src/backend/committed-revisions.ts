/**
 * Reads the revision records of one commit. Adjacent records are read in bulk from LMDB's pages.
 */

import { crc32cRange, EMPTY_BYTES } from "@kvorum/base";
import type { RecordCopies, RevisionsView } from "./backend-port.ts";
import { putRevisionKey, REVISION_KEY_BYTES } from "./buckets.ts";
import { CheckedCopies } from "./checked-copies.ts";
import type { LmdbPages } from "./lmdb-pages.ts";
import { bucketSeeds, CHECKSUM_BYTES, checkedContent, readChecksum } from "./stored-value.ts";

/** The `key` bucket, as seen by the read transaction that pins the pages. */
interface StoredValues {
  /** Returns the value with its checksum. The bytes are valid until the next call. */
  get(key: Uint8Array): Uint8Array | undefined;
  close(): void;
}

export class CommittedRevisions implements RevisionsView, RecordCopies {
  readonly #path: string;
  readonly #values: StoredValues;
  readonly #pages: LmdbPages;
  readonly #key = new Uint8Array(REVISION_KEY_BYTES);
  readonly #checks = new CheckedCopies();
  /** The location of the most recently found record. `#end` excludes the checksum. */
  #found: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;

  constructor(path: string, values: StoredValues, pages: LmdbPages) {
    this.#path = path;
    this.#values = values;
    this.#pages = pages;
  }

  getRevision(main: number, sub: number): Uint8Array | undefined {
    putRevisionKey(this.#key, main, sub, false);
    const value = this.#values.get(this.#key);
    return value && checkedContent(this.#path, "key", this.#key, value);
  }

  get copies(): RecordCopies {
    return this;
  }

  find(main: number, sub: number): number {
    const pages = this.#pages;
    putRevisionKey(this.#key, main, sub, false);
    if (pages.find(main, sub)) {
      this.#found = pages.bytes;
      this.#start = pages.start;
      this.#end = pages.end - CHECKSUM_BYTES;
    } else {
      const value = this.#values.get(this.#key);
      if (value === undefined) return -1;
      this.#found = value;
      this.#start = 0;
      this.#end = value.length - CHECKSUM_BYTES;
    }
    return this.#end - this.#start;
  }

  copyFound(target: Uint8Array, at: number): void {
    const end = at + this.#end - this.#start;
    target.set(this.#found.subarray(this.#start, this.#end), at);
    const seed = crc32cRange(this.#key, 0, REVISION_KEY_BYTES, bucketSeeds.key);
    this.#checks.add(target, at, end, seed, readChecksum(this.#found, this.#end));
  }

  areRight(): boolean {
    return this.#checks.areRight();
  }

  close(): void {
    this.#pages.close();
    this.#values.close();
  }
}
