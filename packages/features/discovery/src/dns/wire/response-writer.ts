/**
 * Assembles a response from encoded records, in section order and within a size limit. The question
 * is copied from the query byte for byte, because resolvers that randomize the case of the name
 * accept only an exact match.
 */

import { ADVERTISED_UDP_BYTES, MAX_TCP_BYTES } from "../limits.ts";
import { HEADER_BYTES, type Query } from "./query.ts";
import type { DnsRecord } from "./records.ts";

export const rcodes = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;

export type Rcode = keyof typeof rcodes;

/** Returns the response code in the header of a message. Unknown codes are reported as SERVFAIL. */
export function rcodeOf(response: Buffer): Rcode {
  const names = Object.keys(rcodes) as Rcode[];
  return names.find((name) => rcodes[name] === (response[3]! & 0xf)) ?? "SERVFAIL";
}

export const isTruncated = (response: Buffer): boolean => (response.readUInt16BE(2) & TC) !== 0;

/** The position of each section's record count in the header. */
const countOffsets = { answer: 6, authority: 8, additional: 10 } as const;

export type Section = keyof typeof countOffsets;

const QR = 0x8000;
const AA = 0x0400;
const TC = 0x0200;
const RA = 0x0080;
/** The header bits that are copied from the query: the opcode, RD and CD. */
const COPIED_FLAGS = 0x7910;
const POINTER = 0xc000;
const MAX_POINTER_OFFSET = 0x3fff;
const OPT_TYPE = 41;
const OPT_BYTES = 11;
const OPT_DO = 0x8000;

/** Responses are written synchronously, one at a time, so all writers share this buffer. */
const buffer = Buffer.alloc(MAX_TCP_BYTES);

export class ResponseWriter {
  isAuthoritative = false;
  isTruncated = false;
  isRecursionAvailable = false;
  readonly #query: Query;
  readonly #limit: number;
  #length: number;

  constructor(query: Query, maxBytes: number) {
    this.#query = query;
    this.#limit = maxBytes - (query.edns === null ? 0 : OPT_BYTES);
    this.#length = query.question?.end ?? HEADER_BYTES;
    query.message.copy(buffer, 0, 0, this.#length);
    buffer.fill(0, 4, HEADER_BYTES);
    buffer.writeUInt16BE(query.question === null ? 0 : 1, 4);
  }

  /**
   * Appends a record. Returns the offset of `record.bytes` in the message, or -1 if it does not fit.
   * @param owner - the offset of the owner name, which must already be in the message.
   */
  add(section: Section, owner: number, record: DnsRecord): number {
    const offset = this.#length + 2;
    if (offset + record.bytes.length > this.#limit || owner > MAX_POINTER_OFFSET) return -1;
    buffer.writeUInt16BE(POINTER | owner, this.#length);
    buffer.set(record.bytes, offset);
    this.#length = offset + record.bytes.length;
    this.#count(section);
    return offset;
  }

  finish(rcode: Rcode): Buffer {
    const { edns, message } = this.#query;
    const code = rcodes[rcode];
    const flags = QR | (this.isAuthoritative ? AA : 0) | (this.isTruncated ? TC : 0) | (code & 0xf);
    const copied = message.readUInt16BE(2) & COPIED_FLAGS;
    buffer.writeUInt16BE(flags | (this.isRecursionAvailable ? RA : 0) | copied, 2);
    if (edns !== null) {
      const start = this.#length;
      this.#length += OPT_BYTES;
      buffer.fill(0, start, this.#length);
      buffer.writeUInt16BE(OPT_TYPE, start + 1);
      buffer.writeUInt16BE(ADVERTISED_UDP_BYTES, start + 3);
      buffer.writeUInt8(code >> 4, start + 5);
      buffer.writeUInt16BE(edns.acceptsDnssec ? OPT_DO : 0, start + 7);
      this.#count("additional");
    }
    const response = Buffer.allocUnsafe(this.#length);
    buffer.copy(response, 0, 0, this.#length);
    return response;
  }

  #count(section: Section): void {
    const offset = countOffsets[section];
    buffer.writeUInt16BE(buffer.readUInt16BE(offset) + 1, offset);
  }
}
