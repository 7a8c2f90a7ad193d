/**
 * Reads the frames of one segment and verifies each against the running checksum.
 *
 * Reading can stop in three ways (docs/spec/disk-format.md 3.7):
 *
 * - End of segment: a zero length field or the end of the file.
 * - Torn record: the file ends inside the frame, or the frame is invalid and a whole sector of it
 *   is zero, which is how a lost sector of a zero-filled file looks. This is possible only in the
 *   last segment, because each earlier one was synced before its successor was created.
 * - Corruption: anything else. It is never repaired. This includes a zero length followed by
 *   nonzero bytes in the same sector, since sectors are written atomically and nothing follows the
 *   end of the log.
 *
 * This is stricter than etcd in one respect: a torn record must be one that a torn write can
 * produce. If its first bytes are present, they must agree with the length field. Otherwise a
 * flipped bit in a length would pass as a torn tail, and every later record would be discarded.
 */

import { CorruptionError } from "@kvorum/base";
import { readUint32 } from "../bbolt/page.ts";
import { fastCrc32c } from "../checksum.ts";
import type { OpenFile } from "../file-system.ts";
import { SECTOR_BYTES, WAL_READ_WINDOW_BYTES } from "../limits.ts";
import { RecordType } from "./record.ts";

/**
 * An invalid record that could have been caused by a crash while it was being written. The log may
 * be truncated at the start of this record.
 */
export class TornRecordError extends CorruptionError {}

const TWO_24 = 0x100_0000;
const TWO_32 = 0x1_0000_0000;

export class SegmentReader {
  /**
   * Type and data of the record that next() read. `data` is a view of memory that is never
   * overwritten, unless the reader was given a buffer to reuse.
   */
  type = 0;
  data: Uint8Array | null = null;
  /** The running checksum. If 0, it is taken from the segment's first record. */
  crc: number;
  /** Offsets of the record that next() read and of the following record. */
  recordOffset = 0;
  offset = 0;

  readonly #file: OpenFile;
  readonly #sizeBytes: number;
  readonly #isLast: boolean;
  #window: Uint8Array = new Uint8Array(0);
  readonly #buffer: Uint8Array | undefined;
  #windowOffset = 0;
  #recordCrc = 0;
  #value = 0;

  constructor(file: OpenFile, options: { crc: number; isLast: boolean; buffer?: Uint8Array }) {
    this.#buffer = options.buffer;
    this.#file = file;
    this.#sizeBytes = file.sizeBytes();
    this.#isLast = options.isLast;
    this.crc = options.crc;
  }

