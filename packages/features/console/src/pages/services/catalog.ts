/** The catalog as the plain API reports it. */

import type { Drain, HealthState, InstanceReport, ServiceReport } from "@kvorum/catalog";
import { percentEncode } from "../../text/bytes.ts";

export interface ServiceList {
  readonly datacenter: string;
  readonly datacenters: readonly { name: string; local: boolean; available: boolean }[];
  readonly warnings: readonly string[];
  readonly services: readonly ServiceReport[];
}

export const REFRESH_MS = 2000;

/** Lists are truncated to this many rows. The user can find the remaining rows with the filter. */
export const MAX_ROWS = 200;

/**
 * Encodes a name as one URL path segment. Slashes are escaped, because the ID of a plain listing
 * may contain them.
 */
export const segment = (name: string): string => percentEncode(name).replaceAll("/", "%2F");

export const servicePath = (service: string): string => `services/${segment(service)}`;

export const instancePath = ({ service, id }: InstanceReport): string =>
  `${servicePath(service)}/${segment(id)}`;

export function matches(filter: string, texts: readonly string[]): boolean {
  return texts.some((text) => text.toLowerCase().includes(filter.trim().toLowerCase()));
}

/** Returns a sort key that puts items that need attention first. */
export function severity({ state, drain }: { state: HealthState; drain: Drain | null }): number {
  return drain === null ? { critical: 0, warning: 1, passing: 3 }[state] : 2;
}
