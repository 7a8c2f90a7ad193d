/**
 * Client listeners for a proxy process, which runs no member itself. They use the same ports, TLS
 * settings and protocols as a member's listeners.
 */

import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { CachingResolver } from "@kvorum/net";
import { HttpPeerRequests } from "@kvorum/peer";
import type { Logger } from "@kvorum/telemetry";
import { peerSourceAddress } from "./cluster/peer-addresses.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { ProtocolServers } from "./listeners/client-listener.ts";
import { createListeners } from "./listeners/listeners.ts";
import type { CertificateExpiries } from "./tls/certificate-expiries.ts";
import { createTls } from "./tls/create-tls.ts";

export interface ClientListeners {
  /** The client for requests to members. Uses the peer TLS settings. */
  readonly peerRequests: HttpPeerRequests;
  readonly expiries: CertificateExpiries;
  /** Starts serving, including connections accepted since the ports were bound. */
  serve(servers: ProtocolServers): void;
  /** Resolves when the ports have been released. */
  close(): Promise<void>;
}

/**
 * @param maxConnections - the limit across all clients.
 * @throws if setting up TLS or binding a port fails.
 */
export async function openClientListeners(
  config: ServerConfig,
  logger: Logger,
  { maxConnections }: { readonly maxConnections: number },
): Promise<ClientListeners> {
  const ports = { clock: systemClock, timers: unreferencedTimers };
  const tls = await createTls(config, logger, ports);
  const { client, clientHttp } = createListeners(config, tls, maxConnections);
  const listeners = [...client, ...clientHttp];
  const close = async (): Promise<void> => {
    await Promise.all(listeners.map((listener) => listener.close()));
  };
  try {
    for (const listener of listeners) await listener.listen();
  } catch (error) {
    await close();
    throw error;
  }
  const peerRequests = new HttpPeerRequests({
    timers: ports.timers,
    clusterId: () => null,
    tls: tls.dialPeer,
    localAddress: peerSourceAddress(config),
    names: new CachingResolver(ports),
  });
  return {
    peerRequests,
    expiries: tls.expiries,
    serve: (servers) => {
      for (const listener of listeners) listener.serve(servers);
    },
    close: async () => {
      peerRequests.close();
      await close();
    },
  };
}
