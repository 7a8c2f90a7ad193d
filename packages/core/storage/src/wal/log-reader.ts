/**
 * Reads a WAL from its segments (docs/spec/disk-format.md 3.5 and 3.6), verifying one checksum
 * chain across all of them. It returns the entries after the snapshot, with later records replacing
 * earlier ones, as well as the last hard state, the metadata and the snapshot records.
 *
 * This module never writes. A torn record throws TornRecordError, which repair.ts handles.
 */

import { join } from "node:path";
import { CorruptionError, EMPTY_BYTES, equalBytes, finishSteps } from "@kvorum/base";
import { raftpb, type walpb } from "@kvorum/proto";
import type { FileSystem } from "../file-system.ts";
import { WAL_READ_WINDOW_BYTES } from "../limits.ts";
import { RecordType } from "./record.ts";
import { parseEntry, parseHardState, parseSnapshotRecord } from "./record-data.ts";
import { SeekPoints } from "./seek-points.ts";
import type { SegmentName } from "./segment-name.ts";
import { SegmentReader } from "./segment-reader.ts";

/** The snapshot at which reading starts. It covers the raft log up to `index`. */
export interface SnapshotMarker {
  readonly index: number;
  readonly term: number;
}

export interface LogContents {
  readonly metadata: Uint8Array;
  readonly hardState: raftpb.HardState | null;
  /** Contiguous entries starting at marker.index + 1. They may extend beyond hardState.commit. */
  readonly entries: raftpb.Entry[];
  /**
   * The index of the last entry record. If a later snapshot record exists, its index is used
   * instead.
   */
  readonly lastIndex: number;
  /** The checksum after the last record. */
  readonly crc: number;
  /** End offset of the last record in the last segment. */
  readonly endOffset: number;
  readonly seekPoints: SeekPoints;
}

/**
 * Reads everything after `marker`. Normal entries up to `omitDataUpTo` are verified, but are returned
 * without their data.
 */
export function* readLog(options: {
  fileSystem: FileSystem;
  directory: string;
  segments: readonly SegmentName[];
  marker: SnapshotMarker;
  omitDataUpTo?: number;
}): Generator<void, LogContents> {
  const { marker, omitDataUpTo = 0 } = options;
  const entries: raftpb.Entry[] = [];
  const checks = new LogChecks();
  const seekPoints = new SeekPoints();
  let isFound = false;
  /** Term of the entry at the marker's index, if one has been read. */
  let termAtMarker: number | null = null;
  const end = yield* walkSegments({ ...options, buffer: newBuffer() }, (record) => {
    switch (record.type) {
      case RecordType.entry: {
        const entry = checks.entry(record);
        seekPoints.add(entry.Index, record.sequence, record.offset, record.previousCrc);
        if (entry.Index <= marker.index) {
          // This entry replaces all later entries, including those after the snapshot. etcd keeps
          // the entries after the snapshot. Keeping them here would make the member vote using the
          // older term of entries that it has already discarded.
          entries.length = 0;
          termAtMarker = entry.Index === marker.index ? entry.Term : null;
          return;
        }
        const position = entry.Index - marker.index - 1;
        if (position > entries.length) {
          throw record.damage(
            `wal: slice bounds out of range: entry ${entry.Index} after entry ${marker.index + entries.length}`,
          );
        }
        entries.length = position;
        const isOmitted =
          entry.Index <= omitDataUpTo && entry.Type === raftpb.EntryType.EntryNormal;
        entry.Data = isOmitted || entry.Data === null ? null : copyOf(entry.Data);
        entries.push(entry);
        return;
      }
      case RecordType.snapshot: {
        const snapshot = checks.snapshot(record);
        if (snapshot.index !== marker.index) return;
        if (snapshot.term !== marker.term) throw record.damage("wal: snapshot mismatch");
        // Another leader's snapshot replaced the whole log, including the entries after its index.
        if (termAtMarker !== null && termAtMarker !== marker.term) entries.length = 0;
        termAtMarker = marker.term;
        isFound = true;
        return;
      }
      default:
        checks.other(record);
    }
  });
  if (!isFound) {
    throw new CorruptionError(
      `wal: snapshot not found: no record of index ${marker.index}, term ${marker.term}`,
      { file: options.directory, offset: -1 },
    );
  }
  return {
    metadata: checks.identity ?? EMPTY_BYTES,
    hardState: checks.hardState,
    entries,
    lastIndex: checks.lastIndex,
    crc: end.crc,
    endOffset: end.offset,
    seekPoints,
  };
}

export interface SnapshotRecords {
  readonly metadata: Uint8Array;
  readonly hardState: raftpb.HardState | null;
  /** The snapshot records in log order, excluding snapshots that never took effect. */
  readonly snapshots: walpb.Snapshot[];
}

/** Reads the snapshot records of the whole log, verifying every record. Yields after each segment. */
export function* readSnapshotRecords(options: {
  fileSystem: FileSystem;
  directory: string;
  segments: readonly SegmentName[];
}): Generator<void, SnapshotRecords> {
  let snapshots: walpb.Snapshot[] = [];
  let highest = 0;
  const checks = new LogChecks();
  yield* walkSegments({ ...options, buffer: newBuffer() }, (record) => {
    switch (record.type) {
      case RecordType.entry: {
        // Skip parsing the entry if every snapshot seen so far is at or below the commit index.
        if (highest <= (checks.hardState?.commit ?? 0)) return;
        // An entry at or below a snapshot's index can follow the snapshot record only if the member
        // crashed before writing that snapshot's hard state. The store was never replaced in that
        // case, so drop the snapshot, even though the commit index will eventually exceed its
        // index.
        const index = parseEntry(record.data)?.Index ?? Number.POSITIVE_INFINITY;
        if (index > highest) return;
        snapshots = snapshots.filter((snapshot) => snapshot.index < index);
        highest = snapshots.reduce((max, snapshot) => Math.max(max, snapshot.index), 0);
        return;
      }
      case RecordType.snapshot: {
        const snapshot = checks.snapshot(record);
        snapshots.push(snapshot);
        highest = Math.max(highest, snapshot.index);
        return;
      }
      default:
        checks.other(record);
    }
  });
  const commit = checks.hardState?.commit ?? 0;
  return {
    metadata: checks.identity ?? EMPTY_BYTES,
    hardState: checks.hardState,
    snapshots: snapshots.filter((snapshot) => snapshot.index <= commit),
  };
}

