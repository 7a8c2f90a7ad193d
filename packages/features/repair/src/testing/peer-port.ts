/** The responses that `kvorum repair` reads from the peer port of a running member. */

import { once } from "node:events";
import { createServer } from "node:http";
import type { raftpb } from "@kvorum/proto";
import { CLUSTER_ID } from "./history.ts";

/** Returns a function that stops the server. */
export async function servePeerPort(
  url: string,
  last: raftpb.Entry,
  hasQuorum: boolean,
): Promise<() => Promise<void>> {
  const server = createServer((request, response) => {
    response.setHeader("X-Etcd-Cluster-ID", CLUSTER_ID.toString(16));
    if (request.url === "/downgrade/enabled" && !hasQuorum) response.statusCode = 500;
    response.end(JSON.stringify({ lastIndex: last.Index, lastTerm: last.Term }));
  });
  await once(server.listen(Number(new URL(url).port), "127.0.0.1"), "listening");
  return async () => {
    server.closeAllConnections();
    await once(server.close(), "close");
  };
}
