/**
 * A member's backend factory. It opens the store in a directory, or builds a replacement from a
 * bbolt file. The member depends only on this interface, so the simulator can supply an in-memory
 * backend.
 */

import { endianness } from "node:os";
import { join } from "node:path";
import { assert, CorruptionError, type Timers } from "@kvorum/base";
import type {
  Amendment,
  Backend,
  BuiltStore,
  LogGate,
  StoreCopy,
} from "../backend/backend-port.ts";
import { readUint64 } from "../backend/buckets.ts";
import type { CommitThread } from "../backend/commit-parts.ts";
import { type CopyView, openCopyView } from "../backend/copy-view.ts";
import { openFailure } from "../backend/engine-failure.ts";
import { LmdbBackend } from "../backend/lmdb-backend.ts";
import { LmdbEngine } from "../backend/lmdb-engine.ts";
import { LMDB_FILE, LmdbStoreFiles } from "../backend/lmdb-store-files.ts";
import { verifyLmdbFile } from "../backend/lmdb-verifier.ts";
import { metaKeys } from "../backend/meta-keys.ts";
import { writeStoreReadme } from "../backend/store-readme.ts";
import { verifiedCopy } from "../backend/verified-copy.ts";
import type { FileSystem } from "../file-system.ts";
import { buildStore, yieldOrAbort } from "./exchange.ts";

export interface BackendEngine {
  /**
   * Opens the store in the member/snap directory, or creates an empty one.
   * @param options.isVerified - whether `verify` has just succeeded.
   */
  open(options: {
    directory: string;
    logGate: LogGate;
    onFailure: (error: unknown) => void;
    isVerified?: boolean;
  }): Backend;
  /** Incrementally runs the checks that `open` would otherwise run without yielding. */
  verify?(directory: string): Generator<void, void>;
  /** Makes `verify` and `open` check every record, until the store passes. */
  markDamaged?(directory: string): void;
  /** Opens a built store for reading before it is installed. */
  inspect?(built: BuiltStore): Promise<CopyView>;
  /**
   * Builds a new store from the bbolt file at `path`. The new store is created next to the existing
   * store in `directory`. The existing store may be open during the build, but must be closed
   * before `install`. `amend` may modify the new store before it is finished. Rejects with a
   * CorruptionError if the file is corrupt. If the signal is aborted, rejects soon afterwards with
   * the signal's reason.
   */
  build(options: {
    path: string;
    directory: string;
    amend?: Amendment;
    signal?: AbortSignal | undefined;
  }): Promise<BuiltStore>;
  /** Support for copies in the engine's native format, if it has one. */
  readonly copies?: StoreCopies;
}

/**
 * Copies of a whole store as one file in the engine's native format. Such a copy is much cheaper to
 * write and install than a bbolt file, and it includes the key index checkpoint. However, it can be
 * exchanged only between members with the same implementation and architecture.
 */
export interface StoreCopies {
  /** Identifies the format, including the architecture. */
  readonly format: string;
  /**
   * Commits pending changes, then opens the contents of `backend` as one file. `backend` must have
   * been opened by this engine. If the live store file cannot be used, a copy is written to `path`.
   * On failure, no copy is left on disk. The copy's `read` verifies every page and record before it
   * returns the last byte, so that corruption does not spread to other members.
   */
  open(backend: Backend, path: string): Promise<StoreCopy>;
  /**
   * Verifies every page and record of the copy at `path` and returns the copy as a built store.
   * `install` moves the file at `path`, and `discard` removes it. Rejects with a CorruptionError or
   * the signal's reason.
   */
  take(options: { path: string; directory: string; signal?: AbortSignal }): Promise<BuiltStore>;
}

const INDEX_BYTES = 8;
const LOCK_SUFFIX = "-lock";
/** LMDB files use the host's byte order and word size. */
const LMDB_COPY_FORMAT = `lmdb-1-${endianness()}64`;

/**
 * Creates the engine for members that store their data on disk.
 * @param ports.isSynced - if false, commits are not synced and nothing survives a power failure.
 * @param ports.expectedBytes - see LmdbBackendOptions
 * @param ports.openCommitThread - see LmdbBackendOptions
 * @param ports.nowMs - see LmdbBackendOptions
 */
export function lmdbEngine(ports: {
  fileSystem: FileSystem;
  timers: Timers;
  isSynced?: boolean;
  expectedBytes?: number;
  openCommitThread?: () => CommitThread;
  nowMs: () => number;
}): BackendEngine {
  return {
    open: (options) => {
      writeStoreReadme(ports.fileSystem, options.directory);
      return LmdbBackend.openGated({ ...ports, ...options });
    },
    verify: (directory) =>
      new LmdbStoreFiles(ports.fileSystem, join(directory, LMDB_FILE)).verify(),
    markDamaged: (directory) =>
      new LmdbStoreFiles(ports.fileSystem, join(directory, LMDB_FILE)).markDamaged(),
    inspect: ({ content }) => {
      assert(typeof content === "string", "the store was built by a different storage engine");
      return openCopyView(ports.fileSystem, content);
    },
    build: (options) => buildStore({ ...ports, ...options }),
    copies: lmdbCopies(ports.fileSystem, ports.timers),
  };
}

function lmdbCopies(fileSystem: FileSystem, timers: Timers): StoreCopies {
  return {
    format: LMDB_COPY_FORMAT,
    open: async (backend, path) => {
      assert(backend instanceof LmdbBackend, "the backend uses a different storage engine");
      // Report corruption with the store's path, because `path` is a temporary file.
      return verifiedCopy(await backend.copy(path), backend.path);
    },
    take: async ({ path, directory, signal }) => {
      {
        using file = fileSystem.open(path, "read");
        for (const _ of verifyLmdbFile(file, "records")) await yieldOrAbort({ timers, signal });
      }
      const appliedIndex = await appliedIndexOf(path);
      fileSystem.remove(path + LOCK_SUFFIX);
      return {
        content: path,
        appliedIndex,
        pairsCount: 0,
        unknownBuckets: [],
        checksums: new Map(),
        install: () => {
          fileSystem.rename({ from: path, to: join(directory, LMDB_FILE) });
          fileSystem.syncDirectory(directory);
        },
        discard: () => fileSystem.remove(path),
      };
    },
  };
}

async function appliedIndexOf(path: string): Promise<number> {
  let engine: LmdbEngine;
  try {
    engine = new LmdbEngine({ path, readOnly: true });
  } catch (error) {
    throw openFailure(path, error);
  }
  try {
    const index = engine.get("meta", metaKeys.consistentIndex, null);
    if (index === undefined || index.length < INDEX_BYTES) {
      throw new CorruptionError("the store copy has no applied index", { file: path, offset: -1 });
    }
    return readUint64(index, 0);
  } finally {
    await engine.close();
  }
}