  /**
   * Advances to the next record. Returns false at the end of the segment.
   * @throws TornRecordError, CorruptionError
   */
  next(): boolean {
    this.recordOffset = this.offset;
    const left = this.#sizeBytes - this.offset;
    if (left === 0) return false;
    if (left < 8) {
      this.#load(left);
      throw this.#torn("unexpected EOF in the length of a record", "the file is longer");
    }
    let at = this.#load(8);
    const low = readUint32(this.#window, at);
    const high = readUint32(this.#window, at + 4);
    if (low === 0 && high === 0) {
      this.#checkEnd(left);
      return false;
    }
    const top = high >>> 24;
    const padding = top === 0 ? 0 : top & 7;
    const size = (high % TWO_24) * TWO_32 + low;
    if (top !== (padding === 0 ? 0 : 0x80 | padding) || ((size + padding) & 7) !== 0) {
      throw this.#corrupt(`length field ${high.toString(16)}:${low.toString(16)} is malformed`);
    }
    const frameBytes = size + padding;
    if (frameBytes > left - 8) {
      this.#load(left);
      if (!this.#headAgrees(left, size)) throw this.#corrupt("invalid record length");
      throw this.#torn(`unexpected EOF in a record of ${size} bytes`, "an earlier segment");
    }
    at = this.#load(8 + frameBytes) + 8;
    if (!this.#decode(at, size)) return this.#broken(at, { size, padding }, "cannot be decoded");
    if (this.type === RecordType.crc) {
      if (this.crc !== 0 && this.crc !== this.#recordCrc) {
        throw this.#corrupt("wal: crc mismatch between segments");
      }
      this.crc = this.#recordCrc;
    } else {
      const crc = this.data === null ? this.crc : fastCrc32c(this.data, this.crc);
      if (crc !== this.#recordCrc)
        return this.#broken(at, { size, padding }, "walpb: crc mismatch");
      this.crc = crc;
    }
    for (let i = at + size; i < at + frameBytes; i++) {
      if (this.#window[i] !== 0) throw this.#corrupt("the padding of a record is not zero");
    }
    this.offset += 8 + frameBytes;
    return true;
  }

  /**
   * Continues after corruption: finds the first well-formed frame at or after `offset`, adopts its
   * checksum, and moves past it. Returns the frame's offset, or -1 if there is none.
   */
  resume(): number {
    for (; this.offset + 16 <= this.#sizeBytes; this.offset += 8) {
      const at = this.#load(16);
      if (this.#window[at + 8] !== 0x08 || readUint32(this.#window, at + 4) % TWO_24 !== 0)
        continue;
      const size = readUint32(this.#window, at);
      const frameBytes = 8 + Math.ceil(size / 8) * 8;
      if (frameBytes > this.#sizeBytes - this.offset) continue;
      if (!this.#decode(this.#load(frameBytes) + 8, size)) continue;
      this.crc = this.#recordCrc;
      this.offset += frameBytes;
      return this.offset - frameBytes;
    }
    return -1;
  }

  /** Checks that the rest of the sector after the last record is unwritten. */
  #checkEnd(left: number): void {
    const length = Math.min(left, SECTOR_BYTES - (this.offset % SECTOR_BYTES));
    const at = this.#load(length);
    if (!isZero(this.#window, at, at + length)) {
      throw this.#corrupt("zero record length followed by data");
    }
  }

  #broken(at: number, frame: { size: number; padding: number }, what: string): never {
    const frameBytes = 8 + frame.size + frame.padding;
    // Load the rest of the frame's last sector. Those bytes were either written together with the
    // frame or never written.
    const behind = SECTOR_BYTES - 1 - ((this.offset + frameBytes - 1) % SECTOR_BYTES);
    at = this.#load(Math.min(this.#sizeBytes - this.offset, frameBytes + behind)) + 8;
    const lastByte = at + frame.size + frame.padding;
    if (
      this.#isLast &&
      this.#hasZeroSector(at, lastByte) &&
      this.#headAgrees(lastByte - at + 8, frame.size)
    ) {
      throw this.#torn(`${what}, part of the record was never written`, "");
    }
    throw this.#corrupt(what);
  }

  #torn(what: string, where: string): CorruptionError {
    const place = { file: this.#file.path, offset: this.recordOffset };
    return this.#isLast
      ? new TornRecordError(`wal: torn record: ${what}`, place)
      : new CorruptionError(`wal: ${what} (${where})`, place);
  }

  #corrupt(what: string): CorruptionError {
    return new CorruptionError(`wal: corrupt record: ${what}`, {
      file: this.#file.path,
      offset: this.recordOffset,
    });
  }

  /** Loads `length` bytes at `offset` into the window and returns their position in it. */
  #load(length: number): number {
    const at = this.offset - this.#windowOffset;
    if (at >= 0 && at + length <= this.#window.length) return at;
    const readBytes = Math.max(length, WAL_READ_WINDOW_BYTES);
    const buffer = readBytes <= (this.#buffer?.length ?? 0) ? this.#buffer : undefined;
    this.#window = this.#file.read(this.offset, readBytes, buffer);
    this.#windowOffset = this.offset;
    if (this.#window.length < length) {
      throw new CorruptionError("wal: the file was truncated while being read", {
        file: this.#file.path,
        offset: this.offset + this.#window.length,
      });
    }
    return 0;
  }

  /**
   * Decodes a walpb.Record in the only layout that is ever written: type, crc, then optional data.
   * A lenient decoder would miss flipped bits in the tags and in the fifth crc byte.
   */
  #decode(at: number, size: number): boolean {
    const bytes = this.#window;
    const end = at + size;
    if (size < 4 || bytes[at] !== 0x08 || bytes[at + 1]! >= 0x80 || bytes[at + 2] !== 0x10) {
      return false;
    }
    this.type = bytes[at + 1]!;
    let position = this.#varint(at + 3, end);
    if (position < 0) return false;
    this.#recordCrc = this.#value;
    if (position === end) {
      this.data = null;
      return true;
    }
    if (bytes[position] !== 0x1a) return false;
    position = this.#varint(position + 1, end);
    if (position < 0 || position + this.#value !== end) return false;
    this.data = new Uint8Array(bytes.buffer, bytes.byteOffset + position, end - position);
    return true;
  }

  /**
   * Reads a varint below 2^32 into #value. Returns the position after it, or -1 if it is invalid.
   */
  #varint(position: number, end: number): number {
    const bytes = this.#window;
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 5 && position < end; i++) {
      const byte = bytes[position++]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        this.#value = value;
        return value < TWO_32 ? position : -1;
      }
      scale *= 0x80;
    }
    return -1;
  }

  /**
   * Whether any sector that overlaps the window range `from..to` contains only zeros. In the first
   * sector, bytes before `from` are ignored.
   */
  #hasZeroSector(from: number, to: number): boolean {
    let start = from;
    while (start < to) {
      const offset = this.#windowOffset + start;
      const end = Math.min(this.#window.length, start + SECTOR_BYTES - (offset % SECTOR_BYTES));
      if (isZero(this.#window, start, end)) return true;
      start = end;
    }
    return false;
  }

  /**
   * Whether the header of the record at `offset` is either unwritten or declares exactly `size`
   * bytes. The window holds `available` bytes of the frame, including the length field.
   */
  #headAgrees(available: number, size: number): boolean {
    const bytes = this.#window;
    const at = this.offset - this.#windowOffset + 8;
    const end = at + available - 8;
    const sectorEnd = at + SECTOR_BYTES - ((this.offset + 8) % SECTOR_BYTES);
    if (end <= at) return true;
    const startsSector = (this.offset + 8) % SECTOR_BYTES === 0;
    if (startsSector && isZero(bytes, at, Math.min(end, sectorEnd))) return true;
    // Every available header byte must have the expected value. A later sector may be missing, so a
    // zero past the sector boundary is accepted.
    const seen = (position: number): number =>
      position >= end || (position >= sectorEnd && bytes[position] === 0) ? -1 : bytes[position]!;
    const tag = seen(at);
    const type = seen(at + 1);
    const crcTag = seen(at + 2);
    if (tag !== -1 && tag !== 0x08) return false;
    if (type !== -1 && (type < 1 || type > 5)) return false;
    if (crcTag !== -1 && crcTag !== 0x10) return false;
    let position = at + 3;
    for (let i = 0; i < 5; i++) {
      const byte = seen(position++);
      if (byte === -1) return true;
      if (byte < 0x80) break;
      if (i === 4) return false;
    }
    if (position === at + size) return true;
    const dataTag = seen(position++);
    if (dataTag === -1) return true;
    if (dataTag !== 0x1a) return false;
    let length = 0;
    let scale = 1;
    for (let i = 0; i < 5; i++) {
      const byte = seen(position++);
      if (byte === -1) return true;
      length += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
      scale *= 0x80;
    }
    return position - at + length === size;
  }
}

function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  for (let i = from; i < to; i++) if (bytes[i] !== 0) return false;
  return true;
}
