/** The ports of other extensions' listeners, which the probe allow list treats as member ports. */

import { type ExtensionHost, SharedKey } from "@kvorum/server/extension";

const LISTENER_PORT = new SharedKey<number>("listener port");

/** Call it from `start`. */
export function declareListenerPort(host: Pick<ExtensionHost, "provide">, port: number): void {
  host.provide(LISTENER_PORT, port);
}

export function listenerPorts(host: Pick<ExtensionHost, "provided">): readonly number[] {
  return host.provided(LISTENER_PORT);
}
