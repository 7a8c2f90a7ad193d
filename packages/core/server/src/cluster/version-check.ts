/** Checks that a joining member supports the version of its cluster. */

import { assert, compareVersions, type MinorVersion, parseVersion } from "@kvorum/base";
import { CLUSTER_VERSION } from "@kvorum/member";
import { type PeerMembership, PeerRequestError, type PeerVersions } from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import { memberIdText } from "@kvorum/store";
import type { BootstrapConfig, BootstrapPorts } from "./peer-membership.ts";

const OLDEST_CLUSTER: MinorVersion = { major: 3, minor: 0 };

/**
 * Whether this version of the server can join the cluster. The cluster version reported by each
 * reachable member must be between 3.0 and the local minor version. It may be one minor version
 * higher if the cluster is being downgraded to the local version.
 */
export async function isCompatible(
  config: BootstrapConfig,
  { requests, log }: Omit<BootstrapPorts, "resolveHost">,
  { found, own }: { readonly found: PeerMembership; readonly own: etcdserverpb.Member },
): Promise<boolean> {
  const limits = { timeoutMs: 5000 + 2 * config.electionTimeoutMs };
  const others = found.members.filter((member) => member !== own);
  const reported = new Map<etcdserverpb.Member, PeerVersions>();
  for (const member of others) {
    try {
      reported.set(member, await requests.versions(member.peerURLs, limits));
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      log.warn("failed to reach the peer URL", {
        "remote-member-id": memberIdText(member.ID),
        error: error.message,
      });
    }
  }
  const ownVersion = parseVersion(CLUSTER_VERSION);
  assert(ownVersion !== null, `own cluster version ${CLUSTER_VERSION}`);
  // Query the downgrade status only if necessary. The query needs a quorum, and a cluster that
  // grows from one member to two has no quorum until this member starts.
  const isNewer = [...reported.values()].some(({ cluster }) => {
    const version = cluster === null ? null : parseVersion(cluster);
    return version !== null && compareVersions(version, ownVersion) > 0;
  });
  const isDowngrade = isNewer && (await isDowngradeEnabled(others, requests, limits));
  const newest: MinorVersion = {
    major: ownVersion.major,
    minor: ownVersion.minor + (isDowngrade ? 1 : 0),
  };
  let isAnyFit = false;
  for (const [{ ID }, { cluster }] of reported) {
    const fields = {
      "remote-member-id": memberIdText(ID),
      "remote-member-cluster-version": cluster ?? "not_decided",
    };
    const version = cluster === null ? null : parseVersion(cluster);
    if (version === null) {
      log.warn("failed to parse cluster version of remote member", fields);
      continue;
    }
    if (compareVersions(version, OLDEST_CLUSTER) < 0) {
      const minimum = { "minimum-cluster-version-supported": "3.0.0" };
      log.warn("cluster version of remote member is not compatible; too low", {
        ...fields,
        ...minimum,
      });
      return false;
    }
    if (compareVersions(version, newest) > 0) {
      const maximum = { "maximum-cluster-version-supported": `${newest.major}.${newest.minor}.0` };
      log.warn("cluster version of remote member is not compatible; too high", {
        ...fields,
        ...maximum,
      });
      return false;
    }
    isAnyFit = true;
  }
  return isAnyFit;
}

/**
 * Returns the downgrade status from the first member that reports it. Releases before 3.5 do not
 * report it.
 */
async function isDowngradeEnabled(
  members: readonly etcdserverpb.Member[],
  requests: BootstrapPorts["requests"],
  limits: { readonly timeoutMs: number },
): Promise<boolean> {
  for (const member of members) {
    try {
      return await requests.isDowngradeEnabled(member.peerURLs, limits);
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
    }
  }
  return false;
}
