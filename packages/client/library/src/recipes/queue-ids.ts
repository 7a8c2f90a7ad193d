/**
 * An ID that the producer chooses is appended to the generated one, which keeps the queue's order
 * and is never reused. The key `ids/<chosen ID>` holds the whole ID.
 */

const SEPARATOR = "~";

export const withChosenId = (generated: string, chosen: string | undefined): string =>
  chosen == null ? generated : generated + SEPARATOR + chosen;

export function chosenIdOf(id: string): string | null {
  const at = id.indexOf(SEPARATOR);
  return at < 0 ? null : id.slice(at + 1);
}

export const indexKey = (chosen: string): string => `ids/${chosen}`;

/** The operations that release an item's chosen ID. */
export function releasingId(id: string): { delete: string }[] {
  const chosen = chosenIdOf(id);
  return chosen === null ? [] : [{ delete: indexKey(chosen) }];
}
