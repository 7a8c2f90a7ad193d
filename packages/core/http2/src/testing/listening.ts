/** A real server on an ephemeral port, for tests of the socket layer. */

import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { createServer as createTlsServer, type TlsOptions } from "node:tls";
import { authorizeClient } from "@kvorum/net";
import { Http2Server, type Http2ServerOptions } from "../shell/server.ts";

export interface Listening {
  readonly http2: Http2Server;
  readonly port: number;
  /** Shuts the server down and closes its port. */
  close(): Promise<void>;
}

/** Returns a `listen` whose plaintext sockets pass through `wrap`. */
export function listenWith(wrap: (socket: Socket) => Duplex): typeof listen {
  return (options, tls) => listen(options, tls, wrap);
}

export async function listen(
  options: Http2ServerOptions,
  tls?: TlsOptions,
  wrap = (socket: Socket): Duplex => socket,
): Promise<Listening> {
  const http2 = new Http2Server(options);
  const server: Server =
    tls === undefined
      ? createServer((socket) => http2.accept(wrap(socket), null))
      : createTlsServer({ ALPNProtocols: ["h2"], ...tls }, (socket) => {
          if (socket.authorized)
            authorizeClient(socket, String(socket.getPeerCertificate().subject?.CN ?? ""));
          http2.accept(socket, null);
        });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    http2,
    port: (server.address() as AddressInfo).port,
    close: async () => {
      server.close();
      await http2.shutdown(100);
    },
  };
}
