/**
 * Parses the envelope of a log entry's InternalRaftRequest in place: the request type, its byte
 * range and the caller (docs/spec/apply.md 1 and 2). The inner request is decoded when it is
 * applied; a put is never decoded into an object.
 *
 * A bare v2 Request, written by releases up to 3.5, is recognized by the method name in field 2,
 * which no InternalRaftRequest has.
 */

import { bytesToLatin1 } from "@kvorum/base";
import { DecodeError, etcdserverpb, Reader } from "@kvorum/proto";
import type { PutFields } from "../mvcc/mvcc-store.ts";
import { HEADER_FIELD } from "./request-fields.ts";

const ID_TAG = 8;
const V2_METHOD_TAG = 18;
const V2_METHODS: ReadonlySet<string> = new Set(["PUT", "POST", "DELETE", "QGET", "SYNC"]);

/**
 * The sender of a request, as recorded in the entry. If auth is disabled, the revision is 0 and the
 * name is empty.
 */
export interface Caller {
  readonly username: string;
  readonly authRevision: number;
}

const NO_CALLER: Caller = { username: "", authRevision: 0 };

/** A reusable entry parser. Its fields are valid until the next `parse`. */
export class EntryParser {
  bytes: Uint8Array = new Uint8Array(0);
  /** Whether the entry is a bare v2 Request. If so, no other field is set. */
  isV2 = false;
  /** Field number of the entry's request, or 0 if there is none. */
  field = 0;
  bodyStart = 0;
  bodyEnd = 0;
  caller: Caller = NO_CALLER;
  readonly #idWords: Uint32Array = new Uint32Array(2);
  readonly #id: BigUint64Array = new BigUint64Array(this.#idWords.buffer);
  /**
   * Caches the last header that named a caller. `#callerBytes` holds the header's bytes after the
   * id, and `#lastCaller` holds the decoded caller.
   */
  #callerBytes: Uint8Array = new Uint8Array(0);
  #lastCaller: Caller = NO_CALLER;
  #position = 0;
  #low = 0;
  #high = 0;

  /** The request id: field 1 if present, otherwise the header's id. */
  get requestId(): bigint {
    return this.#id[0]!;
  }

  /** The encoded inner request. */
  get body(): Uint8Array {
    return this.bytes.subarray(this.bodyStart, this.bodyEnd);
  }

  /** @throws DecodeError if the bytes are in neither format or contain more than one request. */
  parse(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.isV2 = false;
    this.field = 0;
    this.caller = NO_CALLER;
    this.#idWords[0] = this.#idWords[1] = 0;
    this.#position = 0;
    let ownIdLow = 0;
    let ownIdHigh = 0;
    while (this.#position < bytes.length) {
      this.#varint(bytes.length);
      const tag = this.#low;
      const wireType = tag & 7;
      if (tag === ID_TAG) {
        this.#varint(bytes.length);
        ownIdLow = this.#low;
        ownIdHigh = this.#high;
        continue;
      }
      if (wireType === 0) {
        this.#varint(bytes.length);
        continue;
      }
      if (wireType !== 2 || tag < 8) throw new DecodeError(`log entry with tag ${tag}`);
      this.#varint(bytes.length);
      const start = this.#position;
      const end = start + this.#low;
      if (this.#high !== 0 || end > bytes.length) {
        throw new DecodeError("unexpected end of log entry");
      }
      this.#position = end;
      const field = tag >>> 3;
      if (field === HEADER_FIELD) this.#header(start, end);
      else if (tag === V2_METHOD_TAG) {
        if (!V2_METHODS.has(bytesToLatin1(bytes, start, end))) {
          throw new DecodeError("log entry with a nested v2 request");
        }
        this.isV2 = true;
        return;
      } else {
        if (this.field !== 0) throw new DecodeError("log entry carries more than one request");
        this.field = field;
        this.bodyStart = start;
        this.bodyEnd = end;
      }
    }
    if ((ownIdLow | ownIdHigh) !== 0) {
      this.#idWords[0] = ownIdLow;
      this.#idWords[1] = ownIdHigh;
    }
  }

