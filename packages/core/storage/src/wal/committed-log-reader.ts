/**
 * Follows the WAL of a running member and returns its committed entries in order. The reader takes
 * no lock and may run in another process.
 *
 * The WAL also contains entries that a later leader replaced, so an entry is returned only after
 * another record proves that it is committed. That record can be a hard state or a snapshot record.
 * By Raft's log matching property, it can also be a later entry that the caller knows to be
 * committed.
 */

import { join } from "node:path";
import { CorruptionError } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import type { FileSystem } from "../file-system.ts";
import type { SnapshotMarker } from "./log-reader.ts";
import { RecordType } from "./record.ts";
import { parseEntry, parseHardState, parseSnapshotRecord } from "./record-data.ts";
import type { SeekPoint } from "./seek-points.ts";
import { listSegments, type SegmentName } from "./segment-name.ts";
import { SegmentReader, TornRecordError } from "./segment-reader.ts";

/**
 * Maximum number of read attempts. A record can appear corrupt while it is being written, but a
 * retry then succeeds.
 */
const ATTEMPTS = 10;

/** A segment starts with a crc record, which the metadata record follows at this offset. */
const METADATA_OFFSET = 16;

/**
 * Thrown if the WAL does not contain an entry, because the entry was purged or a snapshot from the
 * leader skipped it.
 */
export class MissingEntryError extends Error {
  override readonly name = "MissingEntryError";

  constructor(index: number) {
    super(`the write-ahead log does not contain entry ${index}`);
  }
}

export class CommittedLogReader {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #seekPoint: SeekPoint | null;
  #position: { segment: SegmentName; offset: number; crc: number } | null = null;
  /** Consecutive entries starting at `#nextIndex`. The first `#committedCount` are committed. */
  #pending: raftpb.Entry[] = [];
  #committedCount = 0;
  #committedBytes = 0;
  #nextIndex: number;
  /** Whether the log has a gap after the committed entries. If so, no later entry can be read. */
  #hasGap = false;
  #startOffset = 0;
  #scannedBytes = 0;
  /** The value of `#scannedBytes` at which the current `read` stops. */
  #scanLimit = 0;

  constructor(options: {
    fileSystem: FileSystem;
    directory: string;
    firstIndex: number;
    /** The result of `Wal.seekPoint(firstIndex)`. Without it, the segment is read from its start. */
    seekPoint?: SeekPoint | null;
  }) {
    this.#seekPoint = options.seekPoint ?? null;
    this.#fileSystem = options.fileSystem;
    this.#directory = options.directory;
    this.#nextIndex = options.firstIndex;
  }

  /** The offset in the first segment at which reading started. */
  get startOffset(): number {
    return this.#startOffset;
  }

  /** The total size of the records that were read, including the skipped ones. */
  get scannedBytes(): number {
    return this.#scannedBytes;
  }

