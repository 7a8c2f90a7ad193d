/** Serves DNS on this host by forwarding each query to a member. */

import { runInSlices } from "@kvorum/base";
import { formatAddress, type HostPort } from "@kvorum/catalog";
import { MemberMonitor } from "@kvorum/net";
import { referencedTimers } from "@kvorum/transport";
import { MIN_UDP_BYTES } from "../../dns/limits.ts";
import { Forwarder } from "../../dns/transport/forwarder.ts";
import { listen } from "../../dns/transport/listen.ts";
import type { Listener, Protocol, Response } from "../../dns/transport/listener.ts";
import { TcpConnections } from "../../dns/transport/tcp-listener.ts";
import { healthQuery } from "../../dns/wire/health-query.ts";
import { parseQuery } from "../../dns/wire/query.ts";
import { ResponseWriter, rcodeOf } from "../../dns/wire/response-writer.ts";
import type { Log } from "./retry.ts";

/**
 * @param isAllowed - members see the agent's address, so they cannot filter its clients.
 * @throws the system error, such as EADDRINUSE.
 */
export async function listenDnsProxy(
  address: HostPort,
  servers: readonly HostPort[],
  isAllowed: (client: string) => boolean,
  log: Log,
): Promise<Listener> {
  const monitor = new MemberMonitor({
    members: () => servers,
    async isHealthy(server): Promise<boolean | null> {
      const response = await forwarder.attempt(server, healthQuery(), "udp");
      const rcode = response && rcodeOf(response);
      return rcode === "REFUSED" ? null : rcode === "NOERROR";
    },
    onAvoided: (server) =>
      log(`DNS: avoiding ${formatAddress(server)}, which has no leader or does not respond`),
    timers: referencedTimers,
  });
  const forwarder = new Forwarder(servers, referencedTimers, monitor);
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
      timers: referencedTimers,
      runSliced: (job) => runInSlices(job, { timers: referencedTimers }),
      onDropped() {},
    },
  );
  return {
    port: listener.port,
    close() {
      monitor.close();
      forwarder.close();
      return listener.close();
    },
  };
}
