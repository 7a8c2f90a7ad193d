/** What founding and joining share: their settings, and the query for the membership that a peer knows. */

import { type PeerMembership, PeerRequestError, type PeerRequests } from "@kvorum/peer";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { compareText, type InitialCluster, type ResolveHost } from "../config/initial-cluster.ts";
import type { ServerConfig } from "../config/server-config.ts";
import type { ServerUrl } from "../config/server-url.ts";

export type BootstrapConfig = Pick<
  ServerConfig,
  | "name"
  | "initialAdvertisePeerUrls"
  | "initialCluster"
  | "initialClusterState"
  | "initialClusterToken"
  | "electionTimeoutMs"
  | "maxLearners"
> &
  Partial<Pick<ServerConfig, "inMemory">>;

export interface BootstrapPorts {
  readonly requests: Pick<PeerRequests, "members" | "versions" | "isDowngradeEnabled">;
  readonly resolveHost: ResolveHost;
  readonly log: Logger;
}

/** Per-peer timeout for checking whether this member has already been started. */
const FOUNDED_TIMEOUT_MS = 1000;
export const JOIN_AS_LEARNER =
  "add it with 'etcdctl member add --learner', start it, and promote it with 'etcdctl member promote'";
export function probeMembership(
  url: string,
  requests: BootstrapPorts["requests"],
): Promise<PeerMembership | null> {
  return queryMembership([url], FOUNDED_TIMEOUT_MS, requests, () => {
    // New members rarely start simultaneously, so a failed request is normal.
  });
}

export function startedRejection(memberId: bigint): string {
  return `member ${memberIdText(memberId)} has already been bootstrapped`;
}

/** Returns the sorted peer URLs of all members except `ownName`. */
export function otherUrls(cluster: InitialCluster, ownName: string): readonly string[] {
  const urls: string[] = [];
  for (const [name, memberUrls] of cluster) if (name !== ownName) urls.push(...textsOf(memberUrls));
  return urls.sort(compareText);
}

export function textsOf(urls: readonly ServerUrl[]): readonly string[] {
  return urls.map(({ text }) => text);
}

/**
 * Returns the membership from the first URL that lists members. A member that is still waiting for
 * its data lists none, so an empty list is returned only if no URL has more. Returns null if no URL
 * responds.
 */
export async function queryMembership(
  urls: readonly string[],
  timeoutMs: number,
  requests: BootstrapPorts["requests"],
  failed: (url: string, error: string) => void,
): Promise<PeerMembership | null> {
  let found: PeerMembership | null = null;
  for (const url of urls) {
    try {
      found = await requests.members([url], { timeoutMs });
      if (found.members.length > 0) break;
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      failed(url, error.message);
    }
  }
  return found;
}
