/**
 * Ports for the servers of a test. A port looks free while its member is stopped, so each port is
 * also reserved against all other test processes until this process exits.
 *
 * An unrelated process can still take a port before the caller binds it. The member then reports the
 * bind failure, and MemberProcess retries with new ports.
 */

import { createServer } from "node:net";
import { type PortRange, freePorts as unusedPorts } from "../system/free-ports.ts";

export async function freePorts(count: number, range?: PortRange): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    for (const port of await unusedPorts(count - ports.length, range)) {
      if (await reservePort(port)) ports.push(port);
    }
  }
  return ports;
}

/**
 * Returns false if the port is already reserved. The reservation is an abstract Unix socket, which
 * the kernel releases when the process exits. Only Linux has those.
 */
export function reservePort(port: number): Promise<boolean> {
  if (process.platform !== "linux") return Promise.resolve(true);
  return new Promise((resolve, reject) => {
    createServer()
      .once("error", (error: NodeJS.ErrnoException) =>
        error.code === "EADDRINUSE" ? resolve(false) : reject(error),
      )
      .listen(`\0kvorum-test-port-${port}`, () => resolve(true))
      .unref();
  });
}
