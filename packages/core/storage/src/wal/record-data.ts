/**
 * Strict parsers for WAL record data. A record's checksum does not cover its type, so a flipped bit
 * could turn an entry into a hard state. Only the record's content can reveal such a change.
 *
 * The parsers accept exactly the layouts that etcd writes. Only known fields are allowed, in
 * ascending order and at most once each. Scalar fields are either all present (etcd 3.4 to 3.6) or
 * omitted when zero (3.7). Anything else yields null, which the caller treats as corruption.
 */

import { DecodeError, raftpb, walpb } from "@kvorum/proto";

const TWO_32 = 0x1_0000_0000;

/** A cursor over one record's data. A single instance suffices because parsing is synchronous. */
class Fields {
  #bytes: Uint8Array = new Uint8Array(0);
  #position = 0;
  /** Low and high 32 bits of the last varint, unsigned. */
  low = 0;
  high = 0;

  begin(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#position = 0;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  /** Consumes the next byte if it equals `tag`, and returns whether it did. */
  has(tag: number): boolean {
    if (this.#bytes[this.#position] !== tag) return false;
    this.#position++;
    return true;
  }

  varint(): boolean {
    const bytes = this.#bytes;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = bytes[this.#position++];
      if (byte === undefined) return false;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else if (shift === 63 && byte > 1) return false;
      else high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.low = low >>> 0;
        this.high = high >>> 0;
        return true;
      }
    }
    return false;
  }

  /**
   * Reads the counter after `tag`. Returns 0 if the tag is absent, and -1 if the value is not a
   * safe integer.
   */
  counter(tag: number): number {
    if (!this.has(tag)) return 0;
    if (!this.varint() || this.high >= 0x20_0000) return -1;
    return this.high * TWO_32 + this.low;
  }

  /**
   * Reads the remaining data as one bytes field. Returns a view of the field, or null if the field
   * is malformed.
   */
  lastBytes(): Uint8Array | null {
    const bytes = this.#bytes;
    if (!this.varint() || this.high !== 0) return null;
    const start = this.#position;
    if (start + this.low !== bytes.length) return null;
    this.#position = bytes.length;
    return new Uint8Array(bytes.buffer, bytes.byteOffset + start, this.low);
  }

  /** Whether the remainder is exactly one bytes field. */
  skipsLastBytes(): boolean {
    if (!this.varint() || this.high !== 0) return false;
    return this.#position + this.low === this.#bytes.length;
  }
}

const fields = new Fields();

/** Parses an entry. Its data is a view of the input. */
export function parseEntry(data: Uint8Array): raftpb.Entry | null {
  fields.begin(data);
  const type = fields.counter(0x08);
  const term = fields.counter(0x10);
  const index = fields.counter(0x18);
  if (type < 0 || type > 2 || term < 1 || index < 1) return null;
  let content: Uint8Array | null = null;
  if (fields.has(0x22)) {
    content = fields.lastBytes();
    if (content === null) return null;
  }
  if (!fields.isAtEnd) return null;
  // The only conf change without data is the auto-leave of a joint configuration, which has type 2.
  if (type === raftpb.EntryType.EntryConfChange && content === null) return null;
  return { Type: type, Term: term, Index: index, Data: content };
}

export function parseHardState(data: Uint8Array): raftpb.HardState | null {
  fields.begin(data);
  const term = fields.counter(0x08);
  let vote = 0n;
  if (fields.has(0x10)) {
    if (!fields.varint()) return null;
    vote = (BigInt(fields.high) << 32n) | BigInt(fields.low);
  }
  const commit = fields.counter(0x18);
  return term < 1 || commit < 0 || !fields.isAtEnd ? null : { term, vote, commit };
}

export function parseSnapshotRecord(data: Uint8Array): walpb.Snapshot | null {
  fields.begin(data);
  if (fields.counter(0x08) < 0 || fields.counter(0x10) < 0) return null;
  if (fields.has(0x1a) ? !fields.skipsLastBytes() : !fields.isAtEnd) return null;
  try {
    return walpb.decodeSnapshot(data);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
