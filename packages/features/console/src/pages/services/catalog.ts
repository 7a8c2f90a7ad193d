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

/**
 * Encodes a name as one URL path segment. Slashes are escaped, because the ID of a plain listing
 * may contain them.
 */
export const segment = (name: string): string => percentEncode(name).replaceAll("/", "%2F");

export const servicePath = (service: string): string => `services/${segment(service)}`;

export const instancePath = ({ service, id }: InstanceReport): string =>
  `${servicePath(service)}/${segment(id)}`;

/** The state that a badge shows. */
export const shownState = ({ state, drain }: { state: HealthState; drain: Drain | null }) =>
  drain === null ? state : "drained";

/** Returns a sort key that puts items that need attention first. */
export function severity({ state, drain }: { state: HealthState; drain: Drain | null }): number {
  return drain === null ? { critical: 0, warning: 1, passing: 3 }[state] : 2;
}
