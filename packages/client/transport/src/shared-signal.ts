/** Support for signals that cancel many operations, such as an application's shutdown signal. */

import { setMaxListeners } from "node:events";

/** Suppresses the Node.js leak warning for more than ten listeners on this signal. */
export function allowManyListeners(signal: AbortSignal): void {
  // The gRPC proxy passes a minimal signal with each call. Catching an error for it would be expensive.
  if (!("dispatchEvent" in signal)) return;
  try {
    setMaxListeners(Number.POSITIVE_INFINITY, signal);
  } catch {
    // A signal that Node.js did not create, as in a simulated browser, has no such limit.
  }
}
