/**
 * Exports the store as a single file for followers that are too far behind. Clients receive a
 * stream instead (database-stream.ts). The export reflects the last commit, and the member keeps
 * running. For the bbolt format, a file is written incrementally next to the store. For the LMDB
 * format, the store's own file can usually be read directly. The export's metadata comes from the
 * same view as its data.
 */

import { basename, join } from "node:path";
import { assert, type Timers } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import {
  type BackendView,
  exportBbolt,
  metaKeys,
  readUint64,
  requireFreeSpace,
  type StoreCopies,
} from "@kvorum/storage";
import {
  decodeConfState,
  type KeyspaceImage,
  type MembershipState,
  readKeyspaceImage,
  readMembership,
} from "@kvorum/store";
import type { Disk } from "./disk.ts";

export interface ExportedDatabase {
  readonly index: number;
  readonly term: number;
  readonly confState: raftpb.ConfState;
  readonly membership: MembershipState;
  /**
   * The v2 store, which is carried separately because a bbolt file does not contain it. Null if the
   * exported database includes the v2 store.
   */
  readonly keyspace: KeyspaceImage | null;
  readonly sizeBytes: number;
  /** The file format; bbolt if absent. */
  readonly format?: string;
  /** @param buffer - receives the bytes instead of a new array. */
  read(offset: number, length: number, buffer?: Uint8Array): Uint8Array;
  /** Releases the store and removes the temporary file, if any. */
  close(): void;
}

const EXPORT_PREFIX = "tmp-export-";
let exportsCount = 0;

/** Exports that are being written, with their expected sizes. */
const unfinished = new WeakMap<Disk, Map<string, number>>();

/**
 * Exports the store as a bbolt file. Commits first, so that all applied entries are included.
 * Rejects with a StorageError or the signal's reason, leaving no file behind.
 */
export async function exportDatabase(
  disk: Disk,
  ports: { readonly timers: Timers; readonly signal?: AbortSignal },
): Promise<ExportedDatabase> {
  const { backend } = disk;
  const path = temporaryPath(disk);
  const others = unfinished.get(disk) ?? new Map<string, number>();
  unfinished.set(disk, others);
  const sizeBytes = backend.sizeInUseBytes;
  requireFreeSpace(disk.fileSystem, { path, sizeBytes: sizeBytes + missingBytes(disk, others) });
  others.set(path, sizeBytes);
  try {
    return await writeDatabase(disk, path, ports);
  } finally {
    others.delete(path);
  }
}

/** Returns the disk space that the unfinished files still need. */
function missingBytes({ fileSystem }: Disk, files: ReadonlyMap<string, number>): number {
  let sum = 0;
  for (const [path, expectedBytes] of files) {
    sum += Math.max(0, expectedBytes - (fileSystem.status(path)?.sizeBytes ?? 0));
  }
  return sum;
}

async function writeDatabase(
  { fileSystem, backend }: Disk,
  path: string,
  ports: { readonly timers: Timers; readonly signal?: AbortSignal },
): Promise<ExportedDatabase> {
  using view = await flushedView(backend);
  const sizeBytes = await exportBbolt({ ...ports, view, fileSystem, path });
  const file = fileSystem.open(path, "read");
  return {
    ...describe(view),
    keyspace: readKeyspaceImage(view),
    sizeBytes,
    read: (offset, length, buffer) => file.read(offset, length, buffer),
    close: () => {
      file.close();
      fileSystem.remove(path);
    },
  };
}

/**
 * Like `exportDatabase`, but in LMDB format, for Kvorum peers. `read` throws a CorruptionError if
 * the store is corrupt.
 */
export async function copyDatabase(
  disk: Disk,
  copies: StoreCopies,
  signal: AbortSignal,
): Promise<ExportedDatabase> {
  signal.throwIfAborted();
  const copy = await copies.open(disk.backend, temporaryPath(disk));
  try {
    signal.throwIfAborted();
    return {
      ...describe(copy.view),
      keyspace: null,
      format: copies.format,
      sizeBytes: copy.sizeBytes,
      read: (offset, length, buffer) => copy.read(offset, length, buffer),
      close: () => copy.close(),
    };
  } catch (error) {
    copy.close();
    throw error;
  } finally {
    copy.view.close();
  }
}

/** Returns the export with a `close` that also calls `closed`. */
export function onClose<T extends ExportedDatabase>(database: T, closed: () => void): T {
  const close = (): void => {
    closed();
    database.close();
  };
  return { ...database, close };
}

/** Commits, and opens a view that contains all applied entries. */
export function flushedView(backend: Disk["backend"]): Promise<BackendView> {
  return new Promise((resolve, reject) => {
    backend.flush((error) => {
      if (error !== null) reject(error);
      else resolve(backend.openView());
    });
  });
}

export function temporaryPath({ directory }: Disk): string {
  return join(directory.snapDirectory, `${EXPORT_PREFIX}${++exportsCount}`);
}

/** Whether `path` is a temporary export file, which the member does not need in order to run. */
export function isExportFile(path: string): boolean {
  return basename(path).startsWith(EXPORT_PREFIX);
}

type Description = Pick<ExportedDatabase, "index" | "term" | "confState" | "membership">;

export function describe(view: BackendView): Description {
  const term = view.get("meta", metaKeys.term)?.slice();
  const confState = view.get("meta", metaKeys.confState);
  assert(confState !== undefined, "the database contains no cluster configuration");
  const { voters, learners } = decodeConfState(confState);
  return {
    index: view.appliedIndex,
    term: term === undefined ? 0 : readUint64(term, 0),
    confState: { ...raftpb.createConfState(), voters: [...voters], learners: [...learners] },
    membership: readMembership(view),
  };
}
