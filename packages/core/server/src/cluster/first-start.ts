/**
 * Detects a member's first start and determines its initial cluster. If discovery is configured, it
 * supplies the missing settings. bootstrap.ts then validates the settings. An extension may choose
 * the cluster instead of the settings.
 */

import type { LookupFunction } from "node:net";
import { resolve } from "node:path";
import type { Clock, EventLoop, Timers } from "@kvorum/base";
import { referencedTimers } from "@kvorum/http2";
import type { Bootstrap } from "@kvorum/member";
import type { CachingResolver } from "@kvorum/net";
import { HttpPeerRequests, type PeerRequests } from "@kvorum/peer";
import { type FileSystem, NodeFileSystem, Wal } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { ResolveHost } from "../config/initial-cluster.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { StartRefused } from "../process/startup-error.ts";
import type { MemberTls } from "../tls/create-tls.ts";
import { adoptCluster, decideBootstrap, type FoundCluster } from "./bootstrap.ts";
import {
  type Discover,
  type DiscoveredCluster,
  type DiscoveryPorts,
  isDiscoveryRequested,
  isEmptyLog,
} from "./discovery.ts";
import { unfinishedBootstrap } from "./founding.ts";
import { peerSourceAddress } from "./peer-addresses.ts";
import { retryingResolver } from "./retrying-resolver.ts";

interface FirstStartDependencies extends EventLoop {
  readonly discover?: Discover;
  readonly storage?: { readonly fileSystem: FileSystem };
}

export interface FindClusterDependencies {
  readonly clock: Clock;
  /** These timers keep the process alive, because no port is bound yet. */
  readonly timers: Timers;
  readonly lookup: LookupFunction;
  /** Queries peer URLs with this member's peer certificates. */
  readonly peers: Pick<PeerRequests, "members">;
}

/** @throws StartRefused, logged */
export type FindCluster = (dependencies: FindClusterDependencies) => Promise<FoundCluster>;

interface BootstrapSources {
  readonly tls: MemberTls;
  readonly names: CachingResolver;
  /** If set, this hook is used instead of --initial-cluster and discovery. */
  readonly findCluster: FindCluster | null;
}

/** Returns the identity of a member that has no data, or null if its WAL provides the identity. */
export async function bootstrapOf(
  config: ServerConfig,
  logger: Logger,
  ports: FirstStartDependencies,
  { tls, names, findCluster }: BootstrapSources,
): Promise<Bootstrap | null> {
  if (hasWal(config, ports)) {
    // If the member crashed right after creating the WAL and its settings do not list its peers,
    // the member must discover the peers again.
    if (findCluster === null && !isDiscoveryRequested(config)) return unfinishedBootstrap(config);
    if (!isEmptyLog(logPlace(config, ports))) return null;
  }
  const requests = new HttpPeerRequests({
    timers: ports.timers,
    clusterId: () => null,
    tls: tls.dialPeer,
    localAddress: peerSourceAddress(config),
    names,
  });
  const pause = (durationMs: number): Promise<void> =>
    new Promise((done) => {
      referencedTimers.after(durationMs, done);
    });
  const resolveHost = async (name: string): Promise<string> => (await names.addresses(name))[0]!;
  // Each phase gets a new resolver, because waiting for the other members can outlast a resolver's
  // retry deadline.
  const patient = (): ResolveHost =>
    retryingResolver(resolveHost, { clock: ports.clock, pause, log: logger });
  try {
    if (findCluster !== null) {
      const { clock } = ports;
      const { lookup } = names;
      const found = await findCluster({ clock, timers: referencedTimers, lookup, peers: requests });
      const bootstrap = await adoptCluster(config, found, { requests, log: logger });
      if (bootstrap === null) throw new StartRefused("failed to join the cluster");
      return bootstrap;
    }
    const discovery = { ...ports, log: logger, resolveHost: patient() };
    const members = await membersOf(config, discovery);
    const bootstrap = await decideBootstrap(
      { ...config, ...members },
      { requests, resolveHost: patient(), log: logger },
    );
    if (bootstrap === null) throw new StartRefused("invalid initial cluster configuration");
    return bootstrap;
  } finally {
    requests.close();
  }
}

/** Returns the cluster to bootstrap or join, from the settings or from discovery. */
async function membersOf(
  config: ServerConfig,
  ports: Pick<FirstStartDependencies, "discover"> & DiscoveryPorts,
): Promise<DiscoveredCluster> {
  if (!isDiscoveryRequested(config)) return config;
  if (ports.discover === undefined) {
    throw new StartRefused("discovery requires a server started by the etcd command");
  }
  const found = await ports.discover(config, ports);
  if (found === null) throw new StartRefused("failed to discover cluster members");
  return found;
}

/** Whether a WAL exists, which means that the member has run here before. */
export function hasWal(config: ServerConfig, ports: FirstStartDependencies): boolean {
  return Wal.exists(logPlace(config, ports));
}

function logPlace(
  config: ServerConfig,
  { storage }: FirstStartDependencies,
): { readonly fileSystem: FileSystem; readonly directory: string } {
  const directory =
    config.walDir === "" ? resolve(config.dataDir, "member", "wal") : resolve(config.walDir);
  return { fileSystem: storage?.fileSystem ?? new NodeFileSystem(), directory };
}
