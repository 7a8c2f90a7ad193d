/** Reads every readable record of a WAL, continuing after corruption. Never writes. */

import { join } from "node:path";
import { CorruptionError } from "@kvorum/base";
import type { raftpb, walpb } from "@kvorum/proto";
import { corruptionOf } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";
import { type LogChecks, LogRecord, newBuffer } from "../wal/log-reader.ts";
import { RecordType } from "../wal/record.ts";
import { parseEntry } from "../wal/record-data.ts";
import type { SegmentName } from "../wal/segment-name.ts";
import { SegmentReader, TornRecordError } from "../wal/segment-reader.ts";

export interface LogFiles {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly segments: readonly SegmentName[];
}

export type LogItem =
  /** The entry's data is valid until the next item. */
  | { readonly kind: "entry"; readonly entry: raftpb.Entry }
  /** An entry that was found by searching. It must not be applied, because a value can imitate it. */
  | { readonly kind: "stray"; readonly entry: raftpb.Entry }
  | { readonly kind: "snapshot"; readonly snapshot: walpb.Snapshot }
  | { readonly kind: "corruption"; readonly error: CorruptionError; readonly sequence: number }
  /** The last record was written only in part. */
  | { readonly kind: "torn" }
  | { readonly kind: "segment" };

/** @param checks - receives the metadata and the hard state. */
export function* readLogItems(
  { fileSystem, directory, segments }: LogFiles,
  checks: LogChecks,
): Generator<LogItem, void> {
  const buffer = newBuffer();
  let crc = 0;
  for (const [i, { name, sequence }] of segments.entries()) {
    {
      using file = fileSystem.open(join(directory, name), "read");
      try {
        const reader = new SegmentReader(file, {
          crc: 0,
          buffer,
          isLast: i === segments.length - 1,
        });
        const isIntact: boolean = yield* readSegment(reader, checks, {
          path: file.path,
          sequence,
          crc,
        });
        // An empty segment leaves the checksum unchanged, so that its successor reports the gap.
        crc = isIntact ? reader.crc || crc : 0;
      } catch (thrown) {
        const error = corruptionOf(thrown);
        if (error === null) throw thrown;
        yield { kind: "corruption", error, sequence };
        crc = 0;
      }
    }
    yield { kind: "segment" };
  }
}

/**
 * Returns whether the segment is intact.
 * @param segment.crc - the checksum at the end of the previous segment, or 0 if it is unknown.
 */
function* readSegment(
  reader: SegmentReader,
  checks: LogChecks,
  { path, sequence, crc }: { path: string; sequence: number; crc: number },
): Generator<LogItem, boolean> {
  const record = new LogRecord();
  record.file = path;
  let isIntact = true;
  let isAligned = true;
  for (;;) {
    let error: CorruptionError | null = null;
    record.offset = reader.offset;
    try {
      if (reader.next()) {
        if (record.offset === 0 && crc !== 0 && crc !== reader.crc) {
          const missing = record.damage("wal: records are missing before this segment");
          yield { kind: "corruption", error: missing, sequence: sequence - 1 };
        }
        const item = isAligned ? checkedItem(reader, record, checks) : strayItem(reader);
        if (item !== null) yield item;
        continue;
      }
    } catch (thrown) {
      if (!(thrown instanceof CorruptionError)) throw thrown;
      error = thrown;
    }
    reader.offset = record.offset;
    const resumed = reader.resume();
    // A torn last record is the normal result of a crash, and was never acknowledged.
    const isEnd = error === null || error instanceof TornRecordError;
    if (isEnd && (resumed < 0 || (resumed === record.offset && !hasMoreFrames(reader)))) {
      if (error !== null) yield { kind: "torn" };
      return isIntact;
    }
    yield {
      kind: "corruption",
      error: error ?? record.damage("wal: records were zeroed"),
      sequence,
    };
    if (resumed < 0) return false;
    isIntact = false;
    isAligned &&= resumed === record.offset;
  }
}

function hasMoreFrames(reader: SegmentReader): boolean {
  const { offset, crc } = reader;
  const found = reader.resume();
  reader.offset = offset;
  reader.crc = crc;
  return found >= 0;
}

/** @throws CorruptionError */
function checkedItem(
  { type, data }: SegmentReader,
  record: LogRecord,
  checks: LogChecks,
): LogItem | null {
  if ((data === null) !== (type === RecordType.crc) || (record.offset === 0 && data !== null)) {
    throw record.damage(`wal: unexpected content of a record of type ${type}`);
  }
  if (data === null) return null;
  record.type = type;
  record.data = data;
  if (type === RecordType.entry) return { kind: "entry", entry: checks.entry(record) };
  if (type === RecordType.snapshot) return { kind: "snapshot", snapshot: checks.snapshot(record) };
  checks.other(record);
  return null;
}

function strayItem({ type, data }: SegmentReader): LogItem | null {
  const entry = type === RecordType.entry && data !== null ? parseEntry(data) : null;
  return entry && { kind: "stray", entry };
}
