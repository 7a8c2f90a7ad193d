/** Validates what the user types about a lease. */

export const LEASE_ID = /^[0-9a-f]{1,16}$/i;

export const TTL_HINT = "Seconds, or a duration such as 30s, 5m, 1h30m or 7d.";

/** Converts typed text to a duration of the API, which has no unit for days. */
export const ttlOf = (text: string): string =>
  text
    .trim()
    .replace(/^(\d{1,5}(?:\.\d{1,3})?)d/, (_, days) => `${Number((24 * days).toFixed(3))}h`);

export const isTtl = (text: string): boolean =>
  /^(\d{1,9}|(\d{1,9}(\.\d{1,3})?(ms|s|m|h)){1,4})$/.test(ttlOf(text)) && /[1-9]/.test(text);
