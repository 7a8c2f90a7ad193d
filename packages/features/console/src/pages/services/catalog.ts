/** The catalog as the plain API reports it. */

import { percentEncode } from "../../text/bytes.ts";

export type State = "passing" | "warning" | "critical";

export interface Drain {
  readonly reason: string;
  readonly sinceMs: number;
}

export interface CheckStatus {
  readonly id: string;
  readonly state: State;
  readonly reason: string;
  /** 0 until the check has a result. */
  readonly sinceMs: number;
}

export interface Service extends Readonly<Record<State | "drained" | "listed", number>> {
  readonly name: string;
  readonly instances: number;
  readonly tags: readonly string[];
  readonly reason: string;
}

export interface ServiceList {
  readonly datacenter: string;
  readonly datacenters: readonly { name: string; local: boolean; available: boolean }[];
  readonly warnings: readonly string[];
  readonly services: readonly Service[];
}

export interface Instance {
  readonly service: string;
  readonly id: string;
  readonly address: string;
  readonly weight: number;
  readonly tags: readonly string[];
  readonly metadata: Readonly<Record<string, string>>;
  readonly node: string;
  readonly listed: boolean;
  readonly state: State;
  readonly drain: Drain | null;
  readonly reasons: readonly string[];
  readonly hasDefinition: boolean;
  readonly checks: readonly (CheckStatus & { readonly type: string; readonly name: string })[];
  readonly checker: string | null;
}

export interface CatalogNode {
  readonly name: string;
  readonly address: string;
  readonly hasAgent: boolean;
  readonly state: State;
  readonly checks: readonly CheckStatus[];
  readonly drain: Drain | null;
  readonly instances: number;
}

export const REFRESH = { refreshMs: 2000 };

/** Lists are truncated to this many rows. The user can find the remaining rows with the filter. */
export const MAX_ROWS = 200;

/**
 * Encodes a name as one URL path segment. Slashes are escaped, because the ID of a plain listing
 * may contain them.
 */
export const segment = (name: string): string => percentEncode(name).replaceAll("/", "%2F");

export const servicePath = (service: string): string => `services/${segment(service)}`;

export const instancePath = ({ service, id }: Instance): string =>
  `${servicePath(service)}/${segment(id)}`;

export function matches(filter: string, texts: readonly string[]): boolean {
  return texts.some((text) => text.toLowerCase().includes(filter.trim().toLowerCase()));
}

/** Returns a sort key that puts items that need attention first. */
export function severity({ state, drain }: { state: State; drain: Drain | null }): number {
  return drain === null ? { critical: 0, warning: 1, passing: 3 }[state] : 2;
}
