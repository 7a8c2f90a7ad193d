/** Recognizes the keys of the library's `Queue`. Its `queue-storage.ts` defines the layout. */

import { fromBytes } from "./bytes.ts";

/** An item's ID consists of a priority, a revision, a UUID, and the ID that its producer has chosen, if any. */
const ID = /\d{5}-\d{16}-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/.source;
const ITEM_KEY = RegExp(`/(?:items|claims|attempts|dead|dead-attempts)/${ID}(?:~|$)`);
const INDEX_VALUE = RegExp(`^${ID}~`);

/**
 * @param values - the key's value in each of the compared states, if it exists there. The name of a
 * queue's fence is an ordinary word, so it is recognized only if its value is empty.
 */
export function isQueueKey(
  key: string,
  ...values: (string | Uint8Array | null | undefined)[]
): boolean {
  const isIndexValue = (one: (typeof values)[number]) =>
    one != null && INDEX_VALUE.test(typeof one === "string" ? one : fromBytes(one));
  if (key.includes("/ids/") && values.some(isIndexValue)) return true;
  return ITEM_KEY.test(key) || (key.endsWith("/fence") && values.every((one) => !one?.length));
}
