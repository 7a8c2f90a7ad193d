/** Orders keys and encodes them in URLs. Strings hold bytes as in `@kvorum/key-formats`. */

import { keyAfterPrefix } from "@kvorum/base/prefix-end";
import { fromBytes, fromLatin1, toBytes, toLatin1 } from "@kvorum/key-formats/bytes";

/**
 * Compares keys in the server's byte order. JavaScript's `<` compares UTF-16 code units, which can
 * give a different order.
 */
export function compareKeys(a: string, b: string): number {
  if (/[\ud800-\udfff]/.test(a + b)) [a, b] = [toLatin1(toBytes(a)), toLatin1(toBytes(b))];
  return Number(a > b) - Number(a < b);
}

/** The smallest key after all keys that start with `prefix`, or undefined if there is none. */
export function prefixEnd(prefix: string): string | undefined {
  const end = keyAfterPrefix(toBytes(prefix));
  return end === null ? undefined : fromBytes(end);
}

/** Encodes a query value. Slashes stay readable. */
export function percentEncode(text: string): string {
  return toLatin1(toBytes(text)).replace(
    /[^\w.~/:@-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}

export function percentDecode(encoded: string): string {
  const latin1 = toLatin1(toBytes(encoded.replaceAll("+", " "))).replace(
    /%([0-9a-f]{2})/gi,
    (_escape, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)),
  );
  return fromBytes(fromLatin1(latin1));
}

export type Query = {
  readonly [name: string]: string | number | boolean | undefined | readonly string[];
};

/** Returns "" or a string that starts with "?". Undefined parameters are omitted. */
export function queryString(query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values ?? []].flat().map((value) => `${name}=${percentEncode(String(value))}`),
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}
