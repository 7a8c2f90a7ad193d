/**
 * Determines the identity of a member that starts without data, either as an initial member of a
 * new cluster or as one added to a running cluster. docs/spec/apply.md 7 ("Joining") and 8;
 * docs/spec/peer-protocol.md 8.1 and 10; docs/spec/etcd-command.md 6.4.
 *
 * An initial member derives all IDs from its flags. A joining member fetches them from the cluster
 * and checks version compatibility. Both ask the peers whether this member has run before, because
 * a member whose data directory was wiped must not vote again under its old ID.
 *
 * This module writes nothing. Rejections are logged as etcd logs them.
 */

import { createHash, randomBytes, randomUUID } from "node:crypto";
import { assert, compareVersions, type MinorVersion, parseVersion, ValueError } from "@kvorum/base";
import { type Bootstrap, type BootstrapMember, CLUSTER_VERSION } from "@kvorum/member";
import {
  type PeerMembership,
  PeerRequestError,
  type PeerRequests,
  type PeerVersions,
} from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import { deriveClusterId, deriveMemberId, memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";
import {
  compareText,
  type InitialCluster,
  parseInitialCluster,
  type ResolveHost,
  urlsDifference,
} from "../config/initial-cluster.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { parseServerUrl, type ServerUrl } from "../config/server-url.ts";
import { checkFreshStart, logBootstrapRejection } from "../config/start-checks.ts";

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

/** The cluster that an extension has chosen for a member without data. */
export type FoundCluster =
  /** A new cluster that consists of only this member. */
  | { readonly kind: "new" }
  /** An existing cluster, in which `memberId` identifies one of `members`. */
  | ({ readonly kind: "existing"; readonly memberId: bigint } & PeerMembership);

/** Per-peer timeout for checking whether this member has already been started. */
const FOUNDED_TIMEOUT_MS = 1000;
/** Per-URL timeout for fetching the membership when joining. */
const MEMBERS_TIMEOUT_MS = 10_000;
const JOIN_AS_LEARNER =
  "add it with 'etcdctl member add --learner', start it, and promote it with 'etcdctl member promote'";
const OLDEST_CLUSTER: MinorVersion = { major: 3, minor: 0 };

/**
 * Returns the bootstrap that the settings specify. If the settings are rejected, logs the reason
 * and returns null. Call this only if there is no write-ahead log yet.
 */
export async function decideBootstrap(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | null> {
  if (!(await checkFreshStart(config, ports.log, ports.resolveHost))) return null;
  const decided =
    config.initialClusterState === "new"
      ? await foundNew(config, ports)
      : await joinExisting(config, ports);
  if (typeof decided !== "string") return decided;
  logBootstrapRejection(ports.log, decided);
  return null;
}

/** Like `decideBootstrap`, for a cluster that does not come from the settings. */
export async function adoptCluster(
  config: BootstrapConfig,
  found: FoundCluster,
  ports: Omit<BootstrapPorts, "resolveHost">,
): Promise<Bootstrap | null> {
  if (found.kind === "new") {
    const urls = config.initialAdvertisePeerUrls.map(({ text }) => `${config.name}=${text}`);
    // The cluster ID is random so that members of an earlier cluster at these URLs reject messages
    // from this member.
    const clusterId = randomBytes(8).readBigUInt64BE();
    return { ...newBootstrap({ ...config, initialCluster: urls.join(",") }), clusterId };
  }
  const own = found.members.find(({ ID }) => ID === found.memberId);
  assert(own !== undefined, "the cluster does not list the joining member");
  const others = found.members.flatMap((member) => (member === own ? [] : member.peerURLs));
  const decided = await joinAs(config, ports, { found, own, others });
  if (typeof decided !== "string") return decided;
  logBootstrapRejection(ports.log, decided);
  return null;
}

const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();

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

async function foundNew(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | string> {
  if (config.inMemory === true) return bootstrapInMemory(config);
  const bootstrap = newBootstrap(config);
  const others = otherUrls(parseInitialCluster(config.initialCluster), config.name);
  for (const url of others) {
    const found = await probeMembership(url, ports.requests);
    const rejection = found && foundingRejection(bootstrap, found, url);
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
  if (found.clusterId >> 32n !== bootstrap.clusterId >> 32n) return null;
  if (byName !== undefined) return startedRejection(byName.ID);
  return (
    `the member at ${url} belongs to a restored copy of this cluster, and does not list this member; ` +
    "join that cluster, or pass a new --initial-cluster-token to create an empty one"
  );
}

function probeMembership(
  url: string,
  requests: BootstrapPorts["requests"],
): Promise<PeerMembership | null> {
  return queryMembership([url], FOUNDED_TIMEOUT_MS, requests, () => {
    // New members rarely start simultaneously, so a failed request is normal.
  });
}

/**
 * Whether any peer knows that this member has run before. If so, the member had data, and its
 * acknowledgements and votes must not be lost.
 *
 * etcd uses the first response, and makes this check only for initial members. This function
 * queries every peer, because a peer may not know that the member has run if that peer is lagging
 * or was also wiped.
 */
async function hasBeenStarted(
  memberId: bigint,
  urls: readonly string[],
  requests: BootstrapPorts["requests"],
): Promise<boolean> {
  for (const url of urls) {
    const found = await probeMembership(url, requests);
    const known = found?.members.find(({ ID }) => ID === memberId);
    if (known !== undefined && known.clientURLs.length > 0) return true;
  }
  return false;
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

/**
 * Returns the reason why an in-memory member must not join under this ID, or null if it may join.
 *
 * `hasBeenStarted` is not sufficient for a member that loses its data at every restart. The peers
 * that know about its earlier run may be unreachable, and a voter can acknowledge entries before it
 * has published its attributes. A learner does not count toward any quorum, so the ID is safe if
 * every other voter confirms that the ID belongs to a learner that has not started.
 */
async function inMemoryJoinRejection(
  own: etcdserverpb.Member,
  { members }: PeerMembership,
  requests: BootstrapPorts["requests"],
): Promise<string | null> {
  for (const { ID, peerURLs, isLearner } of members) {
    if (isLearner && ID !== own.ID) continue;
    const view =
      ID === own.ID
        ? { members }
        : await queryMembership(peerURLs, MEMBERS_TIMEOUT_MS, requests, () => {
            // The error message below names the member.
          });
    if (view === null) {
      return `an --in-memory member can join only while all voters are reachable, and ${memberIdText(ID)} is not`;
    }
    // A lagging voter does not know this ID if it has not yet applied the entry that added the
    // member.
    const known = view.members.find((member) => member.ID === own.ID);
    if (known === undefined) continue;
    if (known.clientURLs.length > 0) return startedRejection(own.ID);
    if (!known.isLearner) {
      return `an --in-memory member cannot join as a voter; remove member ${memberIdText(own.ID)}, then ${JOIN_AS_LEARNER}`;
    }
  }
  return null;
}

function startedRejection(memberId: bigint): string {
  return `member ${memberIdText(memberId)} has already been bootstrapped`;
}

async function joinExisting(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | string> {
  const { requests, log, resolveHost } = ports;
  const listed = parseInitialCluster(config.initialCluster);
  const others = otherUrls(listed, config.name);
  const found = await queryMembership(others, MEMBERS_TIMEOUT_MS, requests, (address, error) =>
    log.warn("failed to get cluster response", { address, error }),
  );
  if (found === null) {
    return (
      "cannot fetch cluster info from peer urls: " +
      "could not retrieve cluster information from the given URLs"
    );
  }
  if (found.members.length === 0) {
    return (
      "cannot fetch cluster info from peer urls: " +
      "failed to get raft cluster member(s) from the given URLs"
    );
  }
  const own = await matchMembers(listed, found, { name: config.name, resolveHost });
  if (typeof own === "string") {
    return `error validating peerURLs ${membershipText(found)}: ${own}`;
  }
  return await joinAs(config, ports, { found, own, others });
}

/** Checks that this process may start as `own`. `others` are the other members' peer URLs. */
async function joinAs(
  config: BootstrapConfig,
  ports: Omit<BootstrapPorts, "resolveHost">,
  {
    found,
    own,
    others,
  }: { found: PeerMembership; own: etcdserverpb.Member; others: readonly string[] },
): Promise<Bootstrap | string> {
  const { requests } = ports;
  if (await hasBeenStarted(own.ID, others, requests)) return startedRejection(own.ID);
  const rejection =
    config.inMemory === true ? await inMemoryJoinRejection(own, found, requests) : null;
  if (rejection !== null) return rejection;
  if (!(await isCompatible(config, ports, { found, own }))) {
    return "incompatible with current running cluster";
  }
  const learnersCount = found.members.filter(({ isLearner }) => isLearner).length;
  if (learnersCount > config.maxLearners) {
    return "membership: too many learner members in cluster";
  }
  return {
    kind: "join",
    memberId: own.ID,
    clusterId: found.clusterId,
    members: found.members.map(({ ID: id, name, peerURLs: peerUrls }) => ({ id, name, peerUrls })),
  };
}

/** Returns the sorted peer URLs of all members except `ownName`. */
function otherUrls(cluster: InitialCluster, ownName: string): readonly string[] {
  const urls: string[] = [];
  for (const [name, memberUrls] of cluster) if (name !== ownName) urls.push(...textsOf(memberUrls));
  return urls.sort(compareText);
}

function textsOf(urls: readonly ServerUrl[]): readonly string[] {
  return urls.map(({ text }) => text);
}

/**
 * Returns the membership from the first URL that lists members. A member that is still waiting for
 * its data lists none, so an empty list is returned only if no URL has more. Returns null if no URL
 * responds.
 */
async function queryMembership(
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

/**
 * Finds this member in the cluster's membership. The configured members must match the cluster's
 * members by URL. Returns an error message if they do not.
 */
async function matchMembers(
  listed: InitialCluster,
  found: PeerMembership,
  options: { readonly name: string; readonly resolveHost: ResolveHost },
): Promise<etcdserverpb.Member | string> {
  if (found.members.length !== listed.size) return "member count is unequal";
  let own: etcdserverpb.Member | null = null;
  for (const member of found.members) {
    let lastDifference: string | null = null;
    let match: string | null = null;
    for (const [name, urls] of sameTextFirst(listed, member)) {
      lastDifference = await memberDifference(member, urls, options.resolveHost);
      if (lastDifference !== null) continue;
      match = name;
      break;
    }
    if (match === null) {
      return (
        `PeerURLs: no match found for existing member (${memberIdText(member.ID)}, ` +
        `[${member.peerURLs.join(" ")}]), last resolver error (${lastDifference})`
      );
    }
    if (match === options.name) own = member;
  }
  return own ?? `PeerURLs: no existing member matches the peer URLs of ${options.name}`;
}

/**
 * Reorders the configured members so that the entry whose URLs equal this member's comes first.
 * This avoids resolving other members' host names, which may have no address while those members
 * are down.
 */
function sameTextFirst(
  listed: InitialCluster,
  { peerURLs }: etcdserverpb.Member,
): readonly (readonly [string, readonly ServerUrl[]])[] {
  const text = [...peerURLs].sort(compareText).join(",");
  const entries = [...listed];
  const same = entries.find(([, urls]) => textsOf(urls).join(",") === text);
  return same === undefined ? entries : [same, ...entries.filter((entry) => entry !== same)];
}

async function memberDifference(
  member: etcdserverpb.Member,
  listed: readonly ServerUrl[],
  resolveHost: ResolveHost,
): Promise<string | null> {
  let urls: ServerUrl[];
  try {
    urls = member.peerURLs.map((text) => parseServerUrl(text));
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return error.message;
  }
  urls.sort((a, b) => compareText(a.text, b.text));
  return urlsDifference(urls, listed, resolveHost);
}

/** Formats a cluster as etcd does. */
function membershipText({ clusterId, members }: PeerMembership): string {
  const texts = members.map(
    ({ ID, peerURLs, isLearner, name, clientURLs }) =>
      `&{ID:${memberIdText(ID)} RaftAttributes:{PeerURLs:[${peerURLs.join(" ")}] ` +
      `IsLearner:${isLearner}} Attributes:{Name:${name} ClientURLs:[${clientURLs.join(" ")}]}}`,
  );
  return `{ClusterID:${memberIdText(clusterId)} Members:[${texts.join(" ")}] RemovedMemberIDs:[]}`;
}

/**
 * Whether this version of the server can join the cluster. The cluster version reported by each
 * reachable member must be between 3.0 and the local minor version. It may be one minor version
 * higher if the cluster is being downgraded to the local version.
 */
async function isCompatible(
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
