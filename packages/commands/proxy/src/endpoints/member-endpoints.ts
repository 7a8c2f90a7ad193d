/**
 * Tracks the endpoints of the members behind a proxy. They come from a static list, from DNS or,
 * optionally, from the cluster itself. The load balancer is notified of each change.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import { type Client, cluster, findEndpoints, type ResolveSrv } from "@kvorum/client";
import type { Logger } from "@kvorum/telemetry";
import { SRV_REFRESH_MS } from "../limits.ts";
import { secureEndpoints } from "./secure-endpoints.ts";

export interface EndpointSource {
  readonly endpoints: readonly string[];
  /** The domain whose SRV records replace `endpoints`; "" for none. */
  readonly srvDomain: string;
  readonly srvName: string;
  /** Accepts endpoints from DNS without verifying their TLS certificates. */
  readonly isDiscoveryInsecure: boolean;
  /**
   * PEM CA certificates for verifying members discovered through DNS; null for the system trust
   * store.
   */
  readonly discoveryCa: Uint8Array | null;
  readonly resolveSrv?: ResolveSrv;
}

/** @throws Error if neither SRV service can be resolved. */
export async function initialEndpoints(
  source: EndpointSource,
  log: Logger,
): Promise<readonly string[]> {
  const { srvDomain: domain, resolveSrv } = source;
  if (domain === "") return source.endpoints;
  const options = { suffix: source.srvName, ...(resolveSrv && { resolve: resolveSrv }) };
  const { endpoints, errors } = await findEndpoints(domain, options);
  if (endpoints.length === 0 && errors.length > 0) throw new Error(errors.join("\n"));
  if (source.isDiscoveryInsecure) return endpoints;
  return await secureEndpoints(endpoints, { ca: source.discoveryCa, domain, log });
}

export interface FollowerOptions {
  readonly timers: Timers;
  readonly intervalMs: number;
  readonly look: () => Promise<readonly string[]>;
  readonly onChange: (endpoints: readonly string[]) => void;
  readonly log: Logger;
}

/** Polls `look` at each interval and calls `onChange` when the endpoints change. */
export class EndpointFollower {
  readonly #options: FollowerOptions;
  #current: string;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(options: FollowerOptions, current: readonly string[]) {
    this.#options = options;
    this.#current = keyOf(current);
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#isStopped) return;
    this.#timer = this.#options.timers.after(this.#options.intervalMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { look, onChange, log } = this.#options;
    try {
      const endpoints = await look();
      // Ignore an empty result. The members may not have published their URLs yet, or DNS may have
      // returned no records.
      if (endpoints.length > 0 && keyOf(endpoints) !== this.#current) {
        this.#current = keyOf(endpoints);
        log.info("endpoints changed", { endpoints });
        onChange(endpoints);
      }
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      log.warn("failed to sync endpoints", { error: error.message });
    }
    this.#arm();
  }
}

function keyOf(endpoints: readonly string[]): string {
  return [...endpoints].sort().join(",");
}

/**
 * Returns the client URLs of all voting members. Learners are excluded because they reject most
 * calls.
 */
export async function memberUrls(client: Client, timeoutMs: number): Promise<readonly string[]> {
  const { members } = await client.unary(cluster.memberList, {}, { timeoutMs });
  return members.filter(({ isLearner }) => !isLearner).flatMap(({ clientURLs }) => clientURLs);
}

/** Starts polling for endpoint changes. Returns null for a static list. */
export function followEndpoints(options: {
  readonly source: EndpointSource;
  readonly current: readonly string[];
  /** How often to fetch the member list from the cluster; 0 to disable. */
  readonly syncIntervalMs: number;
  readonly client: Client | null;
  readonly timers: Timers;
  readonly log: Logger;
  readonly onChange: (endpoints: readonly string[]) => void;
}): EndpointFollower | null {
  const { source, current, syncIntervalMs, client, timers, log, onChange } = options;
  if (syncIntervalMs > 0 && client !== null) {
    const look = (): Promise<readonly string[]> => memberUrls(client, syncIntervalMs);
    return new EndpointFollower(
      { timers, intervalMs: syncIntervalMs, look, onChange, log },
      current,
    );
  }
  if (source.srvDomain === "") return null;
  const look = (): Promise<readonly string[]> => initialEndpoints(source, log);
  return new EndpointFollower({ timers, intervalMs: SRV_REFRESH_MS, look, onChange, log }, current);
}
