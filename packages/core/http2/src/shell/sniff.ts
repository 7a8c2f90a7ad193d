/** Detects a client's protocol from its first bytes, for ports that serve several protocols. */

import { CLIENT_PREFACE } from "../core/protocol.ts";

/** A request line that is longer than this is left to the HTTP/1 parser. */
export const MAX_REQUEST_LINE_BYTES = 4096;

/**
 * Result of protocol detection:
 * - `http2`: the bytes contain the complete client preface (HTTP/2 with prior knowledge).
 * - `http1`: the bytes contain a request line that ends in HTTP/1.0 or HTTP/1.1, or a method and
 *   the start of a long target.
 * - `more`: more bytes are needed. The caller should keep reading for at most `prefaceTimeoutMs`.
 * - `other`: the protocol is neither HTTP/2 nor HTTP/1. The caller should close the connection.
 */
export type SniffedProtocol = "http2" | "http1" | "more" | "other";

/**
 * Detects the protocol from all bytes received so far. Never needs more than
 * MAX_REQUEST_LINE_BYTES.
 */
export function sniffProtocol(bytes: Uint8Array): SniffedProtocol {
  let same = 0;
  while (
    same < bytes.length &&
    same < CLIENT_PREFACE.length &&
    bytes[same] === CLIENT_PREFACE[same]
  ) {
    same++;
  }
  if (same === CLIENT_PREFACE.length) return "http2";
  if (same === bytes.length) return "more";

  const limit = Math.min(bytes.length, MAX_REQUEST_LINE_BYTES);
  let spaces = 0;
  for (let i = 0; i < limit; i++) {
    const byte = bytes[i]!;
    if (byte === 0x0a) return isRequestLine(bytes, i) ? "http1" : "other";
    if (byte === 0x20) spaces++;
    else if (spaces === 0 && !isTokenByte(byte)) return "other";
    else if (byte < 0x20 && byte !== 0x0d) return "other";
    if (byte === 0x20 && i === 0) return "other";
  }
  if (bytes.length < MAX_REQUEST_LINE_BYTES) return "more";
  return spaces === 1 || spaces === 2 ? "http1" : "other";
}

/** Checks for `METHOD target HTTP/1.x`. `end` is the offset of the line feed. */
function isRequestLine(bytes: Uint8Array, end: number): boolean {
  if (end > 0 && bytes[end - 1] === 0x0d) end--;
  const line = Buffer.from(bytes.buffer, bytes.byteOffset, end).toString("latin1");
  return /^[^ ]+ [^ ]+ HTTP\/1\.[01]$/.test(line);
}

/** Checks whether a byte is valid in an HTTP method (RFC 9110 section 5.6.2). */
function isTokenByte(byte: number): boolean {
  return (
    (byte >= 0x41 && byte <= 0x5a) ||
    (byte >= 0x61 && byte <= 0x7a) ||
    (byte >= 0x30 && byte <= 0x39) ||
    "!#$%&'*+-.^_`|~".includes(String.fromCharCode(byte))
  );
}
