/** Binds TCP addresses with the rules of Go's net.Listen. */

import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";

export interface TcpAddress {
  readonly host: string;
  readonly port: number;
  readonly ipv6Only?: boolean;
}

/** Resolves with `server` when it listens. @throws the system error, such as EADDRINUSE */
export async function listening(server: Server): Promise<Server> {
  await once(server, "listening");
  server.on("error", () => {
    // A failed accept (out of file descriptors) affects only that connection.
  });
  return server;
}

/**
 * Returns the servers for an address. As in Go, `0.0.0.0` also stands for every IPv6 address.
 * IPv6 gets a second socket, because a dual-stack socket would report IPv4 clients as
 * `::ffff:a.b.c.d`.
 * @param bind - creates a server that listens on exactly the given address
 * @throws the error of `bind` for `address`
 */
export async function listenTcp(
  address: TcpAddress,
  bind: (address: TcpAddress) => Promise<Server>,
): Promise<Server[]> {
  const server = await bind(address);
  if (address.host !== "0.0.0.0") return [server];
  const { port } = server.address() as AddressInfo;
  try {
    return [server, await bind({ host: "::", port, ipv6Only: true })];
  } catch {
    // The host has no IPv6, or another listener already serves this port for IPv6.
    return [server];
  }
}
