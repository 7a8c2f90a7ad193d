/**
 * Passes a verified client's name from the TLS listener to the HTTP and gRPC servers. Reading the
 * certificate from the socket again would cost as much as verifying it.
 */

import type { Duplex } from "node:stream";

const commonNames = new WeakMap<Duplex, string>();

/** Call once the client's certificate has been verified. */
export function authorizeClient(
  socket: Duplex & { authorized: boolean },
  commonName: string,
): void {
  socket.authorized = true;
  commonNames.set(socket, commonName);
}

/** Returns the possibly empty common name of a verified client certificate, or null without one. */
export function clientCommonName(socket: Duplex): string | null {
  return commonNames.get(socket) ?? null;
}
