/**
 * Strict parsers for WAL record data. A record's checksum does not cover its type, so a flipped bit
 * could turn an entry into a hard state. Only the record's content can reveal such a change.
 *
 * The parsers accept exactly the layouts that etcd writes. Only known fields are allowed, in
 * ascending order and at most once each. Scalar fields are either all present (etcd 3.4 to 3.6) or
 * omitted when zero (3.7). Anything else yields null, which the caller treats as corruption.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { DecodeError, Reader, raftpb, walpb } from "@kvorum/proto";

/** A single instance suffices because parsing is synchronous. */
const reader = new Reader(EMPTY_BYTES);

/** Runs `read`, which must consume all of `data`. */
function strictly<T>(data: Uint8Array, read: (data: Uint8Array) => T | null): T | null {
  reader.reset(data, 0, data.length);
  try {
    return reader.finished(data.length, read(data));
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

/** Consumes the next byte if it equals `tag`, and returns whether it did. */
function has(data: Uint8Array, tag: number): boolean {
  if (data[reader.position] !== tag) return false;
  reader.position++;
  return true;
}

/** Reads the counter after `tag`. Returns 0 if the tag is absent. */
function counter(data: Uint8Array, tag: number): number {
  const value = has(data, tag) ? reader.int64() : 0;
  if (value < 0 || !Number.isSafeInteger(value)) throw new DecodeError("counter exceeds 2^53");
  return value;
}

/** Parses an entry. Its data is a view of the input. */
export function parseEntry(data: Uint8Array): raftpb.Entry | null {
  return strictly(data, readEntry);
}

function readEntry(data: Uint8Array): raftpb.Entry | null {
  const type = counter(data, 0x08);
  const term = counter(data, 0x10);
  const index = counter(data, 0x18);
  if (type > 2 || term < 1 || index < 1) return null;
  const content = has(data, 0x22) ? reader.bytes() : null;
  // The only conf change without data is the auto-leave of a joint configuration, which has type 2.
  if (type === raftpb.EntryType.EntryConfChange && content === null) return null;
  return { Type: type, Term: term, Index: index, Data: content };
}

export function parseHardState(data: Uint8Array): raftpb.HardState | null {
  return strictly(data, () => {
    const term = counter(data, 0x08);
    const vote = has(data, 0x10) ? reader.bigUint64() : 0n;
    const commit = counter(data, 0x18);
    return term < 1 ? null : { term, vote, commit };
  });
}

export function parseSnapshotRecord(data: Uint8Array): walpb.Snapshot | null {
  return strictly(data, () => {
    counter(data, 0x08);
    counter(data, 0x10);
    if (has(data, 0x1a)) reader.bytes();
    return walpb.decodeSnapshot(data);
  });
}
