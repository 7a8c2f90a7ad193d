/**
 * One follower's position in the WAL. The cursor holds the entries that the follower has not
 * acknowledged, so that a retransmission needs no seek, and the entries of at most one further read.
 */

import { type ArchivedEntries, countWithin, type Entry, payloadSizeBytes } from "@kvorum/raft";
import { CommittedLogReader, MissingEntryError, type SnapshotMarker } from "@kvorum/storage";
import type { Disk } from "../disk/disk.ts";

/** Bytes scanned per step. They fit in one read of the segment, and take a few milliseconds. */
const STEP_BYTES = 896 << 10;

export class WalCursor {
  readonly #reader: CommittedLogReader;
  /** The index of `#entries[0]`. */
  #firstIndex: number;
  /** The term of the entry before `#firstIndex`, or null until that entry has been read. */
  #previousTerm: number | null;
  #entries: Entry[] = [];

  constructor(
    { fileSystem, directory, wal }: Pick<Disk, "fileSystem" | "directory" | "wal">,
    firstIndex: number,
    previousTerm: number | null,
  ) {
    this.#firstIndex = firstIndex;
    this.#previousTerm = previousTerm;
    const index = previousTerm === null ? firstIndex - 1 : firstIndex;
    this.#reader = new CommittedLogReader({
      fileSystem,
      directory: directory.walDirectory,
      firstIndex: index,
      seekPoint: wal.seekPoint(index),
    });
  }

  /** Estimates the distance from the start of the first segment read to the buffered entries. */
  get skippedBytes(): number {
    return this.#reader.startOffset + this.#reader.scannedBytes - payloadSizeBytes(this.#entries);
  }

  /** Whether the entry at `index` is buffered or is the next one to be read. */
  reaches(index: number): boolean {
    return index >= this.#firstIndex && index <= this.#firstIndex + this.#entries.length;
  }

  /** Returns the buffered entries starting at `index`, or null if that entry has not been read. */
  entriesFrom(index: number, maxBytes: number): ArchivedEntries | null {
    const position = index - this.#firstIndex;
    const entries = this.#entries.slice(position);
    if (entries.length === 0) return null;
    entries.length = countWithin(entries, maxBytes);
    return { previousTerm: this.#entries[position - 1]?.Term ?? this.#previousTerm!, entries };
  }

  /** Drops the buffered entries up to and including `index`. */
  release(index: number): void {
    const last = this.#entries.splice(0, index + 1 - this.#firstIndex).at(-1);
    if (last === undefined) return;
    this.#firstIndex = last.Index + 1;
    this.#previousTerm = last.Term;
  }

  /**
   * Scans the next part of the WAL, and returns whether it yielded entries.
   * @param limit - a committed entry that has been written to the WAL but not read yet.
   * @throws MissingEntryError; CorruptionError; StorageError
   */
  step(limit: SnapshotMarker): boolean {
    const { scannedBytes } = this.#reader;
    const entries = this.#reader.read(limit, STEP_BYTES, STEP_BYTES);
    if (entries.length === 0 && this.#reader.scannedBytes === scannedBytes) {
      throw new MissingEntryError(this.#firstIndex + this.#entries.length);
    }
    this.#previousTerm ??= entries.shift()?.Term ?? null;
    this.#entries = this.#entries.concat(entries);
    return entries.length > 0;
  }
}
