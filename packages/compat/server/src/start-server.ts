/**
 * Backward compatibility for applications that were written against the first release of
 * `@kvorum/server`.
 */

import { systemClock, systemTimers } from "@kvorum/http2";
import type { Bootstrap, BootstrapMember } from "@kvorum/member";
import type { Logger } from "@kvorum/telemetry";
import { newBootstrap } from "./cluster/bootstrap.ts";
import type { ServerConfig } from "./config/server-config.ts";
import type { Extension } from "./extensions/extension.ts";
import { type RunningServer, startServer as start } from "./server.ts";
import type { ServerDependencies } from "./server-dependencies.ts";

/** @deprecated Use `Bootstrap`. */
export type Founding = Bootstrap;
/** @deprecated Use `BootstrapMember`. */
export type FoundingMember = BootstrapMember;
/** @deprecated Use `newBootstrap()`. */
export const newFounding = newBootstrap;

/** Resolved at run time only, because the extensions are built after this package. */
const EXTENSIONS_PACKAGE: string = "@kvorum/extensions";

/**
 * Opens the member and resolves when it is serving clients.
 *
 * Applications written for the first release pass no extensions, but expect etcd's flags to work.
 * For those applications, this function loads the extensions that implement `--enable-pprof` and
 * `--enable-distributed-tracing`.
 *
 * @throws StartRefused (logged), or the error from opening the disk or binding a port.
 */
export async function startServer(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies = { clock: systemClock, timers: systemTimers },
): Promise<RunningServer> {
  if (ports.extensions !== undefined || !(config.enablePprof || config.tracing)) {
    return await start(config, logger, ports);
  }
  const { extensions } = (await import(EXTENSIONS_PACKAGE)) as { extensions: readonly Extension[] };
  const ofEtcd = extensions.filter(({ name }) => name === "pprof" || name === "tracing");
  return await start(config, logger, { ...ports, extensions: ofEtcd });
}
