import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { pprof } from "@kvorum/pprof";
import {
  type Logger,
  type RunningServer,
  type ServerConfig,
  type ServerDependencies,
  startServer as start,
} from "@kvorum/server-core";
import { tracing } from "@kvorum/tracing";

/**
 * Opens the member and resolves when it is serving clients.
 *
 * Applications written for the first release pass no extensions, but expect etcd's flags to work.
 * They get the extensions that implement `--enable-pprof` and `--enable-distributed-tracing`.
 *
 * @throws StartRefused (logged), or the error from opening the disk or binding a port.
 */
export function startServer(
  config: ServerConfig,
  logger: Logger,
  dependencies: ServerDependencies = { clock: systemClock, timers: unreferencedTimers },
): Promise<RunningServer> {
  const extensions = dependencies.extensions ?? [tracing, pprof];
  return start(config, logger, { ...dependencies, extensions });
}
