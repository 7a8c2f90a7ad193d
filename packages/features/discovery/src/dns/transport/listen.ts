/** Binds one entry of `--listen-dns-urls`. */

import { PORT_ATTEMPTS } from "../limits.ts";
import type { Responder } from "../responder.ts";
import type { ListenAddress } from "../settings.ts";
import type { Listener } from "./listener.ts";
import { listenTcp, type TcpListenerOptions } from "./tcp-listener.ts";
import { listenUdp } from "./udp-listener.ts";

export interface ListenOptions extends Omit<TcpListenerOptions, "host" | "port" | "respond"> {
  readonly responder: Pick<Responder, "respond">;
}

/** @throws the system error, such as EADDRINUSE. Nothing stays bound in that case. */
export async function listen(address: ListenAddress, options: ListenOptions): Promise<Listener> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await listenOnSamePort(address, options);
    } catch (error) {
      // The port that the system picks for UDP may be in use for TCP.
      const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
      if (!isTaken || address.port !== 0 || attempt === PORT_ATTEMPTS) throw error;
    }
  }
}

async function listenOnSamePort(
  { host, port, protocols }: ListenAddress,
  options: ListenOptions,
): Promise<Listener> {
  const listeners: Listener[] = [];
  const close = async (): Promise<void> => {
    await Promise.all(listeners.map((listener) => listener.close()));
  };
  try {
    for (const protocol of protocols) {
      const listener = await (protocol === "udp" ? listenUdp : listenTcp)({
        ...options,
        host,
        port: listeners[0]?.port ?? port,
        respond: (message, client) => options.responder.respond(message, protocol, client),
      });
      listeners.push(listener);
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { port: listeners[0]!.port, close };
}
