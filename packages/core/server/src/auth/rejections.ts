/** Converts the errors of auth checks to results. */

import { RequestError } from "@kvorum/proto";

/** Returns the result of `check`, or null if it throws a RequestError. */
export function unlessRejected<T>(check: () => T): T | null {
  try {
    return check();
  } catch (error) {
    if (error instanceof RequestError) return null;
    throw error;
  }
}

/** Whether `check` returns without a RequestError. */
export function isPermitted(check: () => void): boolean {
  return unlessRejected(check) !== null;
}
