/** Supports members whose addresses differ from the peer URLs in the stored member list. */

import { isIP } from "node:net";
import { type Member, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import { parseInitialCluster } from "../config/initial-cluster.ts";
import type { ServerConfig } from "../config/server-config.ts";

const DEFAULT_PEER_URL = "http://localhost:2380";

/** Returns the source address of all peer connections, or null if the kernel chooses it. */
export function peerSourceAddress({
  featureGates,
  initialAdvertisePeerUrls,
}: ServerConfig): string | null {
  if (!featureGates.SetMemberLocalAddr) return null;
  return initialAdvertisePeerUrls.find(({ hostname }) => isIP(hostname) !== 0)?.hostname ?? null;
}

/** Returns a function that maps a member's stored peer URLs to those of `--peer-dial-urls`. */
export function peerRouter(
  { peerDialUrls = "" }: ServerConfig,
  members: () => readonly Member[],
): (stored: readonly string[]) => readonly string[] {
  const overrides = parseInitialCluster(peerDialUrls);
  if (overrides.size === 0) return (stored) => stored;
  return (stored) => {
    const member = members().find(({ peerUrls }) => peerUrls.some((url) => stored.includes(url)));
    const urls = member && (overrides.get(memberIdText(member.id)) ?? overrides.get(member.name));
    return urls?.map(({ text }) => text) ?? stored;
  };
}

/**
 * Warns about settings that contradict the member list. Returns a description of the difference between
 * this member's stored and configured peer URLs, if it can prevent a quorum.
 */
export function checkPeerAddresses(
  config: ServerConfig,
  localId: bigint,
  members: readonly Member[],
  logger: Logger,
): string | null {
  const local = members.find(({ id }) => id === localId);
  if (local === undefined) return null;
  const overridden = [...parseInitialCluster(config.peerDialUrls ?? "").keys()];
  const unknown = overridden.filter(
    (word) => !members.some(({ id, name }) => word === name || word === memberIdText(id)),
  );
  if (unknown.length > 0)
    logger.warn("--peer-dial-urls names unknown members", {
      unknown,
      members: members.map(({ name }) => name),
    });
  if (overridden.length > 0)
    logger.warn(
      "--peer-dial-urls overrides the stored peer URLs; remove it after 'etcdctl member update'",
    );

  const configured = config.initialAdvertisePeerUrls.map(({ text }) => text);
  // A restart does not need the flag, so its default says nothing about the member's address.
  if (configured.some((url) => url === DEFAULT_PEER_URL || local.peerUrls.includes(url)))
    return null;
  logger.warn("this member's stored peer URLs differ from --initial-advertise-peer-urls", {
    "stored-peer-urls": local.peerUrls,
    "configured-peer-urls": configured,
    hint: `if the member has moved, run 'etcdctl member update ${memberIdText(localId)} --peer-urls=${configured.join()}'. Without a quorum, first start all members with --peer-dial-urls`,
  });
  return members.length === 1
    ? null
    : `the stored peer URL is ${local.peerUrls.join()}, but the configured one is ${configured.join()}`;
}
