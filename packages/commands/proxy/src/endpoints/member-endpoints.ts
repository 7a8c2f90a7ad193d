/** Finds the endpoints of the members behind a proxy, in a static list or in DNS. */

import type { Timers } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import { findEndpoints, pause, type ResolveSrv } from "@kvorum/transport";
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

function keyOf(endpoints: readonly string[]): string {
  return [...endpoints].sort().join(",");
}

/** Starts polling DNS for endpoint changes. Returns null for a static list. */
export function followEndpoints(options: {
  readonly source: EndpointSource;
  readonly current: readonly string[];
  readonly timers: Timers;
  readonly log: Logger;
  readonly onChange: (endpoints: readonly string[]) => void;
}): { stop(): void } | null {
  const { source, timers, log, onChange } = options;
  if (source.srvDomain === "") return null;
  const stopped = new AbortController();
  const poll = async (): Promise<void> => {
    let current = keyOf(options.current);
    for (;;) {
      await pause(SRV_REFRESH_MS, stopped.signal, timers);
      if (stopped.signal.aborted) return;
      try {
        const endpoints = await initialEndpoints(source, log);
        if (endpoints.length === 0 || keyOf(endpoints) === current) continue;
        current = keyOf(endpoints);
        log.info("endpoints changed", { endpoints });
        onChange(endpoints);
      } catch (error) {
        if (!(error instanceof Error)) throw error;
        log.warn("failed to sync endpoints", { error: error.message });
      }
    }
  };
  void poll();
  return { stop: () => stopped.abort() };
}
