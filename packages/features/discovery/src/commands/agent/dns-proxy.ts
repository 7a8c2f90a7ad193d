/** Serves DNS on this host by forwarding each query to a member. */

import { setImmediate as nextIteration } from "node:timers/promises";
import type { HostPort } from "@kvorum/catalog";
import { systemTimers } from "@kvorum/client";
import { MIN_UDP_BYTES } from "../../dns/limits.ts";
import { Forwarder } from "../../dns/transport/forwarder.ts";
import { listen } from "../../dns/transport/listen.ts";
import type { Listener, Protocol, Response } from "../../dns/transport/listener.ts";
import { TcpConnections } from "../../dns/transport/tcp-listener.ts";
import { parseQuery } from "../../dns/wire/query.ts";
import { ResponseWriter } from "../../dns/wire/response-writer.ts";

/**
 * @param isAllowed - members see the agent's address, so they cannot filter its clients.
 * @throws the system error, such as EADDRINUSE.
 */
export async function listenDnsProxy(
  address: HostPort,
  servers: readonly HostPort[],
  isAllowed: (client: string) => boolean,
): Promise<Listener> {
  const forwarder = new Forwarder(servers, systemTimers);
  const respond = (message: Buffer, protocol: Protocol, client: string): Response => {
    const query = parseQuery(message);
    if (query === null) return null;
    const error = isAllowed(client) ? query.error : "REFUSED";
    if (error !== null) return new ResponseWriter(query, MIN_UDP_BYTES).finish(error);
    return forwarder
      .forward(query, protocol, client)
      .then((response) => response ?? new ResponseWriter(query, MIN_UDP_BYTES).finish("SERVFAIL"));
  };
  const listener = await listen(
    { ...address, protocols: ["udp", "tcp"] },
    {
      responder: { respond },
      connections: new TcpConnections(() => {}),
      isAllowed,
      timers: systemTimers,
      async runSliced(job) {
        while (job.next().done !== true) await nextIteration();
      },
      onDropped() {},
    },
  );
  return {
    port: listener.port,
    close() {
      forwarder.close();
      return listener.close();
    },
  };
}
