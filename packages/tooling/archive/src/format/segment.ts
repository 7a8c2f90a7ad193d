/**
 * A segment: one line of clear-text metadata, then the gzipped and optionally encrypted entries.
 * Entries have consecutive indexes, and each is encoded as follows, in big-endian byte order:
 *
 *   offset  width   field
 *   0       8       term
 *   8       1       type (raftpb.EntryType)
 *   9       4       length
 *   13      length  data
 */

import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { constants, gunzipSync, gzipSync } from "node:zlib";
import type { CommittedEntry } from "@kvorum/store";
import { ObjectError } from "../errors.ts";
import { decrypt, encrypt } from "./encryption.ts";
import {
  checkStored,
  decodeMetadata,
  encodeMetadata,
  type SegmentHeader,
  sha256Of,
} from "./metadata.ts";
import { segmentName } from "./names.ts";

const PREFIX_BYTES = 13;
const TWO_32 = 2 ** 32;
const NEWLINE = 0x0a;

export interface Segment {
  readonly name: string;
  readonly header: SegmentHeader;
  /** As stored. */
  readonly body: Buffer;
}

export async function encodeSegment(
  fields: Omit<SegmentHeader, "first" | "last" | "lastTerm" | "isEncrypted" | "body">,
  entries: readonly CommittedEntry[],
  recipients: readonly string[],
): Promise<{ name: string; header: SegmentHeader; chunks: Buffer[] }> {
  const size = entries.reduce((sum, { data }) => sum + PREFIX_BYTES + (data?.length ?? 0), 0);
  const raw = Buffer.alloc(size);
  let offset = 0;
  for (const { term, type, data } of entries) {
    raw.writeUInt32BE(Math.floor(term / TWO_32), offset);
    raw.writeUInt32BE(term % TWO_32, offset + 4);
    raw[offset + 8] = type;
    offset = raw.writeUInt32BE(data?.length ?? 0, offset + 9);
    if (data === null) continue;
    raw.set(data, offset);
    offset += data.length;
  }
  const compressed = gzipSync(raw, { level: constants.Z_BEST_SPEED });
  const body =
    recipients.length === 0
      ? compressed
      : await buffer(encrypt(Readable.from([compressed]), recipients));
  const { index: last, term: lastTerm } = entries.at(-1)!;
  const header: SegmentHeader = {
    first: entries[0]!.index,
    last,
    lastTerm,
    ...fields,
    isEncrypted: recipients.length > 0,
    body: { sizeBytes: body.length, sha256: sha256Of(body) },
  };
  const name = segmentName(header.chain, header.first, last);
  return { name, header, chunks: [encodeMetadata(header), body] };
}

/** Returns the size of the whole object. */
export const segmentBytes = (header: SegmentHeader): number =>
  encodeMetadata(header).length + header.body.sizeBytes;

/** @param bytes - the start of the segment. @throws ObjectError */
export function decodeSegmentHeader(name: string, bytes: Buffer): SegmentHeader {
  return decodeMetadata<SegmentHeader>(name, bytes.subarray(0, bytes.indexOf(NEWLINE) + 1));
}

/**
 * Verifies the checksums of the segment's header and body. No private key is needed.
 * @throws ObjectError
 */
export function checkSegment(name: string, bytes: Buffer): Segment {
  const header = decodeSegmentHeader(name, bytes);
  const body = bytes.subarray(bytes.indexOf(NEWLINE) + 1);
  checkStored(name, { sizeBytes: body.length, sha256: sha256Of(body) }, header.body);
  return { name, header, body };
}

export async function entriesOf(
  { name, header, body }: Segment,
  identities: readonly string[],
): Promise<CommittedEntry[]> {
  const compressed = header.isEncrypted
    ? await buffer(decrypt(name, Readable.from([body]), identities))
    : body;
  const raw = compressed.length === 0 ? compressed : gunzipSync(compressed);
  const entries: CommittedEntry[] = [];
  let offset = 0;
  while (offset + PREFIX_BYTES <= raw.length) {
    const start = offset + PREFIX_BYTES;
    const length = Math.min(raw.readUInt32BE(offset + 9), raw.length - start);
    entries.push({
      index: header.first + entries.length,
      term: raw.readUInt32BE(offset) * TWO_32 + raw.readUInt32BE(offset + 4),
      type: raw[offset + 8]!,
      // The store expects `slice` to return a copy, but `Buffer.slice` returns a view.
      data: length === 0 ? null : new Uint8Array(raw.buffer, raw.byteOffset + start, length),
    });
    offset = start + raw.readUInt32BE(offset + 9);
  }
  if (offset !== raw.length || entries.at(-1)?.index !== header.last) {
    throw new ObjectError(name, "is corrupt: its entries do not match its header");
  }
  return entries;
}