/**
 * Checks raft's invariants across log records: the term and commit index never decrease, and no
 * entry at or below the commit index is replaced. These checks detect a corrupt record type, which
 * the checksum does not cover.
 */
export class LogChecks {
  identity: Uint8Array | null = null;
  hardState: raftpb.HardState | null = null;
  lastIndex = 0;

  entry(record: LogRecord): raftpb.Entry {
    const entry = parseEntry(record.data);
    if (entry === null) throw record.damage("wal: invalid entry record");
    if (this.hardState !== null && entry.Index <= this.hardState.commit) {
      throw record.damage(
        `wal: entry ${entry.Index} replaces one at or below commit index ${this.hardState.commit}`,
      );
    }
    this.lastIndex = entry.Index;
    return entry;
  }

  snapshot(record: LogRecord): walpb.Snapshot {
    const snapshot = parseSnapshotRecord(record.data);
    if (snapshot === null) throw record.damage("wal: invalid snapshot record");
    if (snapshot.index > this.lastIndex) this.lastIndex = snapshot.index;
    return snapshot;
  }

  /** Handles the record types that all readers treat the same way. */
  other(record: LogRecord): void {
    if (record.type === RecordType.state) this.#state(record);
    else if (record.type === RecordType.metadata) this.#metadata(record);
    else throw record.damage(`wal: unexpected record type ${record.type}`);
  }

  #state(record: LogRecord): void {
    const state = parseHardState(record.data);
    if (state === null) throw record.damage("wal: invalid state record");
    const before = this.hardState;
    if (before !== null && (state.term < before.term || state.commit < before.commit)) {
      throw record.damage(
        `wal: state regressed from term ${before.term}, commit ${before.commit} to term ${state.term}, commit ${state.commit}`,
      );
    }
    this.hardState = state;
  }

  #metadata(record: LogRecord): void {
    if (this.identity === null) this.identity = Uint8Array.prototype.slice.call(record.data);
    else if (!equalBytes(this.identity, record.data)) throw record.damage("wal: metadata conflict");
  }
}

/**
 * The record that `walkRecords` is currently visiting. The object is reused for the next record.
 */
export class LogRecord {
  type = 0;
  data: Uint8Array = EMPTY_BYTES;
  crc = 0;
  previousCrc = 0;
  file = "";
  /** The sequence number of `file`. */
  sequence = 0;
  offset = 0;

  damage(what: string): CorruptionError {
    return new CorruptionError(what, { file: this.file, offset: this.offset });
  }
}

/** Visits every record except crc records, and returns the end position of the last segment. */
export function walkRecords(
  options: { fileSystem: FileSystem; directory: string; segments: readonly SegmentName[] },
  visit: (record: LogRecord) => void,
): { crc: number; offset: number } {
  return finishSteps(walkSegments(options, visit));
}

/** Returns a read buffer that also fits a record of the default maximum request size. */
export function newBuffer(): Uint8Array {
  return Buffer.allocUnsafeSlow(2 * WAL_READ_WINDOW_BYTES);
}

/** Copies through Node's buffer pool, because a separate allocation for each entry is slow. */
export function copyOf(data: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(data);
  return new Uint8Array(buffer, byteOffset, length);
}

/**
 * Like `walkRecords`, but yields after each segment. If `buffer` is given, a record's data is valid
 * only during its visit.
 */
function* walkSegments(
  options: Parameters<typeof walkRecords>[0] & { buffer?: Uint8Array },
  visit: (record: LogRecord) => void,
): Generator<void, { crc: number; offset: number }> {
  const record = new LogRecord();
  let crc = 0;
  let offset = 0;
  const last = options.segments.length - 1;
  for (let i = 0; i <= last; i++) {
    using file = options.fileSystem.open(
      join(options.directory, options.segments[i]!.name),
      "read",
    );
    const reader = new SegmentReader(file, { ...options, crc, isLast: i === last });
    record.file = file.path;
    record.sequence = options.segments[i]!.sequence;
    let count = 0;
    while (reader.next()) {
      record.type = reader.type;
      record.previousCrc = record.crc;
      record.crc = reader.crc;
      record.offset = reader.recordOffset;
      const position = count++;
      const isChecksum = reader.type === RecordType.crc;
      if (position < 2 && isChecksum !== (position === 0)) {
        throw record.damage("wal: a segment does not begin with one crc record");
      }
      if (position === 1 && reader.type !== RecordType.metadata) {
        throw record.damage("wal: a segment does not begin with its metadata");
      }
      if ((reader.data === null) !== isChecksum) {
        throw record.damage(`wal: unexpected content of a record of type ${reader.type}`);
      }
      if (reader.data === null) continue;
      record.data = reader.data;
      visit(record);
    }
    crc = reader.crc;
    offset = reader.offset;
    yield;
  }
  return { crc, offset };
}
