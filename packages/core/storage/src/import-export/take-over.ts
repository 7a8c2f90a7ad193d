/**
 * Takes over a Go member's database. member/snap/db is imported into Kvorum's store and then
 * renamed to `db.imported`, so that it is never mistaken for the member's current state. The file's
 * contents are never modified.
 *
 * A crash leaves either only the database, or both the database and the finished store. If both
 * exist, the store's origin record identifies the source file, and the next startup only has to
 * rename that file.
 */

import { join } from "node:path";
import { CorruptionError, shellWord, type Timers } from "@kvorum/base";
import type { Amendment, BackendView, ImportResult } from "../backend/backend-port.ts";
import { OFFLINE_GATE } from "../backend/backend-port.ts";
import { LMDB_FILE } from "../backend/lmdb-store-files.ts";
import { BboltReader } from "../bbolt/reader.ts";
import { BBOLT_FILE } from "../data-directory.ts";
import { StorageError } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";
import { BboltView } from "./bbolt-view.ts";
import type { BackendEngine } from "./engine.ts";
import { differingBuckets, isMadeFrom } from "./exchange.ts";

export interface TakeOverOptions {
  /** The member/snap directory. */
  readonly directory: string;
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly engine: BackendEngine;
  /**
   * The file to import instead of `db`. This is set if the Go member had received a database from
   * the leader but had not yet replaced `db` with it.
   */
  readonly source?: string;
  /**
   * Must read all of bucket `key`, which verifies the records against the checksums and the count of
   * the source file. The caller can build its key index in the same pass.
   */
  readonly readRevisions: (view: BackendView) => Promise<void>;
  /** A hook that runs after the new store has been verified to match the file. */
  readonly amend?: Amendment;
}

/**
 * Imports `db` and renames it. No process may have `db` open for writing, and no backend may be
 * open on the directory.
 * @throws CorruptionError if the file is corrupt, or StorageError `unusable` if it has buckets
 *   unknown to etcd. Nothing is changed in either case.
 */
export async function takeOverDatabase(options: TakeOverOptions): Promise<ImportResult> {
  const { directory, fileSystem, timers, engine, amend } = options;
  const path = options.source ?? join(directory, BBOLT_FILE);
  const built = await engine.build({
    path,
    directory,
    amend: async (backend, imported) => {
      const { unknownBuckets } = imported;
      if (unknownBuckets.length > 0) {
        throw new StorageError("unusable", {
          action: "take over",
          path,
          cause: new Error(`unknown buckets ${unknownBuckets.join(", ")}`),
        });
      }
      const differing = await differingBuckets(backend, imported.checksums, timers);
      if (differing.length > 0) {
        const what = `the copy of ${differing.join(", ")} does not match the source file`;
        throw new CorruptionError(what, { file: path, offset: -1 });
      }
      {
        using view = backend.openView();
        await options.readRevisions(view);
      }
      await amend?.(backend, imported);
    },
  });
  built.install();
  retireDatabase(fileSystem, directory);
  return built;
}

/**
 * Completes a takeover that crashed after the import.
 * @throws StorageError `unusable` if the Kvorum store was not imported from any of the existing
 *   files.
 */
export async function finishTakeOver(
  options: Pick<TakeOverOptions, "directory" | "fileSystem" | "engine"> & {
    /** Files other than `db` from which the store may have been imported. */
    readonly otherSources: readonly string[];
  },
): Promise<void> {
  const { directory, fileSystem, engine, otherSources } = options;
  const sources = [join(directory, BBOLT_FILE), ...otherSources];
  const backend = engine.open({ logGate: OFFLINE_GATE, directory, onFailure: () => {} });
  let isOurs: boolean;
  try {
    isOurs = sources.some((path) => isMadeFrom(backend, fileSystem, path));
  } finally {
    await backend.close();
  }
  if (!isOurs) throw twoStoresError(fileSystem, directory, backend.durableAppliedIndex);
  retireDatabase(fileSystem, directory);
}

/**
 * Builds the error for a directory that contains both a Kvorum store and a Go database. This
 * happens if Go etcd was started on the directory, or if a database was copied into it. Both stores
 * were built from the same log, so the newer store includes all changes in the older store. The
 * operator must still decide which store to keep.
 */
export function twoStoresError(
  fileSystem: FileSystem,
  directory: string,
  ownIndex: number,
): StorageError {
  const goIndex = appliedIndexOf(fileSystem, join(directory, BBOLT_FILE));
  const isOursOlder = goIndex > ownIndex;
  const older = join(directory, isOursOlder ? LMDB_FILE : BBOLT_FILE);
  const unused = join(directory, isOursOlder ? `unused-${LMDB_FILE}` : `${BBOLT_FILE}.unused`);
  const reason =
    `${LMDB_FILE} has the log up to index ${ownIndex}, ${BBOLT_FILE} up to ${goIndex}; ` +
    `to continue with the newer one: mv ${shellWord(older)} ${shellWord(unused)}`;
  return new StorageError("unusable", {
    action: "choose between the Kvorum store and the Go etcd database, which are both in",
    path: directory,
    cause: new Error(reason),
  });
}

/** Returns the database's applied index, or 0 if it was never used or is unreadable. */
function appliedIndexOf(fileSystem: FileSystem, path: string): number {
  using file = fileSystem.open(path, "read");
  try {
    return new BboltView(new BboltReader(file)).appliedIndex;
  } catch (error) {
    if (error instanceof CorruptionError) return 0;
    throw error;
  }
}

function retireDatabase(fileSystem: FileSystem, directory: string): void {
  const path = join(directory, BBOLT_FILE);
  fileSystem.rename({ from: path, to: `${path}.imported` });
  fileSystem.syncDirectory(directory);
}
