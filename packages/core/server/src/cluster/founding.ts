/** The identity of an initial member of a new cluster, which it derives from its flags. */

import { createHash, hash, randomUUID } from "node:crypto";
import { assert, ValueError } from "@kvorum/base";
import type { Bootstrap, BootstrapMember } from "@kvorum/member";
import type { PeerMembership } from "@kvorum/peer";
import { deriveClusterId, deriveMemberId } from "@kvorum/store";
import { compareText, parseInitialCluster } from "../config/initial-cluster.ts";
import {
  type BootstrapConfig,
  type BootstrapPorts,
  JOIN_AS_LEARNER,
  otherUrls,
  probeMembership,
  startedRejection,
  textsOf,
} from "./peer-membership.ts";

const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();

/** Members compare hashes, because a token can be a discovery URL that contains a password. */
export const clusterTokenHashOf = (config: Pick<BootstrapConfig, "initialClusterToken">): string =>
  hash("sha256", config.initialClusterToken);

/**
 * Derives the bootstrap of a new cluster from the settings alone, so that all initial members
 * agree. The settings must have passed checkFreshStart.
 */
export function newBootstrap(
  config: Pick<BootstrapConfig, "name" | "initialCluster" | "initialClusterToken">,
): Bootstrap {
  const { initialClusterToken: clusterToken } = config;
  const members: BootstrapMember[] = [];
  for (const [name, urls] of parseInitialCluster(config.initialCluster)) {
    const peerUrls = textsOf(urls);
    members.push({ id: deriveMemberId({ peerUrls, clusterToken }, sha1), name, peerUrls });
  }
  members.sort((a, b) => (a.id < b.id ? -1 : 1));
  const own = members.find(({ name }) => name === config.name);
  assert(own !== undefined, `member ${config.name} is not in the initial cluster`);
  const ids = members.map(({ id }) => id);
  return { kind: "new", memberId: own.id, clusterId: deriveClusterId(ids, sha1), members };
}

/**
 * Returns the bootstrap to use on restart if the member crashed between creating the WAL and
 * writing its first entry. Returns null if the settings do not describe a bootstrap. Invalid
 * settings are not an error here, because other restarts ignore them. The IDs are hashes and are
 * computed lazily.
 */
export function unfinishedBootstrap(
  config: Parameters<typeof newBootstrap>[0] & Pick<BootstrapConfig, "initialClusterState">,
): Bootstrap | null {
  if (config.initialClusterState !== "new") return null;
  try {
    if (!parseInitialCluster(config.initialCluster).has(config.name)) return null;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return null;
  }
  let made: Bootstrap | null = null;
  const bootstrap = (): Bootstrap => {
    made ??= newBootstrap(config);
    return made;
  };
  return {
    kind: "new",
    get memberId() {
      return bootstrap().memberId;
    },
    get clusterId() {
      return bootstrap().clusterId;
    },
    get members() {
      return bootstrap().members;
    },
  };
}

export async function foundNew(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | string> {
  if (config.inMemory === true) return bootstrapInMemory(config);
  const bootstrap = newBootstrap(config);
  const others = otherUrls(parseInitialCluster(config.initialCluster), config.name);
  for (const url of others) {
    const found = await probeMembership(url, ports.requests);
    const rejection = found && foundingRejection(config, bootstrap, found, url);
    if (rejection !== null) return rejection;
  }
  return bootstrap;
}

/**
 * Returns the reason why this member must not bootstrap, given the membership that the peer at
 * `url` reports, or null if there is none.
 *
 * `kvorum backup restore` gives the members IDs that their flags do not produce. Empty members with
 * the same flags could otherwise form a second, empty cluster next to the restored one.
 */
function foundingRejection(
  config: BootstrapConfig,
  bootstrap: Bootstrap,
  found: PeerMembership,
  url: string,
): string | null {
  const local = bootstrap.members.find(({ id }) => id === bootstrap.memberId)!;
  const byId = found.members.find(({ ID }) => ID === local.id);
  if (byId !== undefined) return byId.clientURLs.length > 0 ? startedRejection(local.id) : null;
  if (found.clusterId === bootstrap.clusterId) return null;
  const byName = found.members.find(
    ({ name, peerURLs }) =>
      name === local.name && peerURLs.toSorted(compareText).join() === local.peerUrls.join(),
  );
  if (byName?.clientURLs.length === 0) {
    const ids = found.members.map(({ ID }) => ID);
    // The peer is an initial member with another token.
    if (found.clusterId === deriveClusterId(ids, sha1)) return null;
    return (
      `the member at ${url} was restored from a backup, but this member has no data; ` +
      `run 'kvorum member rejoin --config-file FILE --peer ${url}' to copy the restored data, ` +
      "or stop that member to create an empty cluster"
    );
  }
  // A restore keeps the upper 32 bits of the cluster ID, and a new token does not.
  if (found.clusterId >> 32n !== bootstrap.clusterId >> 32n) {
    // A snapshot file has no cluster ID to keep, so only the tokens show whether the flags are new.
    if (byName === undefined || found.clusterTokenHash !== clusterTokenHashOf(config)) return null;
    return (
      `${startedRejection(byName.ID)} in the restored cluster at ${url}; ` +
      "replace this member, or pass a new --initial-cluster-token to create an empty cluster"
    );
  }
  if (byName !== undefined) return startedRejection(byName.ID);
  return (
    `the member at ${url} belongs to a restored copy of this cluster, and does not list this member; ` +
    "join that cluster, or pass a new --initial-cluster-token to create an empty one"
  );
}

/**
 * Returns the bootstrap of an in-memory member, or an error message. Such a member cannot
 * distinguish its first start from a restart, so it must not derive its IDs from its flags. It uses
 * random IDs instead, so that members of its previous cluster reject its messages. This works only
 * for a single initial member, because several members could not agree on random IDs.
 */
function bootstrapInMemory(config: BootstrapConfig): Bootstrap | string {
  if (parseInitialCluster(config.initialCluster).size === 1) {
    return newBootstrap({ ...config, initialClusterToken: randomUUID() });
  }
  return `an --in-memory member cannot bootstrap a cluster together with others; ${JOIN_AS_LEARNER}`;
}
