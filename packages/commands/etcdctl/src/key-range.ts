/**
 * Key range helpers. A range is [key, end). If the end is a single zero byte, the range is
 * unbounded.
 */

export const OPEN_END: Uint8Array = Uint8Array.of(0);

export const WHOLE_KEYSPACE: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } = {
  key: Uint8Array.of(0),
  rangeEnd: OPEN_END,
};

/**
 * Returns the smallest key greater than every key with this prefix, or OPEN_END if no such key
 * exists.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    if (prefix[i]! < 0xff) {
      const end = prefix.slice(0, i + 1);
      end[i]!++;
      return end;
    }
  }
  return OPEN_END;
}
