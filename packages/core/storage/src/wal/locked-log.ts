/**
 * A WAL opened for reading rather than appending. The last segment is locked, so that no Kvorum or
 * Go member can start on this WAL. A torn tail is repaired, as it is at member startup. Nothing
 * else is written.
 */

import { join } from "node:path";
import { type CorruptionError, finishSteps } from "@kvorum/base";
import { corruptionOf } from "../errors.ts";
import type { FileSystem, OpenFile } from "../file-system.ts";
import {
  type LogContents,
  readLog,
  readSnapshotRecords,
  type SnapshotMarker,
  type SnapshotRecords,
} from "./log-reader.ts";
import { type Repair, readWithRepair } from "./repair.ts";
import { lockOrThrow } from "./segment-lock.ts";
import { listSegments, newestRun, type SegmentName, segmentsFrom } from "./segment-name.ts";
import { TornRecordError } from "./segment-reader.ts";

export class LockedLog {
  /** The snapshot records at or below the last commit index, and the identity of the log. */
  readonly records: SnapshotRecords;
  readonly #at: { readonly fileSystem: FileSystem; readonly directory: string };
  readonly #lastSegment: OpenFile;

  /** @throws StorageError `locked` when a member is running; CorruptionError. */
  static open(options: {
    fileSystem: FileSystem;
    directory: string;
    /** If false, a torn tail is an error and nothing is written. */
    mayRepair?: boolean;
    onRepair?: (repair: Repair) => void;
    /**
     * The indexes of the snapshot files, newest first. If the log can start at one of them, the
     * segments before it are not read, and `records` omits their snapshots.
     */
    likelyStarts?: readonly number[];
    /** Called if a segment is corrupt, but precedes the snapshot from which the log is read. */
    onObsoleteCorruption?: (error: CorruptionError) => void;
  }): LockedLog {
    return finishSteps(LockedLog.openIncrementally(options));
  }

  /** Like `open`, but yields after each segment. The generator must be run to completion. */
  static *openIncrementally(
    options: Parameters<typeof LockedLog.open>[0],
  ): Generator<void, LockedLog> {
    const { fileSystem, directory } = options;
    const segments = newestRun(listSegments(fileSystem, directory));
    const path = join(directory, segments[segments.length - 1]!.name);
    const lastSegment = fileSystem.open(path, "write");
    try {
      lockOrThrow(lastSegment);
      const read = () => readNewestRecords(options, segments);
      const onRepair = options.onRepair ?? null;
      const records =
        options.mayRepair === false
          ? yield* read()
          : yield* readWithRepair({ fileSystem, lastSegment, onRepair }, read);
      return new LockedLog({ fileSystem, directory }, lastSegment, records);
    } catch (error) {
      lastSegment.close();
      throw error;
    }
  }

  private constructor(
    at: { fileSystem: FileSystem; directory: string },
    lastSegment: OpenFile,
    records: SnapshotRecords,
  ) {
    this.#at = at;
    this.#lastSegment = lastSegment;
    this.records = records;
  }

  /**
   * Reads all entries after the snapshot, including uncommitted ones.
   * @throws CorruptionError
   */
  readFrom(marker: SnapshotMarker): LogContents {
    const segments = segmentsFrom(listSegments(this.#at.fileSystem, this.#at.directory), {
      directory: this.#at.directory,
      index: marker.index,
    });
    return finishSteps(readLog({ ...this.#at, segments, marker }));
  }

  /** Releases the lock. */
  close(): void {
    this.#lastSegment.close();
  }

  [Symbol.dispose](): void {
    this.#lastSegment[Symbol.dispose]();
  }
}

/** Reads as few segments as `likelyStarts` allows. The last snapshot is that of the whole log. */
function* readNewestRecords(
  options: Parameters<typeof LockedLog.open>[0],
  segments: readonly SegmentName[],
): Generator<void, SnapshotRecords> {
  // A crash can leave the newest file without a committed record, but rarely the one before it.
  for (const start of options.likelyStarts?.slice(0, 2) ?? []) {
    const first = segments.findLastIndex(({ index }) => index <= start);
    if (first <= 0) break;
    const records = yield* readNeededRecords(options, segments.slice(first));
    const last = records.snapshots.at(-1);
    if (last?.confState != null && last.index >= segments[first]!.index) return records;
  }
  return yield* readNeededRecords(options, segments);
}

/** Like `readSnapshotRecords`, but skips corrupt segments if a later snapshot makes them obsolete. */
function* readNeededRecords(
  options: Parameters<typeof LockedLog.open>[0],
  segments: readonly SegmentName[],
): Generator<void, SnapshotRecords> {
  const { fileSystem, directory } = options;
  try {
    return yield* readSnapshotRecords({ fileSystem, directory, segments });
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null || error instanceof TornRecordError) throw error;
    // If a segment has lost its end, the error names the next one, so that one gets a second attempt.
    const named = segments.findIndex(({ name }) => join(directory, name) === corruption.file);
    const later = segments.slice(Math.max(1, named));
    if (later.length === 0) throw error;
    const records = yield* readNeededRecords({ fileSystem, directory }, later);
    const snapshots = records.snapshots.filter(({ index }) => index >= later[0]!.index);
    if (snapshots.length === 0) throw error;
    options.onObsoleteCorruption?.(corruption);
    return { ...records, snapshots };
  }
}

/**
 * Returns the snapshot records at or below the last commit index. Also verifies the whole log and
 * repairs a torn tail. The member chooses its starting snapshot from these records before it opens
 * the log.
 */
export function readWalSnapshots(options: {
  fileSystem: FileSystem;
  directory: string;
  onRepair?: (repair: Repair) => void;
}): SnapshotRecords {
  using log = LockedLog.open(options);
  return log.records;
}
