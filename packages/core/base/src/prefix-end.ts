/** The upper bound of the keys with a prefix. The console imports this file, so it imports nothing. */

/** Returns the smallest key after all keys that start with `prefix`, or null if there is none. */
export function keyAfterPrefix(prefix: Uint8Array): Uint8Array | null {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last < 0) return null;
  const end = Uint8Array.from(prefix.subarray(0, last + 1));
  end[last]!++;
  return end;
}

/** Returns the `range_end` that selects `prefix`. A single zero byte means no upper bound. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  return keyAfterPrefix(prefix) ?? Uint8Array.of(0);
}
