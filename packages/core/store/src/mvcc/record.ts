/**
 * The stored record of one revision: an mvccpb.KeyValue with fields in ascending order and zero or
 * empty fields omitted (docs/spec/disk-format.md 6.1). A tombstone's record holds only the key.
 *
 *   0a key   10 create_revision   18 mod_revision   20 version   2a value   30 lease
 *
 * Range responses and watch events embed these bytes directly. RecordReader reads fields in place,
 * without allocating an object per record.
 */

import { CorruptionError, copyBytes } from "@kvorum/base";
import { DecodeError, int64Size, pairSize, Reader, writeCounter, writePair } from "@kvorum/proto";
import type { ByteSlab } from "./byte-slab.ts";
import type { KeyIndex } from "./key-index.ts";

/** Parses a record in place. Reusable: its fields are valid until the next `read`. */
export class RecordReader {
  bytes: Uint8Array = new Uint8Array(0);
  keyStart = 0;
  keyEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueStart = 0;
  valueEnd = 0;
  leaseLow = 0;
  leaseHigh = 0;
  readonly #reader = new Reader(this.bytes);

  /** @throws CorruptionError if the bytes are not a valid record. */
  read(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.keyStart = this.keyEnd = 0;
    this.valueStart = this.valueEnd = 0;
    this.createRevision = this.modRevision = this.version = 0;
    this.leaseLow = this.leaseHigh = 0;
    try {
      this.#readFields(bytes);
    } catch (error) {
      throw error instanceof DecodeError ? malformed() : error;
    }
  }

  #readFields(bytes: Uint8Array): void {
    const reader = this.#reader;
    reader.reset(bytes, 0, bytes.length);
    while (reader.position < bytes.length) {
      switch (bytes[reader.position++]) {
        case 0x0a:
          this.keyEnd = reader.packedEnd();
          this.keyStart = reader.position;
          reader.position = this.keyEnd;
          break;
        case 0x10:
          this.createRevision = readCounter(reader);
          break;
        case 0x18:
          this.modRevision = readCounter(reader);
          break;
        case 0x20:
          this.version = readCounter(reader);
          break;
        case 0x2a:
          this.valueEnd = reader.packedEnd();
          this.valueStart = reader.position;
          reader.position = this.valueEnd;
          break;
        case 0x30:
          reader.varint();
          this.leaseLow = reader.low | 0;
          this.leaseHigh = reader.high | 0;
          break;
        default:
          throw malformed();
      }
    }
  }

  get lease(): bigint {
    if ((this.leaseLow | this.leaseHigh) === 0) return 0n;
    return (BigInt(this.leaseHigh) << 32n) | BigInt(this.leaseLow >>> 0);
  }
}

function readCounter(reader: Reader): number {
  const value = reader.int64();
  if (value < 0 || value >= 2 ** 56) throw malformed();
  return value;
}

function malformed(): CorruptionError {
  return new CorruptionError("a stored record is malformed", { file: "bucket key", offset: -1 });
}

/** The input of `writeRecord`. The object is reused across changes. */
export class RecordFields {
  keyBytes: Uint8Array = new Uint8Array(0);
  keyStart = 0;
  keyEnd = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  valueBytes: Uint8Array = new Uint8Array(0);
  valueStart = 0;
  valueEnd = 0;
  leaseLow = 0;
  leaseHigh = 0;
}

/** Returns the encoded size of the record. */
export function recordSize(fields: RecordFields): number {
  const keyLength = fields.keyEnd - fields.keyStart;
  const valueLength = fields.valueEnd - fields.valueStart;
  let size = keyLength === 0 ? 0 : 1 + int64Size(keyLength) + keyLength;
  if (fields.createRevision !== 0) size += 1 + int64Size(fields.createRevision);
  if (fields.modRevision !== 0) size += 1 + int64Size(fields.modRevision);
  if (fields.version !== 0) size += 1 + int64Size(fields.version);
  if (valueLength !== 0) size += 1 + int64Size(valueLength) + valueLength;
  if ((fields.leaseLow | fields.leaseHigh) !== 0) {
    size += 1 + pairSize(fields.leaseLow, fields.leaseHigh);
  }
  return size;
}

/** Writes the record at `position` and returns the position after it. */
export function writeRecordAt(fields: RecordFields, bytes: Uint8Array, position: number): number {
  if (fields.keyEnd !== fields.keyStart) {
    bytes[position++] = 0x0a;
    position = writeCounter(bytes, position, fields.keyEnd - fields.keyStart);
    position = copyBytes(bytes, position, fields.keyBytes, fields.keyStart, fields.keyEnd);
  }
  if (fields.createRevision !== 0) {
    bytes[position++] = 0x10;
    position = writeCounter(bytes, position, fields.createRevision);
  }
  if (fields.modRevision !== 0) {
    bytes[position++] = 0x18;
    position = writeCounter(bytes, position, fields.modRevision);
  }
  if (fields.version !== 0) {
    bytes[position++] = 0x20;
    position = writeCounter(bytes, position, fields.version);
  }
  if (fields.valueEnd !== fields.valueStart) {
    bytes[position++] = 0x2a;
    position = writeCounter(bytes, position, fields.valueEnd - fields.valueStart);
    position = copyBytes(bytes, position, fields.valueBytes, fields.valueStart, fields.valueEnd);
  }
  if ((fields.leaseLow | fields.leaseHigh) !== 0) {
    bytes[position++] = 0x30;
    position = writePair(bytes, position, fields.leaseLow, fields.leaseHigh);
  }
  return position;
}

/** Encodes a record into memory allocated from the slab. */
export function writeRecord(fields: RecordFields, slab: ByteSlab): Uint8Array {
  const size = recordSize(fields);
  slab.reserve(size);
  writeRecordAt(fields, slab.bytes, slab.offset);
  return slab.bytes.subarray(slab.offset, slab.offset + size);
}

/** Encodes the tombstone of an indexed key into memory allocated from the slab. */
export function writeTombstoneRecord(index: KeyIndex, id: number, slab: ByteSlab): Uint8Array {
  const keyLength = index.keyBytesCount(id);
  if (keyLength === 0) return slab.take(0);
  const bytes = slab.take(1 + int64Size(keyLength) + keyLength);
  bytes[0] = 0x0a;
  index.copyKey(id, bytes, writeCounter(bytes, 1, keyLength));
  return bytes;
}
