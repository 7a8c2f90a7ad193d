/** Validity periods of certificates. */

export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export const DAY_MS = 86_400_000;
export const LEAF_DAYS = 365;
export const CA_DAYS = 3650;

/** A new certificate is backdated, so that a host whose clock is behind accepts it. */
const BACKDATE_MS = 3_600_000;

export function validFor(days: number, nowMs: number): Validity {
  // X.509 times have a resolution of one second.
  const startMs = Math.floor(nowMs / 1000) * 1000;
  return { notBeforeMs: startMs - BACKDATE_MS, notAfterMs: startMs + days * DAY_MS };
}

/** Returns the time at which `validFor` was called. */
export function issuedAtMs({ notBeforeMs }: Validity): number {
  return notBeforeMs + BACKDATE_MS;
}

export function lifetimeDays({ notBeforeMs, notAfterMs }: Validity): number {
  return Math.round((notAfterMs - notBeforeMs) / DAY_MS);
}

/** Returns the UTC date on which the period ends, such as `2030-01-31`. */
export function expiryDate({ notAfterMs }: Validity): string {
  return new Date(notAfterMs).toISOString().slice(0, 10);
}
