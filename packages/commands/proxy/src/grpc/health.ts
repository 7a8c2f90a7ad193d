/** Health checks for the cluster and for the proxy itself. See docs/spec/proxies.md 2.1. */

import { utf8ToBytes } from "@kvorum/base";
import { type Client, ClientError, kv, WatchConnection } from "@kvorum/transport";

export interface Health {
  readonly health: "true" | "false";
  readonly reason: string;
}

const GET_TIMEOUT_MS = 1000;
const WATCH_TIMEOUT_MS = 3000;
/** The key that probes read. It does not need to exist. */
const PROBE_KEY = utf8ToBytes("a");

/** Checks the cluster with a quorum read. A permission error is also treated as healthy. */
export async function checkCluster(client: Client): Promise<Health> {
  try {
    await client.unary(kv.range, { key: PROBE_KEY }, { timeoutMs: GET_TIMEOUT_MS });
    return { health: "true", reason: "" };
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === "PermissionDenied" || error.code === "UserEmpty") {
      return { health: "true", reason: "" };
    }
    return { health: "false", reason: `GET ERROR:${error.message}` };
  }
}

/** @param own - a client for the proxy's advertised address; null if there is none */
export async function checkProxy(own: Client | null): Promise<Health> {
  if (own === null) return { health: "false", reason: "no connection to proxy" };
  const health = await checkCluster(own);
  if (health.health === "false") return health;
  const connection = new WatchConnection(own, { requireLeader: false, yieldsCreation: true });
  try {
    const watch = connection.watch({ key: PROBE_KEY });
    const isCreated = await Promise.race([
      firstOf(watch),
      new Promise<false>((resolve) => {
        setTimeout(() => resolve(false), WATCH_TIMEOUT_MS).unref();
      }),
    ]);
    return isCreated ? health : { health: "false", reason: "WATCH TIMEOUT" };
  } finally {
    connection.close();
  }
}

async function firstOf(watch: AsyncIterable<unknown>): Promise<boolean> {
  for await (const _response of watch) return true;
  return false;
}
