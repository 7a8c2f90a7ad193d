/**
 * A member's `.snap` files (docs/spec/disk-format.md 4.1, 3.6 and 3.9). `<term %016x>-<index
 * %016x>.snap` holds `{1 crc, 2 data}`, where data is a raftpb.Snapshot and crc is its CRC-32C. The
 * names sort from oldest to newest.
 *
 * A file is written under a temporary name, synced and renamed, so a `.snap` file is never partial.
 * A file that fails its checksum is renamed to `.broken`, and the next older one is used.
 */

import { join } from "node:path";
import { DecodeError, raftpb, snappb, type walpb } from "@kvorum/proto";
import { fastCrc32c } from "../checksum.ts";
import { StorageError } from "../errors.ts";
import type { FileSystem, OpenFile } from "../file-system.ts";
import { SNAPSHOT_FILE_BYTES } from "../limits.ts";
import type { SnapshotMarker } from "../wal/log-reader.ts";
import { hex16 } from "../wal/segment-name.ts";
import { checkBlocks } from "./block-checksums.ts";

export interface SnapshotName {
  readonly name: string;
  readonly term: number;
  readonly index: number;
}

/** The snapshot from which a member starts. */
export interface StartSnapshot {
  readonly marker: SnapshotMarker;
  /**
   * The Raft configuration at the snapshot's index. Null only at index 0, in which case the
   * configuration is built from the log.
   */
  readonly confState: raftpb.ConfState | null;
  /**
   * The snapshot file for the marker's index, if a valid file exists. The file contains the
   * membership tree.
   */
  readonly file: raftpb.Snapshot | null;
}

const pattern = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/;
const databasePattern = /^([0-9a-f]{16})\.snap\.(?:db|mdb)$/;
const CHECKSUMS_SUFFIX = ".crc";

export class SnapshotFiles {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #onBroken: ((file: { path: string; reason: string }) => void) | null;

  /** @param options.directory - member/snap, which must exist. */
  constructor(options: {
    fileSystem: FileSystem;
    directory: string;
    /** Called for each file that is renamed to `.broken`. */
    onBroken?: (file: { path: string; reason: string }) => void;
  }) {
    this.#fileSystem = options.fileSystem;
    this.#directory = options.directory;
    this.#onBroken = options.onBroken ?? null;
  }

  /** Removes the temporary files of an interrupted download or defragmentation. */
  removeTemporaryFiles(): void {
    for (const name of this.#fileSystem.list(this.#directory)) {
      if (name.startsWith("tmp") || name.startsWith("db.tmp")) {
        this.#fileSystem.removeTree(join(this.#directory, name));
      }
      const database = name.slice(0, -CHECKSUMS_SUFFIX.length);
      if (
        databasePattern.test(database) &&
        name.endsWith(CHECKSUMS_SUFFIX) &&
        this.#fileSystem.status(join(this.#directory, database)) === null
      ) {
        this.#fileSystem.remove(join(this.#directory, name));
      }
    }
  }

  /** Newest first. */
  list(): SnapshotName[] {
    const names: SnapshotName[] = [];
    for (const name of this.#fileSystem.list(this.#directory)) {
      const match = pattern.exec(name);
      if (match === null) continue;
      const term = Number.parseInt(match[1]!, 16);
      const index = Number.parseInt(match[2]!, 16);
      if (Number.isSafeInteger(term) && Number.isSafeInteger(index)) {
        names.push({ name, term, index });
      }
    }
    return names.reverse();
  }

  /**
   * Saves the snapshot durably. The caller must not write the snapshot record to the WAL until this
   * method has returned.
   */
  save(snapshot: raftpb.Snapshot): string {
    const { file, path } = this.#writeTemporary(snapshot);
    try {
      file.sync();
    } finally {
      file.close();
    }
    this.#fileSystem.rename({ from: file.path, to: path });
    this.#fileSystem.syncDirectory(this.#directory);
    return path;
  }

  /**
   * Like `save`, but syncs on the thread pool. The callback runs when the file is durable or an
   * error has occurred. It is never called synchronously. The snapshot record must not be written
   * to the WAL until the file is durable.
   */
  saveAsync(snapshot: raftpb.Snapshot, callback: (error: Error | null) => void): void {
    const { file, path } = this.#writeTemporary(snapshot);
    file.syncAsync((error) => {
      file.close();
      if (error !== null) {
        callback(error);
        return;
      }
      try {
        this.#fileSystem.rename({ from: file.path, to: path });
        this.#fileSystem.syncDirectoryAsync(this.#directory, callback);
      } catch (renameError) {
        callback(renameError as Error);
      }
    });
  }

