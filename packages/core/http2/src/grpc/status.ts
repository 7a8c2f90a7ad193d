/**
 * gRPC status codes, and the header encodings of gRPC over HTTP/2 for status messages and timeouts.
 */

import { GrpcStatus } from "@kvorum/base";

export { GrpcStatus };

export const GRPC_STATUS_COUNT = 17;

const HEX = "0123456789ABCDEF";

/**
 * Encodes a `grpc-message` value as UTF-8, percent-encoding '%' and all bytes outside printable
 * ASCII.
 */
export function encodeGrpcMessage(message: string): string {
  let isPlain = true;
  for (let i = 0; i < message.length && isPlain; i++) {
    const code = message.charCodeAt(i);
    isPlain = code >= 0x20 && code <= 0x7e && code !== 0x25;
  }
  // A header value may neither begin nor end with a space.
  if (isPlain && !message.startsWith(" ") && !message.endsWith(" ")) return message;
  const bytes = Buffer.from(message, "utf8");
  let text = "";
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i]!;
    const isEdge = i === 0 || i === bytes.length - 1;
    const isKept = byte >= 0x20 && byte <= 0x7e && byte !== 0x25 && !(byte === 0x20 && isEdge);
    text += isKept ? String.fromCharCode(byte) : `%${HEX[byte >>> 4]!}${HEX[byte & 15]!}`;
  }
  return text;
}

/**
 * Decodes a `grpc-message` value. A '%' that does not start a valid escape is kept, as the protocol
 * requires.
 */
export function decodeGrpcMessage(value: string): string {
  if (!value.includes("%")) return Buffer.from(value, "latin1").toString("utf8");
  const bytes = new Uint8Array(value.length);
  let length = 0;
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if (code === 0x25) {
      const digits = value.slice(i + 1, i + 3);
      if (/^[0-9a-fA-F]{2}$/.test(digits)) {
        bytes[length++] = Number.parseInt(digits, 16);
        i += 2;
        continue;
      }
    }
    bytes[length++] = code;
  }
  return Buffer.from(bytes.subarray(0, length)).toString("utf8");
}

const UNIT_MS: ReadonlyMap<string, number> = new Map([
  ["H", 3_600_000],
  ["M", 60_000],
  ["S", 1_000],
  ["m", 1],
  ["u", 1e-3],
  ["n", 1e-6],
]);

/**
 * Parses a `grpc-timeout` value. Returns milliseconds, or an error message if the value is invalid.
 */
export function parseGrpcTimeout(value: string): number | string {
  if (value.length < 2) return `transport: timeout string is too short: ${quoted(value)}`;
  if (value.length > 9) return `transport: timeout string is too long: ${quoted(value)}`;
  const unitMs = UNIT_MS.get(value[value.length - 1]!);
  if (unitMs === undefined) {
    return `transport: timeout unit is not recognized: ${quoted(value)}`;
  }
  let amount = 0;
  for (let i = 0; i < value.length - 1; i++) {
    const digit = value.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) {
      return `strconv.ParseUint: parsing ${quoted(value.slice(0, -1))}: invalid syntax`;
    }
    amount = amount * 10 + digit;
  }
  return amount * unitMs;
}

/** Formats milliseconds as a `grpc-timeout` value of at most eight digits, rounding up. */
export function encodeGrpcTimeout(timeoutMs: number): string {
  if (timeoutMs <= 0) return "0n";
  const micros = Math.ceil(timeoutMs * 1000);
  if (micros < 100_000_000) return `${micros}u`;
  const millis = Math.ceil(timeoutMs);
  if (millis < 100_000_000) return `${millis}m`;
  const seconds = Math.ceil(timeoutMs / 1000);
  if (seconds < 100_000_000) return `${seconds}S`;
  return `${Math.min(99_999_999, Math.ceil(timeoutMs / 3_600_000))}H`;
}

/** Quotes a string like Go's %q, for the bytes that can appear in a header value. */
export function quoted(value: string): string {
  let text = '"';
  for (let i = 0; i < value.length; i++) {
    const char = value[i]!;
    const code = value.charCodeAt(i);
    if (char === '"' || char === "\\") text += `\\${char}`;
    else if (char === "\t") text += "\\t";
    else if (code < 0x20 || code >= 0x7f) text += `\\x${code.toString(16).padStart(2, "0")}`;
    else text += char;
  }
  return `${text}"`;
}
