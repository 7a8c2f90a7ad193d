/** Queries the members' versions. docs/spec/peer-protocol.md 8.2; docs/spec/apply.md 7. */

import { PeerRequestError, type PeerRequests, type PeerVersions } from "@kvorum/peer";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";

/** Timeout of the version request to each member. */
export const VERSION_TIMEOUT_MS = 1000;

/** Versions by member ID; null for an unreachable member. */
export type KnownVersions = ReadonlyMap<bigint, PeerVersions | null>;

export interface QueriedMember {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}

export interface MemberVersionsPorts {
  readonly requests: Pick<PeerRequests, "versions">;
  readonly log: Pick<Logger, "warn">;
  /** Timeout of the request to each member. */
  readonly timeoutMs: number;
}

/**
 * Queries the members sequentially, as etcd does, so each unresponsive member adds a full timeout.
 * Rejects only on a bug.
 */
export async function queryVersions(
  members: readonly QueriedMember[],
  { requests, log, timeoutMs }: MemberVersionsPorts,
): Promise<KnownVersions> {
  const known = new Map<bigint, PeerVersions | null>();
  for (const { id, peerUrls } of members) {
    try {
      known.set(id, await requests.versions(peerUrls, { timeoutMs }));
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      log.warn("failed to get version", {
        "remote-member-id": memberIdText(id),
        error: error.message,
      });
      known.set(id, null);
    }
  }
  return known;
}
