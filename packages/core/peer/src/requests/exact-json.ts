/**
 * JSON with 64-bit integers, such as member IDs, which a double would round.
 * docs/spec/peer-protocol.md 8.1 and 13.
 */

import { parse } from "lossless-json";

/**
 * Matches at most 20 digits, which is enough for any 64-bit integer. Converting a much longer
 * literal to bigint would be slow.
 */
const INTEGER = /^-?[0-9]{1,20}$/;

/** Like JSON.parse, but integers are bigint. The caller checks the shape. @throws SyntaxError */
export function parseExactJson(text: string): unknown {
  return parse(text, null, {
    parseNumber: (literal) => (INTEGER.test(literal) ? BigInt(literal) : Number(literal)),
    onDuplicateKey: ({ newValue }) => newValue,
  });
}

/** Parses decimal digits as an unsigned 64-bit integer; returns null if invalid. */
export function parseUint64(digits: string): bigint | null {
  if (!/^[0-9]{1,20}$/.test(digits)) return null;
  const value = BigInt(digits);
  return value < 1n << 64n ? value : null;
}
