/** Starts an in-process server with support for cluster discovery. */

import { extensions } from "@kvorum/features";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import {
  type RunningServer,
  type ServerConfig,
  type ServerDependencies,
  startServer,
} from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

/** Like startServer() of `@kvorum/server`, with discovery support. */
export function startWithDiscovery(
  config: ServerConfig,
  log: Logger,
  ports: Pick<ServerDependencies, "awaitingLeader"> = {},
): Promise<RunningServer> {
  return startServer(config, log, {
    ...ports,
    extensions,
    clock: systemClock,
    timers: unreferencedTimers,
    // Loaded lazily, because few startups need discovery.
    discover: async (...requested) => (await import("./discover.ts")).discover(...requested),
  });
}