  /** Returns the path of a snapshot's file, whether or not it exists. */
  path(marker: SnapshotMarker): string {
    return join(this.#directory, nameOf(marker));
  }

  /**
   * Loads a snapshot. Returns null if the file is missing or corrupt; a corrupt file is renamed to
   * `.broken`.
   */
  load(marker: SnapshotMarker): raftpb.Snapshot | null {
    const path = this.path(marker);
    if (this.#fileSystem.status(path) === null) return null;
    const snapshot = readSnapshotFile(this.#fileSystem, path);
    if (typeof snapshot !== "string") return snapshot;
    this.#fileSystem.rename({ from: path, to: `${path}.broken` });
    this.#fileSystem.syncDirectory(this.#directory);
    this.#onBroken?.({ path, reason: snapshot });
    return null;
  }

  /**
   * Chooses the snapshot to start from. The candidates are the WAL's snapshot records at or below
   * the commit index. The result is the newest candidate whose Raft configuration is available,
   * either in the record or in the snapshot file.
   */
  choose(records: readonly walpb.Snapshot[]): StartSnapshot {
    for (let i = records.length - 1; i >= 0; i--) {
      const record = records[i]!;
      if (record.index === 0) continue;
      const marker = { index: record.index, term: record.term };
      const file = this.load(marker);
      const confState = record.confState ?? file?.metadata?.confState ?? null;
      if (confState !== null) return { marker, confState, file };
    }
    return { marker: { index: 0, term: 0 }, confState: null, file: null };
  }

  /**
   * Keeps the newest `keep` `.snap` files and the newest `keep` `.snap.db` files, and removes the
   * rest. Returns the names of the removed files.
   */
  purge(keep: number): string[] {
    const snapshots = this.list().slice(keep);
    const databases = this.databases().slice(keep);
    for (const { name } of snapshots) this.#fileSystem.remove(join(this.#directory, name));
    for (const { name } of databases) this.removeDatabase(join(this.#directory, name));
    return [...snapshots, ...databases].map(({ name }) => name);
  }

  /**
   * Removes the received databases whose index is below `index`. A snapshot at `index` makes them
   * obsolete.
   */
  removeDatabasesBelow(index: number): string[] {
    const names = this.databases()
      .filter((database) => database.index < index)
      .map(({ name }) => name);
    for (const name of names) this.removeDatabase(join(this.#directory, name));
    return names;
  }

  /** Removes a received database and its checksum file. */
  removeDatabase(path: string): void {
    this.#fileSystem.remove(path);
    const checksums = path + CHECKSUMS_SUFFIX;
    if (this.#fileSystem.status(checksums) !== null) this.#fileSystem.remove(checksums);
  }

  /**
   * Saves a database's checksums (BlockChecksums) in a sidecar file. The contents are durable when
   * this method returns. The sidecar's directory entry becomes durable with the next directory
   * sync, which the caller must perform for the database file anyway.
   */
  saveChecksums(path: string, checksums: Uint8Array): void {
    this.#fileSystem.remove(path + CHECKSUMS_SUFFIX);
    using file = this.#fileSystem.open(path + CHECKSUMS_SUFFIX, "create");
    file.write(0, checksums);
    file.sync();
  }

  /**
   * Verifies a database against its checksum file. A database without a checksum file is accepted.
   * For example, Go members write no checksum files.
   * @throws CorruptionError with the file name and offset.
   */
  checkDatabase(path: string): void {
    if (this.#fileSystem.status(path + CHECKSUMS_SUFFIX) === null) return;
    using file = this.#fileSystem.open(path, "read");
    using checksums = this.#fileSystem.open(path + CHECKSUMS_SUFFIX, "read");
    checkBlocks(file, checksums);
  }

  /** Returns the path for a bbolt database received from the leader for the snapshot at `index`. */
  databasePath(index: number): string {
    return join(this.#directory, `${hex16(index)}.snap.db`);
  }

  /** Like `databasePath`, for a database in the backend's native format. */
  copyPath(index: number): string {
    return join(this.#directory, `${hex16(index)}.snap.mdb`);
  }

  /** Writes the snapshot to a temporary file without syncing it. The caller closes the file. */
  #writeTemporary(snapshot: raftpb.Snapshot): { file: OpenFile; path: string } {
    const marker = snapshot.metadata ?? { term: 0, index: 0 };
    const data = raftpb.encodeSnapshot(snapshot);
    const content = snappb.encodesnapshot({ crc: fastCrc32c(data), data });
    const temporary = join(this.#directory, `tmp-${nameOf(marker)}`);
    this.#fileSystem.remove(temporary);
    const file = this.#fileSystem.open(temporary, "create");
    try {
      file.write(0, content);
    } catch (error) {
      file.close();
      throw error;
    }
    return { file, path: this.path(marker) };
  }

  /** Lists the databases that were received from a leader and are still on disk, newest first. */
  databases(): { name: string; index: number }[] {
    const databases: { name: string; index: number }[] = [];
    for (const name of this.#fileSystem.list(this.#directory)) {
      const match = databasePattern.exec(name);
      if (match !== null) databases.push({ name, index: Number.parseInt(match[1]!, 16) });
    }
    return databases.reverse();
  }
}

function nameOf({ term, index }: SnapshotMarker): string {
  return `${hex16(term)}-${hex16(index)}.snap`;
}

/** Returns the snapshot in a file, or the reason why the file is invalid. */
export function readSnapshotFile(fileSystem: FileSystem, path: string): raftpb.Snapshot | string {
  using file = fileSystem.open(path, "read");
  const sizeBytes = file.sizeBytes();
  if (sizeBytes > SNAPSHOT_FILE_BYTES) {
    throw new StorageError("read-failed", {
      action: "read",
      path,
      cause: new Error(`${sizeBytes} bytes exceed the maximum snapshot file size`),
    });
  }
  return decodeSnapshotFile(file.read(0, sizeBytes));
}

export function decodeSnapshotFile(content: Uint8Array): raftpb.Snapshot | string {
  if (content.length === 0) return "snap: empty snapshot";
  try {
    const { crc, data } = snappb.decodesnapshot(content);
    if (crc === 0 || data === null || data.length === 0) return "snap: empty snapshot";
    if (fastCrc32c(data) !== crc) return "snap: crc mismatch";
    return raftpb.decodeSnapshot(data);
  } catch (error) {
    if (error instanceof DecodeError) return `snap: ${error.message}`;
    throw error;
  }
}
