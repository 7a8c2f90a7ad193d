/**
 * Tracks the corruption of data that a member considers durable: changed bytes in files, sectors
 * that are unreadable until rewritten, altered store records, and store commits that never reached
 * the disk. This module also validates failures. If corruption stops a member, the error must be a
 * storage error that names the corrupt location.
 *
 * As in production, each store record consists of content and a checksum, and the production code
 * verifies the checksum on every read. LMDB memory-maps its file, so an unreadable page kills the
 * process without an error.
 */

import { CorruptionError } from "@kvorum/base";
import { type BucketName, StorageError } from "@kvorum/storage";
import { checkedContent } from "@kvorum/storage/testing";

/** The name of the store's file in error messages. */
export const STORE_FILE = "the store";

/** The directory reported in errors when the store as a whole is inconsistent with the WAL. */
const STORE_DIRECTORY = "/data/member/snap";

interface BadRange {
  path: string;
  readonly from: number;
  readonly to: number;
}

export class DiskDamage {
  /**
   * Whether the member has encountered the corruption and has either reported an error or crashed.
   */
  hasShown = false;
  /**
   * If true, the disk acknowledges the store's writes without persisting them. This lasts until the
   * next crash.
   */
  losesStoreWrites = false;
  /** Whether a crash has lost acknowledged store writes. */
  hasLostStoreWrites = false;
  readonly #files = new Set<string>();
  readonly #unreadable: BadRange[] = [];
  /**
   * Maps each value that the engine wrote to the bytes that are now on disk, or to null if the
   * record is unreadable.
   */
  readonly #records = new Map<Uint8Array, Uint8Array | null>();

  get isAny(): boolean {
    const count = this.#files.size + this.#unreadable.length + this.#records.size;
    return count > 0 || this.losesStoreWrites || this.hasLostStoreWrites;
  }

  /** Records that bytes of a file were corrupted. */
  changed(path: string): void {
    this.#files.add(path);
  }

  /** Makes reads of this byte range fail until it is rewritten. */
  makeUnreadable(path: string, from: number, to: number): void {
    this.#unreadable.push({ path, from, to });
  }

  /** @param stored - the content and checksum, or null if the record's page is unreadable. */
  replaceRecord(value: Uint8Array, stored: Uint8Array | null): void {
    this.#records.set(value, stored);
  }

  // Files ------------------------------------------------------------------------------------

  /** @throws StorageError if a sector in the range is unreadable. */
  checkRead(path: string, offset: number, length: number): void {
    const end = offset + length;
    if (!this.#unreadable.some((bad) => bad.path === path && bad.from < end && offset < bad.to)) {
      return;
    }
    this.hasShown = true;
    throw new StorageError("read-failed", { action: "read", path, systemCode: "EIO" });
  }

  /** Clears the bad sectors in a written range, because disks remap them on write. */
  written(path: string, offset: number, length: number): void {
    this.#forget((bad) => bad.path === path && bad.from < offset + length && offset < bad.to);
  }

  renamed(from: string, to: string): void {
    this.#forget(({ path }) => path === to);
    for (const bad of this.#unreadable) if (bad.path === from) bad.path = to;
  }

  removed(path: string): void {
    this.#forget((bad) => bad.path === path);
  }

  #forget(test: (bad: BadRange) => boolean): void {
    for (let i = this.#unreadable.length - 1; i >= 0; i--) {
      if (test(this.#unreadable[i]!)) this.#unreadable.splice(i, 1);
    }
  }

  // The store --------------------------------------------------------------------------------

  get hasRecords(): boolean {
    return this.#records.size > 0;
  }

  /**
   * Returns the value as the engine would read it, or null if its page is unreadable.
   * @throws CorruptionError as the production engine does.
   */
  read(bucket: BucketName, key: Uint8Array, value: Uint8Array): Uint8Array | null {
    const stored = this.#records.get(value);
    if (stored === undefined) return value;
    if (stored === null) {
      this.hasShown = true;
      return null;
    }
    return this.check(bucket, key, stored);
  }

  /** Verifies a record's checksum. This is a separate method so that a planted bug can patch it. */
  check(bucket: BucketName, key: Uint8Array, stored: Uint8Array): Uint8Array {
    return checkedContent(STORE_FILE, bucket, key, stored);
  }

  // Validation -------------------------------------------------------------------------------

  /** Returns whether `error` is an expected result of the injected corruption. */
  explains(error: unknown): boolean {
    if (!this.isAny && !this.hasShown) return false;
    for (let at = error; at instanceof Error; at = at.cause) {
      const isCorruption = at instanceof CorruptionError && this.#isPlaced(at);
      const isRead = at instanceof StorageError && at.code === "read-failed" && this.hasShown;
      if (!isCorruption && !isRead) continue;
      this.hasShown = true;
      return true;
    }
    return false;
  }

  /** Returns whether the error names a location: a file and offset, or a store record. */
  #isPlaced({ file, offset }: CorruptionError): boolean {
    if (file === STORE_DIRECTORY) return this.hasLostStoreWrites;
    return file === STORE_FILE ? this.hasRecords : this.#files.size > 0 && offset >= 0;
  }
}
