/**
 * Finds free TCP ports for servers that must know their port before they start. The ports are below
 * the ephemeral range, so that an outgoing connection cannot take one before the server binds it.
 */

import { createServer, type Server } from "node:net";

export interface PortRange {
  readonly first: number;
  /** Exclusive. */
  readonly end: number;
}

/** Linux's ephemeral ports start at 32768. Those of other systems start higher. */
const DEFAULT_RANGE: PortRange = { first: 10_240, end: 32_768 };
const MAX_ATTEMPTS = 100;

/** Returns `count` distinct ports that are free on the loopback interface. */
export async function freePorts(
  count: number,
  { first, end }: PortRange = DEFAULT_RANGE,
): Promise<number[]> {
  const servers: Server[] = [];
  try {
    const ports: number[] = [];
    for (let attempt = 1; ports.length < count; attempt++) {
      const server = createServer();
      const port = first + Math.floor(Math.random() * (end - first));
      try {
        await listen(server, port);
        servers.push(server);
        ports.push(port);
      } catch (error) {
        const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
        if (!isTaken || attempt >= count + MAX_ATTEMPTS) throw error;
      }
    }
    return ports;
  } finally {
    await Promise.all(servers.map(close));
  }
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host: "127.0.0.1", port }, resolve);
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
  });
}