  /**
   * Returns the next entries up to `limit`. The entry at `limit` must be committed. Stops once the
   * total size reaches `maxBytes`. The result is empty if the member has not written the next entry
   * yet, or if that entry was not reached within `maxScannedBytes`.
   * @throws MissingEntryError; CorruptionError; StorageError
   */
  read(
    limit: SnapshotMarker,
    maxBytes: number,
    maxScannedBytes: number = Number.POSITIVE_INFINITY,
  ): raftpb.Entry[] {
    this.#scanLimit = this.#scannedBytes + maxScannedBytes;
    this.#commitIfPresent(limit);
    for (let attempt = 1; ; attempt++) {
      try {
        while (!this.#isSatisfied(limit, maxBytes) && this.#readSegment(limit, maxBytes));
        break;
      } catch (error) {
        if (!(error instanceof CorruptionError) || attempt === ATTEMPTS) throw error;
      }
    }
    if (this.#hasGap && this.#committedCount === 0) throw new MissingEntryError(this.#nextIndex);
    const available = Math.min(this.#committedCount, limit.index - this.#nextIndex + 1);
    let count = 0;
    let bytes = 0;
    while (count < available && bytes < maxBytes) bytes += sizeOf(this.#pending[count++]!);
    this.#nextIndex += count;
    this.#committedCount -= count;
    this.#committedBytes -= bytes;
    return this.#pending.splice(0, count);
  }

  #isSatisfied(limit: SnapshotMarker, maxBytes: number): boolean {
    const hasLimit = this.#nextIndex + this.#committedCount > limit.index;
    if (this.#scannedBytes >= this.#scanLimit) return true;
    return this.#hasGap || hasLimit || this.#committedBytes >= maxBytes;
  }

  /**
   * Reads from the current segment. Returns true if the reader has advanced to the next segment.
   */
  #readSegment(limit: SnapshotMarker, maxBytes: number): boolean {
    // List the segments before reading. A segment is known to be complete only if its successor
    // already existed when the read started.
    const segments = listSegments(this.#fileSystem, this.#directory);
    const segment =
      this.#position?.segment ?? segments.findLast(({ index }) => index <= this.#nextIndex);
    if (segment === undefined || !segments.some(({ name }) => name === segment.name)) {
      this.#hasGap = true;
      return false;
    }
    if (this.#position === null) {
      const point = this.#seekPoint;
      const { offset, crc } = point?.sequence === segment.sequence ? point : { offset: 0, crc: 0 };
      this.#position = { segment, offset, crc };
      this.#startOffset = offset;
    }
    const position = this.#position;
    const successor = segments.find(({ sequence }) => sequence > segment.sequence);
    {
      using file = this.#fileSystem.open(join(this.#directory, segment.name), "read");
      try {
        const reader = new SegmentReader(file, { crc: position.crc, isLast: !successor });
        reader.offset = position.offset;
        while (reader.next()) {
          const isHeader = reader.recordOffset <= METADATA_OFFSET;
          if (!isHeader && reader.data !== null && !this.#take(reader.type, reader.data, limit)) {
            const at = { file: file.path, offset: reader.recordOffset };
            throw new CorruptionError("wal: a record does not match its type", at);
          }
          this.#scannedBytes += reader.offset - position.offset;
          position.offset = reader.offset;
          position.crc = reader.crc;
          if (this.#isSatisfied(limit, maxBytes)) return false;
        }
      } catch (error) {
        if (!(error instanceof TornRecordError)) throw error;
      }
    }
    if (successor === undefined) return false;
    this.#hasGap = successor.sequence !== segment.sequence + 1;
    this.#position = { segment: successor, offset: 0, crc: position.crc };
    return true;
  }

  /** Returns false if the record does not match its type, which the checksum does not cover. */
  #take(type: number, data: Uint8Array, limit: SnapshotMarker): boolean {
    if (type === RecordType.entry) {
      const entry = parseEntry(data);
      if (entry === null) return false;
      this.#append(entry);
      if (entry.Index === limit.index) this.#commitIfPresent(limit);
    } else if (type === RecordType.state) {
      const state = parseHardState(data);
      if (state === null) return false;
      this.#commit(state.commit);
    } else if (type === RecordType.snapshot) {
      const snapshot = parseSnapshotRecord(data);
      if (snapshot === null) return false;
      // If a snapshot does not match the log, the snapshot came from the leader and replaces the
      // log.
      if (snapshot.index >= this.#nextIndex && !this.#commitIfPresent(snapshot)) {
        this.#hasGap = true;
      }
    } else return false;
    return true;
  }

  #append(entry: raftpb.Entry): void {
    const position = entry.Index - this.#nextIndex;
    if (position > this.#pending.length) {
      this.#hasGap = true;
    } else if (position < this.#committedCount) {
      // Raft rewrites a committed entry only with the same contents.
      this.#pending.length = this.#committedCount;
    } else {
      this.#pending.length = position;
      this.#pending.push(entry);
    }
  }

  #commitIfPresent({ index, term }: SnapshotMarker): boolean {
    const isPresent = !this.#hasGap && this.#pending[index - this.#nextIndex]?.Term === term;
    if (isPresent) this.#commit(index);
    return isPresent;
  }

  #commit(index: number): void {
    const count = Math.min(this.#pending.length, index - this.#nextIndex + 1);
    while (this.#committedCount < count) {
      this.#committedBytes += sizeOf(this.#pending[this.#committedCount++]!);
    }
  }
}

/**
 * Returns an entry's data size plus an allowance for its other fields, so that empty entries have a
 * nonzero size.
 */
function sizeOf(entry: raftpb.Entry): number {
  return 16 + (entry.Data?.length ?? 0);
}
