/**
 * Key range helpers. A range is [key, end). If the end is a single zero byte, the range is
 * unbounded.
 */

export const OPEN_END: Uint8Array = Uint8Array.of(0);

export const WHOLE_KEYSPACE: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } = {
  key: Uint8Array.of(0),
  rangeEnd: OPEN_END,
};
