/** `--in-memory`: an ordinary server whose log and store are kept in memory. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemoryFileSystem, memoryEngine } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { ServerConfig } from "./config/server-config.ts";
import type { ServerDependencies } from "./server-dependencies.ts";

/** A path in the in-memory file system. It appears in log messages. */
const DATA_DIRECTORY = "/in-memory";

/** Calls `start` with the settings and dependencies of a server that has no data directory. */
export async function startInMemory<Server extends { stop(): Promise<void> }>(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  start: (config: ServerConfig, ports: ServerDependencies) => Promise<Server>,
): Promise<Server> {
  logger.warn("--in-memory: nothing is durable; all data is lost when this member stops");
  // TLS reads certificates from real files, so generated certificates need a temporary directory.
  const hasAutoTls = config.clientTls.autoTls || config.peerTls.autoTls;
  const temporary = hasAutoTls ? mkdtempSync(join(tmpdir(), "etcd-auto-tls-")) : null;
  const cleanUp = (): void => {
    if (temporary !== null) rmSync(temporary, { recursive: true, force: true });
  };
  const fileSystem = new MemoryFileSystem();
  const engine = memoryEngine({ fileSystem, timers: ports.timers });
  try {
    const server = await start(
      { ...config, dataDir: temporary ?? DATA_DIRECTORY, walDir: "" },
      { ...ports, storage: { fileSystem, engine } },
    );
    return { ...server, stop: () => server.stop().finally(cleanUp) };
  } catch (error) {
    cleanUp();
    throw error;
  }
}
