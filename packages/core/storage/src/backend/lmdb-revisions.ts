/**
 * Lets another thread read the revision records of a store that this process has open. LMDB
 * supports readers on any number of threads, each with its own handle to the shared environment.
 *
 * The file must not be renamed or replaced while it is being opened. `Backend.lendFile` guarantees
 * this. The binding recognizes an already open file by its inode.
 */

import { type Database, open, type RootDatabase } from "lmdb";
import { ENGINE_READERS } from "../limits.ts";
import type { RevisionsView } from "./backend-port.ts";
import { REVISION_KEY_BYTES } from "./buckets.ts";
import { CommittedRevisions } from "./committed-revisions.ts";
import { REVISIONS_TREE_NAME } from "./lmdb-format.ts";
import { LmdbPages, PagesFile } from "./lmdb-pages.ts";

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
