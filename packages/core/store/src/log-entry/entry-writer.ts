/**
 * Builds log entry data: an InternalRaftRequest containing the encoded request,
 * plus a header (the id and, if auth is enabled, the caller). docs/spec/apply.md 2. A client's
 * bytes must first pass through canonical-request.ts.
 */

import { EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb, varintSize } from "@kvorum/proto";
import { ByteSlab } from "../mvcc/byte-slab.ts";
import type { Caller } from "./entry-parser.ts";
import { HEADER_FIELD } from "./request-fields.ts";

/** 0xa2 0x06: field 100, length-delimited. 0x08: its field 1, a varint. */
const HEADER_FIELD_SIZE = 4;
const ID_SIZE_MAX = 10;
/**
 * Maximum size of the caller's fields, excluding the name: two tags, a one-byte length and a
 * five-byte revision.
 */
const CALLER_OVERHEAD_MAX = 8;
/**
 * Maximum encoded size of a caller for which the length of the whole header still fits in one byte.
 * The header also contains the id.
 */
const SHORT_CALLER_MAX = 108;
/** A tag and a length, five bytes each at most. */
const PART_OVERHEAD_MAX = 10;

/** Consecutive entries are removed from the log together, so they can share an allocation. */
const slab = new ByteSlab();
let lastName: { readonly text: string; readonly bytes: Uint8Array } = {
  text: "",
  bytes: EMPTY_BYTES,
};

/**
 * Builds the entry data in an array that shares no memory with `request`. The id is passed in
 * two parts (see RequestIds). `caller` is null if there is none.
 */
export function wrapRequest(
  field: number,
  request: Uint8Array,
  id: { prefix: number },
  idLow: number,
  caller: Caller | null = null,
): Uint8Array {
  const callerBytes = caller === null || caller.authRevision === 0 ? 0 : callerSize(caller);
  if (caller !== null && callerBytes > SHORT_CALLER_MAX) {
    return wrapForCaller(field, request, (BigInt(id.prefix) << 48n) | BigInt(idLow), caller);
  }
  const tag = ((field << 3) | 2) >>> 0;
  const fieldSize = varintSize(tag) + varintSize(request.length) + request.length;
  slab.reserve(fieldSize + HEADER_FIELD_SIZE + ID_SIZE_MAX + callerBytes);
  const { bytes: data, offset } = slab;
  const named = callerBytes === 0 ? null : caller;
  let position = offset;
  if (field > HEADER_FIELD) position = writeHeader(data, position, id.prefix, idLow, named);
  position = writeVarint(data, position, tag);
  position = writeVarint(data, position, request.length);
  data.set(request, position);
  position += request.length;
  if (field < HEADER_FIELD) position = writeHeader(data, position, id.prefix, idLow, named);
  return data.subarray(offset, position);
}

/** Returns the size of header fields 2 and 3, or Infinity if they do not fit the short encoding. */
function callerSize({ username, authRevision }: Caller): number {
  // One char is at most three bytes.
  if (username.length > SHORT_CALLER_MAX / 3 || authRevision >= 2 ** 31) return Infinity;
  return Buffer.byteLength(username) + CALLER_OVERHEAD_MAX;
}

/** Slow path for headers and names whose lengths may need more than one byte. */
function wrapForCaller(
  field: number,
  request: Uint8Array,
  ID: bigint,
  { username, authRevision }: Caller,
): Uint8Array {
  const header = etcdserverpb.encodeRequestHeader({ ID, username, authRevision });
  const parts: readonly [field: number, bytes: Uint8Array][] =
    field > HEADER_FIELD
      ? [
          [HEADER_FIELD, header],
          [field, request],
        ]
      : [
          [field, request],
          [HEADER_FIELD, header],
        ];
  const data = Buffer.allocUnsafe(header.length + request.length + 2 * PART_OVERHEAD_MAX);
  let position = 0;
  for (const [number, bytes] of parts) {
    position = writeVarint(data, position, ((number << 3) | 2) >>> 0);
    position = writeVarint(data, position, bytes.length);
    data.set(bytes, position);
    position += bytes.length;
  }
  return data.subarray(0, position);
}

function writeHeader(
  data: Uint8Array,
  start: number,
  prefix: number,
  low: number,
  caller: Caller | null,
): number {
  let position = start;
  data[position++] = 0xa2;
  data[position++] = 0x06;
  const lengthAt = position++;
  data[position++] = 0x08;
  // 64 bits = prefix (16) and low (48), seven bits at a time.
  let low32 = low >>> 0;
  let high32 = (Math.floor(low / 0x1_0000_0000) | (prefix << 16)) >>> 0;
  while (high32 !== 0) {
    data[position++] = (low32 & 0x7f) | 0x80;
    low32 = ((low32 >>> 7) | (high32 << 25)) >>> 0;
    high32 >>>= 7;
  }
  position = writeVarint(data, position, low32);
  if (caller !== null) {
    const { username, authRevision } = caller;
    data[position++] = 0x12;
    const nameAt = position++;
    if (username !== lastName.text) lastName = { text: username, bytes: utf8ToBytes(username) };
    data.set(lastName.bytes, position);
    position += lastName.bytes.length;
    data[nameAt] = position - nameAt - 1;
    data[position++] = 0x18;
    position = writeVarint(data, position, authRevision);
  }
  data[lengthAt] = position - lengthAt - 1;
  return position;
}

function writeVarint(data: Uint8Array, start: number, value: number): number {
  let position = start;
  while (value > 0x7f) {
    data[position++] = (value & 0x7f) | 0x80;
    value >>>= 7;
  }
  data[position++] = value;
  return position;
}
