/** Size limits for imports and for the console's bulk operations, which are held in memory. */

export const BULK_KEYS = 50_000;
export const BULK_BYTES = 64 << 20;
/** An export is larger than its data, because of base64 and escapes. */
export const IMPORT_BYTES = 3 * BULK_BYTES;

export const TOO_MANY_KEYS = `An import is limited to ${BULK_KEYS} keys. Split it by prefix.`;
