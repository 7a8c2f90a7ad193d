/** Size limits for imports and for the console's bulk operations, which are held in memory. */

export const BULK_KEYS = 50_000;
export const BULK_BYTES = 64 << 20;
/** An export is larger than its data, because of base64 and escapes. */
export const IMPORT_BYTES = 3 * BULK_BYTES;

export const TOO_MANY_KEYS = `An import is limited to ${BULK_KEYS} keys. Split it by prefix.`;
export const TOO_MANY_BYTES = `An import is limited to ${IMPORT_BYTES >> 20} MiB. Split it by prefix.`;

export const MAX_LINES = 4_000_000;
/** Bounds a syntax tree. An entry has about ten tokens. */
export const MAX_TOKENS = 20 * BULK_KEYS;
export const TOO_MANY_TOKENS = `YAML and JSON are limited to ${MAX_TOKENS} tokens, such as names, values and punctuation. Split the file.`;
/** Decoding a value takes many times its size in memory. etcd recommends requests of at most 10 MiB. */
export const VALUE_BYTES = 16 << 20;
export const TOO_LARGE = `has a value of more than ${VALUE_BYTES >> 20} MiB; split it`;
