/** Validates what the user types about a lease. */

export const LEASE_ID = /^[0-9a-f]{1,16}$/i;

export const TTL_HINT = "Seconds, or a duration such as 30s, 5m or 1h30m.";

export const isTtl = (text: string): boolean =>
  /^(\d{1,9}|(\d{1,9}(\.\d{1,3})?(ms|s|m|h)){1,4})$/.test(text) && /[1-9]/.test(text);
