/** The ports of other extensions' listeners, which the probe allow list treats as member ports. */

import type { ExtensionHost } from "@kvorum/server-core/extension";

const TOPIC = "catalog/listener-port";

/** Call it from `start`. */
export function declareListenerPort(host: Pick<ExtensionHost, "provide">, port: number): void {
  host.provide(TOPIC, port);
}

export function listenerPorts(host: Pick<ExtensionHost, "provided">): readonly number[] {
  return host.provided(TOPIC) as readonly number[];
}
