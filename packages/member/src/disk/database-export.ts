/**
 * The store as one file, for a follower that lags too far behind and for whoever saves a
 * snapshot: what the last commit holds, while the member goes on. A bbolt file is written beside
 * the store in slices; in the engine's own format the store's file can mostly be read as it is.
 * Everything that is said about it comes from the same view.
 */

import { basename, join } from "node:path";
import type { Timers } from "@kvorum/base";
import { assert } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import {
  type BackendView,
  exportBbolt,
  metaKeys,
  readUint64,
  requireRoom,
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
  /** The v2 API's data, which a bbolt file does not hold; null where the database does. */
  readonly keyspace: KeyspaceImage | null;
  readonly sizeBytes: number;
  /** Absent: bbolt. */
  readonly format?: string;
  read(offset: number, length: number): Uint8Array;
  /** Lets go of the store, and removes a file that was written for this. */
  close(): void;
}

const EXPORT_PREFIX = "tmp-export-";
let exportsCount = 0;

/** Files that are being written, with the length that was expected. */
const unfinished = new WeakMap<Disk, Map<string, number>>();

/**
 * Commits first, so that everything applied by now is in it. Rejects with a StorageError, or with
 * the signal's reason, and leaves no file then.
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
  requireRoom(disk.fileSystem, { path, sizeBytes: sizeBytes + missingBytes(disk, others) });
  others.set(path, sizeBytes);
  try {
    return await writeDatabase(disk, path, ports);
  } finally {
    others.delete(path);
  }
}

/** What the files will still take of the disk. */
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
  const view = await new Promise<BackendView>((resolve, reject) => {
    backend.flush((error) => {
      if (error !== null) reject(error);
      else resolve(backend.openView());
    });
  });
  try {
    const sizeBytes = await exportBbolt({ ...ports, view, fileSystem, path });
    const file = fileSystem.open(path, "read");
    return {
      ...describe(view),
      keyspace: readKeyspaceImage(view),
      sizeBytes,
      read: (offset, length) => file.read(offset, length),
      close: () => {
        file.close();
        fileSystem.remove(path);
      },
    };
  } finally {
    view.close();
  }
}

/**
 * The same as a copy in the engine's own format, for members of the same kind. Rejects with a
 * CorruptionError if the store is corrupt.
 */
export async function copyDatabase(
  disk: Disk,
  copies: StoreCopies,
  signal: AbortSignal,
): Promise<ExportedDatabase> {
  signal.throwIfAborted();
  const copy = await copies.open(disk.backend, temporaryPath(disk), signal);
  try {
    signal.throwIfAborted();
    return {
      ...describe(copy.view),
      keyspace: null,
      format: copies.format,
      sizeBytes: copy.sizeBytes,
      read: (offset, length) => copy.read(offset, length),
      close: () => copy.close(),
    };
  } catch (error) {
    copy.close();
    throw error;
  } finally {
    copy.view.close();
  }
}

function temporaryPath({ directory }: Disk): string {
  return join(directory.snapDirectory, `${EXPORT_PREFIX}${++exportsCount}`);
}

/** Whether a path is that of an export's file, which the member can do without. */
export function isExportFile(path: string): boolean {
  return basename(path).startsWith(EXPORT_PREFIX);
}

type Description = Pick<ExportedDatabase, "index" | "term" | "confState" | "membership">;

function describe(view: BackendView): Description {
  const term = view.get("meta", metaKeys.term)?.slice();
  const confState = view.get("meta", metaKeys.confState);
  assert(confState !== undefined, "the database holds no configuration");
  const { voters, learners } = decodeConfState(confState);
  return {
    index: view.appliedIndex,
    term: term === undefined ? 0 : readUint64(term, 0),
    confState: { ...raftpb.createConfState(), voters: [...voters], learners: [...learners] },
    membership: readMembership(view),
  };
}
