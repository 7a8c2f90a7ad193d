/** A loopback HTTP server for health checks to probe. */

import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";

export interface CheckTarget {
  readonly address: string;
  readonly port: number;
  /** The status code of the responses. If it is 0, the server does not respond. */
  status: number;
  /** The Location header of the responses. */
  location: string;
  connections: number;
  readonly requests: IncomingMessage[];
  /** Further connections are refused. */
  close(): void;
}

export async function startTarget(t: TestContext): Promise<CheckTarget> {
  const server = createServer((request, response) => {
    target.requests.push(request);
    if (target.status === 0) return;
    response.writeHead(target.status, { Location: target.location }).end("secret body");
  });
  server.on("connection", () => target.connections++);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const close = (): void => server.close().closeAllConnections();
  const address = `127.0.0.1:${port}`;
  const target: CheckTarget = {
    address,
    port,
    status: 200,
    location: "/",
    connections: 0,
    requests: [],
    close,
  };
  t.after(close);
  return target;
}
