/**
 * Builds log entry data: an InternalRaftRequest containing the encoded request,
 * plus a header (the id and, if auth is enabled, the caller). docs/spec/apply.md 2. A client's
 * bytes must first pass through canonical-request.ts.
 */

import { EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import { int64Size, lengthDelimited, pairSize, writeCounter, writePair } from "@kvorum/proto";
import { ByteSlab } from "../mvcc/byte-slab.ts";
import type { Caller } from "./entry-parser.ts";
import { HEADER_FIELD } from "./request-fields.ts";

const HEADER_TAG = (HEADER_FIELD << 3) | 2;
/** Tags of RequestHeader. */
const ID = 0x08;
const USERNAME = 0x12;
const AUTH_REVISION = 0x18;

/** Consecutive entries are removed from the log together, so they can share an allocation. */
const slab = new ByteSlab();
/** Consecutive entries often have the same caller. */
let lastName = { text: "", bytes: EMPTY_BYTES };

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
  // 64 bits = prefix (16) and low (48).
  const idHigh = Math.floor(idLow / 0x1_0000_0000) | (id.prefix << 16);
  let headerBytes = 1 + pairSize(idLow, idHigh);
  const isNamed = caller !== null && caller.authRevision !== 0;
  if (isNamed) {
    const { username, authRevision } = caller;
    if (username !== lastName.text) lastName = { text: username, bytes: utf8ToBytes(username) };
    headerBytes += 2 + lengthDelimited(lastName.bytes.length) + int64Size(authRevision);
  }
  const tag = (field << 3) | 2;
  slab.reserve(
    int64Size(tag) +
      lengthDelimited(request.length) +
      int64Size(HEADER_TAG) +
      lengthDelimited(headerBytes),
  );
  const { bytes: data, offset } = slab;
  let position = offset;
  if (field < HEADER_FIELD) position = writeField(data, position, tag, request);
  position = writeCounter(data, position, HEADER_TAG);
  position = writeCounter(data, position, headerBytes);
  data[position++] = ID;
  position = writePair(data, position, idLow, idHigh);
  if (isNamed) {
    position = writeField(data, position, USERNAME, lastName.bytes);
    data[position++] = AUTH_REVISION;
    position = writeCounter(data, position, caller.authRevision);
  }
  if (field > HEADER_FIELD) position = writeField(data, position, tag, request);
  return data.subarray(offset, position);
}

function writeField(data: Uint8Array, start: number, tag: number, value: Uint8Array): number {
  const position = writeCounter(data, writeCounter(data, start, tag), value.length);
  data.set(value, position);
  return position + value.length;
}
