/**
 * Parses the envelope of a log entry's InternalRaftRequest in place: the request type, its byte
 * range and the caller (docs/spec/apply.md 1 and 2). The inner request is decoded when it is
 * applied; a put is never decoded into an object.
 *
 * A bare v2 Request, written by releases up to 3.5, is recognized by the method name in field 2,
 * which no InternalRaftRequest has.
 */

import { bytesToLatin1, EMPTY_BYTES } from "@kvorum/base";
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

/** A single instance suffices because parsing is synchronous. */
const reader = new Reader(EMPTY_BYTES);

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
    reader.reset(bytes, 0, bytes.length);
    let ownIdLow = 0;
    let ownIdHigh = 0;
    while (reader.position < bytes.length) {
      const tag = reader.uint32();
      const wireType = tag & 7;
      if (tag === ID_TAG) {
        reader.varint();
        ownIdLow = reader.low;
        ownIdHigh = reader.high;
        continue;
      }
      if (wireType === 0) {
        reader.varint();
        continue;
      }
      if (wireType !== 2 || tag < 8) throw new DecodeError(`log entry with tag ${tag}`);
      const end = reader.packedEnd();
      const start = reader.position;
      reader.position = end;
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
      reader.reset(bytes, start + 1, end);
      reader.varint();
      const { low, high, position: callerStart } = reader;
      reader.reset(bytes, end, bytes.length);
      // Fast path. Without auth, the header holds only the id. With auth, the caller is often the
      // same as in the previous entry.
      const isKnown = callerStart === end || this.#isLastCaller(callerStart, end);
      if (isKnown) {
        this.#idWords[0] = low;
        this.#idWords[1] = high;
        if (callerStart < end) this.caller = this.#lastCaller;
        return;
      }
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
  reader.reset(bytes, start, end);
  while (reader.position < end) {
    const tag = reader.tag();
    switch (tag) {
      case KEY:
        put.keyEnd = reader.packedEnd();
        put.keyStart = reader.position;
        reader.position = put.keyEnd;
        break;
      case VALUE:
        put.valueEnd = reader.packedEnd();
        put.valueStart = reader.position;
        reader.position = put.valueEnd;
        break;
      case LEASE:
        reader.varint();
        put.leaseLow = reader.low | 0;
        put.leaseHigh = reader.high | 0;
        break;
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
