/**
 * Resolves host names while a member starts without data. As in etcd, a failed lookup is retried
 * every second, because members often start together with the DNS service that publishes them. All
 * names share one deadline.
 */

import { type Clock, messageOf } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import type { ResolveHost } from "../config/initial-cluster.ts";

const RETRY_MS = 1000;
/**
 * Total time for retrying lookups at startup. When this time has passed, the last error is thrown.
 */
const WAIT_LIMIT_MS = 30_000;

export interface ResolverPorts {
  readonly clock: Clock;
  /**
   * Waits between retries. The timer must keep the process alive, because there are no other active
   * handles this early in startup.
   */
  readonly pause: (durationMs: number) => Promise<void>;
  readonly log: Logger;
}

export function retryingResolver(lookup: ResolveHost, ports: ResolverPorts): ResolveHost {
  const { clock, pause, log } = ports;
  const endMs = clock.monotonicMs() + WAIT_LIMIT_MS;
  return async (host) => {
    for (;;) {
      try {
        return await lookup(host);
      } catch (error) {
        if (clock.monotonicMs() + RETRY_MS > endMs) throw error;
        log.warn("failed to resolve URL Host", {
          host,
          "retry-interval": `${RETRY_MS / 1000}s`,
          error: messageOf(error),
        });
        await pause(RETRY_MS);
      }
    }
  };
}
