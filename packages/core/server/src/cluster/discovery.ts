/**
 * Bootstraps a cluster whose members are found through DNS or a discovery service instead of the
 * settings. The code that runs the server supplies the discovery function, because discovery needs
 * a client.
 */

import { CorruptionError } from "@kvorum/base";
import { type FileSystem, LockedLog, StorageError } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { ResolveHost } from "../config/initial-cluster.ts";
import type { ServerConfig } from "../config/server-config.ts";

/** The result of discovery. Each field overrides the setting of the same name. */
export interface DiscoveredCluster {
  readonly initialCluster: string;
  readonly initialClusterToken: string;
}

export interface DiscoveryPorts {
  readonly log: Logger;
  readonly resolveHost: ResolveHost;
}

/**
 * Discovers the members. Called only if there is no data yet. On failure, logs the reason and
 * resolves with null.
 */
export type Discover = (
  config: ServerConfig,
  ports: DiscoveryPorts,
) => Promise<DiscoveredCluster | null>;

export function isDiscoveryRequested({ discovery }: Pick<ServerConfig, "discovery">): boolean {
  return discovery.srvDomain !== "" || discovery.endpoints.length > 0 || discovery.url !== "";
}

/** Whether members register with a discovery service. Each member can register only once. */
export function isTokenNeeded({ discovery }: Pick<ServerConfig, "discovery">): boolean {
  return discovery.endpoints.length > 0 || discovery.url !== "";
}

/**
 * Whether the WAL has no entries and no hard state. A corrupt WAL is left for member startup to
 * handle.
 */
export function isEmptyLog(at: {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}): boolean {
  // Avoid reading a long log twice at every startup.
  if (at.fileSystem.list(at.directory).filter((name) => name.endsWith(".wal")).length > 1) {
    return false;
  }
  let log: LockedLog | null = null;
  try {
    log = LockedLog.open({ ...at, mayRepair: false });
    const { entries, hardState } = log.readFrom({ index: 0, term: 0 });
    return entries.length === 0 && hardState === null;
  } catch (error) {
    // These errors are also thrown if the WAL starts at a snapshot. Such a WAL is not newly
    // created.
    if (error instanceof CorruptionError || error instanceof StorageError) return false;
    throw error;
  } finally {
    log?.close();
  }
}
