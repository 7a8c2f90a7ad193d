/** Starts a server in this process that can also find its cluster by discovery. */

import { extensions } from "@kvorum/extensions";
import { systemClock, systemTimers } from "@kvorum/http2";
import { type Ports, type RunningServer, type ServerConfig, startServer } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

/** As startServer() of `@kvorum/server`. */
export function startWithDiscovery(
  config: ServerConfig,
  log: Logger,
  ports: Pick<Ports, "awaitingLeader"> = {},
): Promise<RunningServer> {
  return startServer(config, log, {
    ...ports,
    extensions,
    clock: systemClock,
    timers: systemTimers,
    // Loaded where it is needed: few starts are.
    discover: async (...asked) => (await import("./discover.ts")).discover(...asked),
  });
}