  #header(start: number, end: number): void {
    const bytes = this.bytes;
    if (bytes[start] === ID_TAG) {
      const after = this.#position;
      this.#position = start + 1;
      this.#varint(end);
      const callerStart = this.#position;
      this.#position = after;
      // Fast path. Without auth, the header holds only the id. With auth, the caller is often the
      // same as in the previous entry.
      const isKnown = callerStart === end || this.#isLastCaller(callerStart, end);
      if (isKnown) {
        this.#idWords[0] = this.#low;
        this.#idWords[1] = this.#high;
        if (callerStart < end) this.caller = this.#lastCaller;
        return;
      }
      const low = this.#low;
      const high = this.#high;
      const caller = this.#decodeHeader(start, end);
      // A second id field would override the first, so such a header is never cached.
      if (caller === NO_CALLER || this.#idWords[0] !== low || this.#idWords[1] !== high) return;
      this.#callerBytes = bytes.slice(callerStart, end);
      this.#lastCaller = caller;
      return;
    }
    this.#decodeHeader(start, end);
  }

  /** Decodes any header, sets the id and caller, and returns the caller. */
  #decodeHeader(start: number, end: number): Caller {
    const header = etcdserverpb.decodeRequestHeader(this.bytes.subarray(start, end));
    this.#id[0] = header.ID;
    if (header.username !== "" || header.authRevision !== 0) {
      this.caller = { username: header.username, authRevision: header.authRevision };
    }
    return this.caller;
  }

  #isLastCaller(start: number, end: number): boolean {
    const last = this.#callerBytes;
    if (end - start !== last.length) return false;
    const { bytes } = this;
    for (let i = 0; i < last.length; i++) if (bytes[start + i] !== last[i]) return false;
    return true;
  }

  #varint(end: number): void {
    const bytes = this.bytes;
    let low = 0;
    let high = 0;
    let position = this.#position;
    for (let shift = 0; shift < 70; shift += 7) {
      if (position >= end) throw new DecodeError("unexpected end of log entry");
      const byte = bytes[position++]!;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.#position = position;
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw new DecodeError("varint of a log entry overflows 64 bits");
  }
}

/** Tags of PutRequest. */
const KEY = 0x0a;
const VALUE = 0x12;
const LEASE = 0x18;
const PREV_KV = 0x20;
const IGNORE_VALUE = 0x28;
const IGNORE_LEASE = 0x30;

/**
 * Parses the PutRequest in `bytes[start, end)` into `put`, which then points into `bytes`. As usual
 * in protobuf, the last occurrence of a field takes precedence.
 * @throws DecodeError if the bytes are not a valid PutRequest.
 */
export function parsePut(bytes: Uint8Array, start: number, end: number, put: PutFields): void {
  put.keyBytes = put.valueBytes = bytes;
  put.keyStart = put.keyEnd = put.valueStart = put.valueEnd = start;
  put.leaseLow = put.leaseHigh = 0;
  put.wantsPrevious = put.ignoresValue = put.ignoresLease = false;
  let position = start;
  while (position < end) {
    const tag = bytes[position]!;
    if (tag !== KEY && tag !== VALUE) {
      // Most puts have only a key and a value. Other fields are rare, so they are parsed by the
      // slower generic reader.
      parsePutRest(bytes, position, end, put);
      return;
    }
    // Lengths up to 2^28 fit in four bytes. Longer messages are rejected elsewhere.
    let length = 0;
    let shift = 0;
    for (;;) {
      position++;
      if (position >= end || shift > 21) throw new DecodeError("unexpected end of message");
      const byte = bytes[position]!;
      length |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
      shift += 7;
    }
    position++;
    if (length > end - position) throw new DecodeError("unexpected end of message");
    if (tag === KEY) {
      put.keyStart = position;
      put.keyEnd = position + length;
    } else {
      put.valueStart = position;
      put.valueEnd = position + length;
    }
    position += length;
  }
}

function parsePutRest(bytes: Uint8Array, start: number, end: number, put: PutFields): void {
  const reader = new Reader(end === bytes.length ? bytes : bytes.subarray(0, end));
  reader.position = start;
  while (reader.position < end) {
    const tag = reader.tag();
    switch (tag) {
      case KEY: {
        const key = reader.bytes();
        put.keyEnd = reader.position;
        put.keyStart = reader.position - key.length;
        break;
      }
      case VALUE: {
        const value = reader.bytes();
        put.valueEnd = reader.position;
        put.valueStart = reader.position - value.length;
        break;
      }
      case LEASE: {
        const lease = reader.bigInt64();
        put.leaseLow = Number(BigInt.asIntN(32, lease));
        put.leaseHigh = Number(BigInt.asIntN(32, lease >> 32n));
        break;
      }
      case PREV_KV:
        put.wantsPrevious = reader.bool();
        break;
      case IGNORE_VALUE:
        put.ignoresValue = reader.bool();
        break;
      case IGNORE_LEASE:
        put.ignoresLease = reader.bool();
        break;
      default:
        reader.skip(tag);
    }
  }
}
