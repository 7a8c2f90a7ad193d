/** What v2 and v3 discovery share: the first `size` members that register form the cluster. */

import type { ServerConfig } from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";

export type Config = Pick<ServerConfig, "name" | "initialAdvertisePeerUrls" | "discovery">;

export class DiscoveryError extends Error {
  override readonly name = "DiscoveryError";
  /** Whether other members are bootstrapping, or have bootstrapped, a cluster with this token. */
  readonly isTokenUsed: boolean;

  constructor(message: string, options: { isTokenUsed: boolean } = { isTokenUsed: false }) {
    super(`discovery: ${message}`);
    this.isTokenUsed = options.isTokenUsed;
  }
}

export interface InitialMembers {
  readonly sizeCount: number;
  /**
   * The registered members, in registration order. Has more than `sizeCount` entries if some
   * members registered too late.
   */
  readonly registered: readonly { readonly id: string; readonly urls: string }[];
  /** The revision or v2 index of this listing; later changes are not included. */
  readonly revision: number;
}

/** @throws DiscoveryError */
export function parseSize(text: string): number {
  if (/^\d{1,4}$/.test(text) && Number(text) > 0) return Number(text);
  throw new DiscoveryError("size key is bad");
}

/** Whether the member `id` has a slot, or can still get one. */
export function hasSlot({ registered, sizeCount }: InitialMembers, id: string): boolean {
  const first = registered.slice(0, sizeCount);
  return first.length < sizeCount || first.some((member) => member.id === id);
}

/**
 * Returns the `name=url,name=url` of each member that has a slot.
 * @throws DiscoveryError if two of them have the same name.
 */
export function admittedMembers({ registered, sizeCount }: InitialMembers): string[] {
  const members = registered.slice(0, sizeCount).map(({ urls }) => urls);
  const names = members.map((urls) => urls.slice(0, urls.indexOf("=")));
  const repeated = names.find((name, i) => names.indexOf(name) !== i);
  if (repeated === undefined) return members;
  throw new DiscoveryError(`found duplicate name ${JSON.stringify(repeated)}`, {
    isTokenUsed: true,
  });
}

export function logWaiting(log: Logger, { registered, sizeCount }: InitialMembers): void {
  log.info("found peers from discovery service; waiting for more", {
    "cluster-size": sizeCount,
    "found-peers": registered.length,
  });
}
