/** Recognizes the keys of the library's `Queue`. Its `queue-storage.ts` defines the layout. */

/** An item's ID consists of a priority, a revision and a UUID. */
const ITEM_KEY =
  /\/(?:items|claims|attempts|dead|dead-attempts)\/\d{5}-\d{16}-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;

/**
 * @param values - the key's value in each of the compared states, if it exists there. The name of a
 * queue's fence is an ordinary word, so it is recognized only if its value is empty.
 */
export function isQueueKey(
  key: string,
  ...values: (string | Uint8Array | null | undefined)[]
): boolean {
  return ITEM_KEY.test(key) || (key.endsWith("/fence") && values.every((one) => !one?.length));
}
