/** Reads the WAL of a running member while the member appends to it. Takes no lock. */

import { CorruptionError } from "@kvorum/base";
import { StorageError } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";
import { walkRecords } from "./log-reader.ts";
import { RecordType } from "./record.ts";
import { parseEntry, parseHardState } from "./record-data.ts";
import { listSegments } from "./segment-name.ts";
import { TornRecordError } from "./segment-reader.ts";

/**
 * Maximum number of read attempts. An intact WAL can appear corrupt while a record is being written
 * or a segment is being removed, but this rarely happens twice in a row.
 */
const ATTEMPTS = 10;

interface LogPosition {
  /** The index of the last entry, committed or not. */
  readonly lastIndex: number;
  /** The recorded commit index. The member may know a higher one. */
  readonly commitIndex: number;
}

/** @throws StorageError; CorruptionError */
export function positionOfRunningLog(at: {
  fileSystem: FileSystem;
  directory: string;
}): LogPosition {
  for (let attempt = 1; ; attempt++) {
    try {
      return readPosition(at);
    } catch (error) {
      const mayPass = error instanceof CorruptionError || error instanceof StorageError;
      if (!mayPass || attempt === ATTEMPTS) throw error;
    }
  }
}

function readPosition(at: { fileSystem: FileSystem; directory: string }): LogPosition {
  const segment = listSegments(at.fileSystem, at.directory).at(-1)!;
  // The last index of the preceding segments.
  let last = Math.max(0, segment.index - 1);
  let commitIndex = 0;
  try {
    walkRecords({ ...at, segments: [segment] }, ({ type, data }) => {
      if (type === RecordType.entry) last = parseEntry(data)?.Index ?? last;
      if (type === RecordType.state) commitIndex = parseHardState(data)?.commit ?? commitIndex;
    });
  } catch (error) {
    // A torn record is one that the member is still writing, so the record has not been
    // acknowledged.
    if (!(error instanceof TornRecordError)) throw error;
  }
  return { lastIndex: last, commitIndex };
}
