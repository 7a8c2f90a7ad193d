/**
 * Lets another thread read the revision records of a store that this process has open. LMDB
 * supports readers on any number of threads, each with its own handle to the shared environment.
 *
 * The file must stay at its path while it is being opened, which `Backend.lendFile` guarantees. The
 * binding recognizes an already open file by its inode.
 */

import { crc32cRange, EMPTY_BYTES } from "@kvorum/base";
import { type Database, open, type RootDatabase } from "lmdb";
import { ENGINE_READERS } from "../limits.ts";
import type { RecordCopies, RevisionsView } from "./backend-port.ts";
import { putRevisionKey, REVISION_KEY_BYTES } from "./buckets.ts";
import { CheckedCopies } from "./checked-copies.ts";
import { REVISIONS_TREE_NAME } from "./lmdb-format.ts";
import { LmdbPages, PagesFile } from "./lmdb-pages.ts";
import { bucketSeeds, CHECKSUM_BYTES, checkedContent, readChecksum } from "./stored-value.ts";

type ReadTransaction = ReturnType<Database["useReadTransaction"]>;

interface FastReader {
  getBinaryFast(key: Uint8Array, options: { transaction: ReadTransaction }): Buffer | undefined;
}

export class LmdbRevisions {
  readonly #path: string;
  readonly #root: RootDatabase<Uint8Array, Uint8Array>;
  readonly #revisions: Database<Uint8Array, Uint8Array>;
  readonly #file: PagesFile;
  readonly #key = new Uint8Array(REVISION_KEY_BYTES);

  constructor(path: string) {
    this.#path = path;
    const encodings = { encoding: "binary", keyEncoding: "binary" } as const;
    this.#root = open<Uint8Array, Uint8Array>(path, {
      ...encodings,
      noSubdir: true,
      // Opening for writing would block on an in-flight commit.
      readOnly: true,
      maxReaders: ENGINE_READERS,
    });
    this.#revisions = this.#root.openDB<Uint8Array, Uint8Array>({ name: "key", ...encodings });
    this.#file = new PagesFile(path);
  }

  /** Opens a snapshot of the last commit, stable until it is closed. */
  openView(): RevisionsView {
    this.#root.resetReadTxn();
    // The transaction begins with the first read.
    this.#revisions.getBinaryFast(this.#key);
    const transaction = this.#revisions.useReadTransaction();
    const trees = new StoredValues(this.#root, transaction);
    const { pageSize } = this.#revisions.getStats() as { pageSize: number };
    const pages = new LmdbPages(this.#file, {
      pageBytes: pageSize,
      tree: trees.get(REVISIONS_TREE_NAME)!,
    });
    return new CommittedRevisions(
      this.#path,
      new StoredValues(this.#revisions, transaction),
      pages,
    );
  }

  close(): Promise<void> {
    this.#file.close();
    return this.#root.close();
  }
}

/** The values of one tree, as seen by a read transaction. */
class StoredValues {
  readonly #database: FastReader;
  readonly #options: { readonly transaction: ReadTransaction };

  constructor(database: Database<Uint8Array, Uint8Array>, transaction: ReadTransaction) {
    this.#database = database as unknown as FastReader;
    this.#options = { transaction };
  }

  /** Returns the value with its checksum. The bytes are valid until the next call. */
  get(key: Uint8Array): Uint8Array | undefined {
    const bytes = this.#database.getBinaryFast(key, this.#options);
    if (bytes === undefined) return undefined;
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  close(): void {
    this.#options.transaction.done();
  }
}

class CommittedRevisions implements RevisionsView, RecordCopies {
  readonly #path: string;
  readonly #values: StoredValues;
  readonly #pages: LmdbPages;
  readonly #key = new Uint8Array(REVISION_KEY_BYTES);
  readonly #checks = new CheckedCopies();
  /** The record last found. `#end` excludes the checksum. */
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
    if (pages.find(this.#key)) {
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
