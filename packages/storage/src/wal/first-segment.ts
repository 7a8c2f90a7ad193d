/**
 * The segment that a start appends to: that of a new log, or the last one of the log there is. Zeros
 * in front of the writer spare the first syncs from allocating blocks.
 *
 * The records of an old last segment are written to a new file and synced (docs/spec/reliability.md
 * 4): after a failed sync they may have lived in the page cache alone, and would be promised and then
 * lost. Leftovers behind the last record go with the old file.
 */

import { dirname, join } from "node:path";
import { isOutOfSpace } from "../errors.ts";
import type { FileSystem, OpenFile } from "../file-system.ts";
import { reservableBytes } from "../free-room.ts";
import { WAL_FILL_SLICE_BYTES, WAL_FIRST_ROOM_BYTES, WAL_READ_WINDOW_BYTES } from "../limits.ts";
import type { LogContents } from "./log-reader.ts";
import { RecordWriter } from "./record.ts";
import { lockOrThrow } from "./segment-lock.ts";

const TAIL_FILE = "tail.tmp";

/** Where appending goes on. */
export interface FirstSegment {
  /** Locked. */
  readonly file: OpenFile;
  readonly offset: number;
  /** Bytes that the segment has room for. */
  readonly roomBytes: number;
  /** The checksum after the last record. */
  readonly crc: number;
}

interface TailOptions {
  readonly fileSystem: FileSystem;
  readonly contents: LogContents;
  readonly segmentBytes: number;
}

/**
 * Returns how many bytes the segment has room for. They are filled with zeros from `offset` on, with
 * `maxFilledBytes` at most.
 */
export function addFirstRoom(
  file: OpenFile,
  options: {
    readonly offset: number;
    readonly segmentBytes: number;
    readonly maxFilledBytes?: number;
  },
): number {
  const { offset, segmentBytes, maxFilledBytes = Number.POSITIVE_INFINITY } = options;
  const roomBytes = firstRoomBytes(offset, segmentBytes);
  const filledEnd = Math.min(roomBytes, offset + maxFilledBytes);
  const zeros = new Uint8Array(Math.min(WAL_FILL_SLICE_BYTES, Math.max(0, filledEnd - offset)));
  for (let at = offset; at < filledEnd; at += zeros.length) {
    file.write(at, zeros, Math.min(zeros.length, filledEnd - at));
  }
  return roomBytes;
}

/**
 * Writes the last segment anew and puts it in the place of the old one, which is closed then.
 *
 * A disk that is full has no room for that, and the member must start for somebody to delete keys:
 * the old file then loses what is behind the records, and these are written again in their place. Where
 * there is little room, some is left to the store: only a part of the new file is filled ahead.
 */
export function rewriteTail(old: OpenFile, options: TailOptions): FirstSegment {
  const { fileSystem, contents, segmentBytes } = options;
  const copy = copyTail(old, options);
  if (copy === null) {
    old.truncate(contents.endOffset);
    const end = writeRecords(old, old, contents);
    old.sync();
    return { file: old, ...end, roomBytes: firstRoomBytes(end.offset, segmentBytes) };
  }
  const { file } = copy;
  try {
    fileSystem.rename({ from: file.path, to: old.path });
    fileSystem.syncDirectory(dirname(old.path));
    file.renamedTo(old.path);
    old.close();
    return copy;
  } catch (error) {
    file.close();
    throw error;
  }
}

/** Durable under its temporary name; null where the disk is full. */
function copyTail(
  old: OpenFile,
  { fileSystem, contents, segmentBytes }: TailOptions,
): FirstSegment | null {
  const path = join(dirname(old.path), TAIL_FILE);
  let file: OpenFile | null = null;
  try {
    file = fileSystem.open(path, "create");
    lockOrThrow(file);
    const end = writeRecords(old, file, contents);
    const roomBytes = addFirstRoom(file, {
      offset: end.offset,
      segmentBytes,
      maxFilledBytes: reservableBytes(fileSystem, dirname(path)),
    });
    file.sync();
    return { file, ...end, roomBytes };
  } catch (error) {
    file?.close();
    if (!isOutOfSpace(error)) throw error;
    fileSystem.remove(path);
    return null;
  }
}

/** The records of the last segment, from one file to another or in their place. */
function writeRecords(
  from: OpenFile,
  to: OpenFile,
  contents: LogContents,
): { offset: number; crc: number } {
  const { endOffset, crc } = contents;
  for (let at = 0; at < endOffset; at += WAL_READ_WINDOW_BYTES) {
    to.write(at, from.read(at, Math.min(WAL_READ_WINDOW_BYTES, endOffset - at)));
  }
  if (endOffset > 0) return { offset: endOffset, crc };
  // Nothing of the segment was readable; without a head it would break the chain.
  const head = new RecordWriter({ crc, capacityBytes: 1024 });
  head.checksum();
  head.metadata(contents.metadata);
  if (contents.hardState !== null) head.state(contents.hardState);
  to.write(0, head.bytes, head.length);
  return { offset: head.length, crc: head.crc };
}

function firstRoomBytes(offset: number, segmentBytes: number): number {
  return Math.min(segmentBytes, offset + WAL_FIRST_ROOM_BYTES);
}
