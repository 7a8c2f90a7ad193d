/**
 * Parses and validates a query (RFC 1035, 4.1; RFC 6891 for EDNS0). The parser never throws,
 * whatever the input.
 */

import { type DecodedPacket, decode } from "dns-packet";
import { MAX_QUERY_BYTES, MAX_QUERY_RECORDS } from "../limits.ts";

export const HEADER_BYTES = 12;
const MAX_LABEL_BYTES = 63;
const TYPE_AND_CLASS_BYTES = 4;
const QR_BIT = 0x80;
const RD_BIT = 0x01;
const OPCODE_BITS = 0x78;

export interface Question {
  /** In lower case, with one character per byte. A label may contain a dot. */
  readonly labels: readonly string[];
  /** A mnemonic such as `SRV`. */
  readonly type: string;
  readonly isInternetClass: boolean;
  /** The offset in the message at which the question ends. */
  readonly end: number;
}

export interface Edns {
  readonly udpPayloadBytes: number;
  /** The DO bit, which a response must copy (RFC 3225, 3). */
  readonly acceptsDnssec: boolean;
}

export type Query = { readonly message: Buffer; readonly edns: Edns | null } & (
  | { readonly error: null; readonly question: Question }
  | { readonly error: "FORMERR" | "NOTIMP" | "BADVERS"; readonly question: Question | null }
);

/**
 * Parses a query. Returns null if the message has no header or is itself a response. The server
 * must not reply to such a message.
 */
export function parseQuery(message: Buffer): Query | null {
  if (message.length < HEADER_BYTES || (message[2]! & QR_BIT) !== 0) return null;
  const isStandard = (message[2]! & OPCODE_BITS) === 0;
  const packet = decodeBounded(message);
  const question = packet === null ? null : questionOf(message, packet);
  const [opt, secondOpt] = packet?.additionals?.filter((record) => record.type === "OPT") ?? [];
  const edns =
    opt === undefined ? null : { udpPayloadBytes: opt.udpPayloadSize, acceptsDnssec: opt.flag_do };
  if (!isStandard) return { message, edns, question, error: "NOTIMP" };
  if (question === null || secondOpt !== undefined || (opt !== undefined && opt.name !== ".")) {
    return { message, edns, question, error: "FORMERR" };
  }
  if (opt !== undefined && opt.ednsVersion !== 0) {
    return { message, edns, question, error: "BADVERS" };
  }
  return { message, edns, question, error: null };
}

export const isRecursionDesired = ({ message }: Query): boolean => (message[2]! & RD_BIT) !== 0;

/**
 * Checks the limits before decoding, because decoding many records with chains of compression
 * pointers takes quadratic time.
 */
function decodeBounded(message: Buffer): DecodedPacket | null {
  const records = message.readUInt16BE(6) + message.readUInt16BE(8) + message.readUInt16BE(10);
  const isBounded = message.length <= MAX_QUERY_BYTES && records <= MAX_QUERY_RECORDS;
  if (!isBounded || message.readUInt16BE(4) > 1) return null;
  try {
    return decode(message);
  } catch {
    // The library throws for any malformed input, and the caller responds with FORMERR.
    return null;
  }
}

/**
 * Returns the question. Reads the labels from the raw message, because dns-packet joins them with
 * dots and decodes them as UTF-8.
 */
function questionOf(message: Buffer, packet: DecodedPacket): Question | null {
  const question = packet.questions?.[0];
  if (question === undefined) return null;
  const labels: string[] = [];
  let offset = HEADER_BYTES;
  for (let length = message[offset++]!; length !== 0; length = message[offset++]!) {
    // A compression pointer in the first name could only point into the header.
    if (length > MAX_LABEL_BYTES) return null;
    labels.push(message.toString("latin1", offset, offset + length).toLowerCase());
    offset += length;
  }
  const isInternetClass = question.class === "IN" || question.class === "ANY";
  return { labels, type: question.type, isInternetClass, end: offset + TYPE_AND_CLASS_BYTES };
}
