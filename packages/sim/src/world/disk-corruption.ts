/**
 * What has gone bad on a member's disk while it believed its bytes to be safe: changed bytes in
 * files, sectors that cannot be read until they are written again, records of the store that are
 * not what was written, and commits of it that never reached the disk. It also judges: a member may end because of damage, but only if its
 * error is one of the storage's and says where.
 *
 * Records of the store are kept as production's engine keeps them, content and checksum, and are
 * judged by production's check on each read. The engine maps its file into memory: a page that
 * cannot be read kills the process without an error.
 */

import { CorruptionError } from "@kvorum/base";
import { type BucketName, StorageError } from "@kvorum/storage";
import { checkedContent } from "@kvorum/storage/testing";

/** What errors call the store's file. */
export const STORE_FILE = "the store";

/** Where the store as a whole does not fit the log, errors name its directory. */
const STORE_DIRECTORY = "/data/member/snap";

interface BadRange {
  path: string;
  readonly from: number;
  readonly to: number;
}

export class DiskDamage {
  /** The member met it: an error said so, or it died of it. */
  hasShown = false;
  /** Until the next crash the store's writes are confirmed and do not reach the disk. */
  losesStoreWrites = false;
  /** A crash has taken back what was confirmed. */
  hasLostStoreWrites = false;
  readonly #files = new Set<string>();
  readonly #unreadable: BadRange[] = [];
  /** By what the engine believes to hold: what the disk has in its place, or null: unreadable. */
  readonly #records = new Map<Uint8Array, Uint8Array | null>();

  get isAny(): boolean {
    const count = this.#files.size + this.#unreadable.length + this.#records.size;
    return count > 0 || this.losesStoreWrites || this.hasLostStoreWrites;
  }

  /** Bytes of a file were changed. */
  changed(path: string): void {
    this.#files.add(path);
  }

  /** Reads of these bytes fail until they are written. */
  makeUnreadable(path: string, from: number, to: number): void {
    this.#unreadable.push({ path, from, to });
  }

  /** @param stored - content and checksum; null: its page cannot be read. */
  replaceRecord(value: Uint8Array, stored: Uint8Array | null): void {
    this.#records.set(value, stored);
  }

  // Files ------------------------------------------------------------------------------------

  /** @throws StorageError where a sector of the range cannot be read. */
  checkRead(path: string, offset: number, length: number): void {
    const end = offset + length;
    if (!this.#unreadable.some((bad) => bad.path === path && bad.from < end && offset < bad.to)) {
      return;
    }
    this.hasShown = true;
    throw new StorageError("read-failed", { action: "read", path, systemCode: "EIO" });
  }

  /** The disk puts a good sector in the place of a bad one that is written. */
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
   * The value as a read of the engine gives it; null where the page cannot be read.
   * @throws CorruptionError as production's engine does.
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

  /** A method of its own, for a planted bug. */
  check(bucket: BucketName, key: Uint8Array, stored: Uint8Array): Uint8Array {
    return checkedContent(STORE_FILE, bucket, key, stored);
  }

  // Judgement --------------------------------------------------------------------------------

  /** Whether a member may end with this error because of the damage. */
  explains(error: unknown): boolean {
    if (!this.isAny && !this.hasShown) return false;
    for (let at = error; at instanceof Error; at = at.cause) {
      const isDamage = at instanceof CorruptionError && this.#isPlaced(at);
      const isRead = at instanceof StorageError && at.code === "read-failed" && this.hasShown;
      if (!isDamage && !isRead) continue;
      this.hasShown = true;
      return true;
    }
    return false;
  }

  /** It says where: file and offset, or the record of the store. */
  #isPlaced({ file, offset }: CorruptionError): boolean {
    if (file === STORE_DIRECTORY) return this.hasLostStoreWrites;
    return file === STORE_FILE ? this.hasRecords : this.#files.size > 0 && offset >= 0;
  }
}
