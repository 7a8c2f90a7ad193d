/** Reads and writes the records of a WAL segment (docs/spec/disk-format.md 3.2), independently of the product. */

import { readSync } from "node:fs";
import { walpb } from "@kvorum/proto";
import { fastCrc32c } from "@kvorum/storage";

export const RecordKind = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;

export interface WalRecord {
  readonly type: number;
  readonly data: Uint8Array;
  /** The running checksum after this record. */
  readonly crc: number;
}

/** Appends the complete records from `offset` on, and returns the offset after them. */
export function readRecords(file: number, offset: number, records: WalRecord[]): number {
  for (let at = offset; ;) {
    const header = Buffer.alloc(8);
    readSync(file, header, 0, 8, at);
    const frame = Buffer.alloc(header.readUInt32LE(0));
    readSync(file, frame, 0, frame.length, at + 8);
    if (frame.length === 0 || frame[0] === 0) return at;
    const { type, crc, data } = walpb.decodeRecord(frame);
    const record = { type: Number(type), crc, data: new Uint8Array(data ?? []) };
    // etcd is still writing this record.
    if (crc !== fastCrc32c(record.data, records.at(-1)?.crc ?? 0)) return at;
    records.push(record);
    at += 8 + frame.length + (header[7]! & 7);
  }
}

/** Encodes a segment that continues the checksum `seed`. */
export function encodeSegment(seed: number, records: readonly WalRecord[]): Buffer[] {
  let crc = seed;
  return records.map(({ type, data }) => {
    crc = fastCrc32c(data, crc);
    const body = walpb.encodeRecord({ type, crc, data: type === RecordKind.crc ? null : data });
    const padding = -body.length & 7;
    const frame = Buffer.alloc(8 + body.length + padding);
    frame.writeUInt32LE(body.length);
    frame[7] = padding && 0x80 | padding;
    frame.set(body, 8);
    return frame;
  });
}
