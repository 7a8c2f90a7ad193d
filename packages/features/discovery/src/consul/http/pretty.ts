import { parse, stringify } from "lossless-json";

/**
 * Formats JSON for `?pretty`. The flags of a key have 64 bits, which the much faster built-in parser
 * would round.
 */
export function indent(json: string): string {
  const hasLargeFlags = /"Flags":\d{16}/.test(json);
  return hasLargeFlags
    ? stringify(parse(json), null, 4)!
    : JSON.stringify(JSON.parse(json), null, 4);
}
