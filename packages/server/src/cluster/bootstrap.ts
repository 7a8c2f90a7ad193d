/**
 * Who a member is that starts without data: one of those that bootstrap a cluster, or one that a
 * running cluster has been told of. docs/spec/apply.md 7 ("Joining") and 8;
 * docs/spec/peer-protocol.md 8.1 and 10; docs/spec/etcd-command.md 6.4.
 *
 * An initial member derives all ids from its flags; a joiner takes them from the cluster, and looks whether
 * its release may take part. Both ask the others whether this member has not run before: with an
 * emptied data directory it must not vote again under its old id.
 *
 * Nothing is written here. Refusals are logged as etcd logs them.
 */

import { createHash, randomUUID } from "node:crypto";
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
import { checkFreshStart, logBootstrapRefusal } from "../config/start-checks.ts";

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

/** How long each member is waited for that may know this one as started. */
const FOUNDED_TIMEOUT_MS = 1000;
/** How long a joiner waits for the membership from each URL. */
const MEMBERS_TIMEOUT_MS = 10_000;
const JOIN_AS_LEARNER =
  "add it with 'etcdctl member add --learner', start it, and promote it with 'etcdctl member promote'";
const OLDEST_CLUSTER: MinorVersion = { major: 3, minor: 0 };

/**
 * The bootstrap that the settings ask for, or null where it is refused, which has been logged.
 * Call it only when there is no write-ahead log yet.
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
  logBootstrapRefusal(ports.log, decided);
  return null;
}

const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();

/**
 * The bootstrap of a new cluster, derived from the settings alone, which checkFreshStart has
 * passed: the same on all initial members.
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
 * The bootstrap for a restart, in case a crash came between the making of the log and its first
 * entry; null where the settings tell of none. On every other restart they do not count, so what
 * is wrong with them refuses nothing. The ids, which are hashes, are only made for whoever asks.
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
  const isStarted = await hasBeenStarted(bootstrap.memberId, others, ports.requests);
  return isStarted ? startedRefusal(bootstrap.memberId) : bootstrap;
}

/**
 * Whether any of the others knows the member as one that has run: then it had data, and what it
 * acknowledged or voted with them must not be forgotten. All are asked, where etcd takes the first
 * answer, and asks initial members only: one that lags, or that was emptied as well, does not know yet
 * what the next one does.
 */
async function hasBeenStarted(
  memberId: bigint,
  urls: readonly string[],
  requests: BootstrapPorts["requests"],
): Promise<boolean> {
  for (const url of urls) {
    const found = await askMembership([url], FOUNDED_TIMEOUT_MS, requests, () => {
      // New members rarely start in the same instant: silence is the usual answer.
    });
    const known = found?.members.find(({ ID }) => ID === memberId);
    if (known !== undefined && known.clientURLs.length > 0) return true;
  }
  return false;
}

/**
 * An in-memory member cannot distinguish its first start from a restart, so it must not derive its IDs
 * from its flags. With random IDs, the members that joined its previous cluster reject it. Several
 * initial members could not agree on random IDs.
 */
function bootstrapInMemory(config: BootstrapConfig): Bootstrap | string {
  if (parseInitialCluster(config.initialCluster).size === 1) {
    return newBootstrap({ ...config, initialClusterToken: randomUUID() });
  }
  return `an --in-memory member cannot bootstrap a cluster together with others; ${JOIN_AS_LEARNER}`;
}

/**
 * Why an in-memory member must not join under this ID, or null. `hasBeenStarted` is not enough for a
 * member that loses its data at every restart: the members that know it may be unreachable, and a
 * voter can acknowledge entries before it has published itself. A learner counts toward no quorum, so
 * the ID is safe if every other voter confirms that it belongs to a learner that has not started.
 */
async function inMemoryJoinRefusal(
  own: etcdserverpb.Member,
  { members }: PeerMembership,
  requests: BootstrapPorts["requests"],
): Promise<string | null> {
  for (const { ID, peerURLs, isLearner } of members) {
    if (isLearner && ID !== own.ID) continue;
    const view =
      ID === own.ID
        ? { members }
        : await askMembership(peerURLs, MEMBERS_TIMEOUT_MS, requests, () => {
            // The refusal below names the member.
          });
    if (view === null) {
      return `an --in-memory member can join only while all voters are reachable, and ${memberIdText(ID)} is not`;
    }
    // A voter that lags may not have applied the addition yet, and then knows nothing of this ID.
    const known = view.members.find((member) => member.ID === own.ID);
    if (known === undefined) continue;
    if (known.clientURLs.length > 0) return startedRefusal(own.ID);
    if (!known.isLearner) {
      return `an --in-memory member cannot join as a voter; remove member ${memberIdText(own.ID)}, then ${JOIN_AS_LEARNER}`;
    }
  }
  return null;
}

function startedRefusal(memberId: bigint): string {
  return `member ${memberIdText(memberId)} has already been bootstrapped`;
}

async function joinExisting(
  config: BootstrapConfig,
  ports: BootstrapPorts,
): Promise<Bootstrap | string> {
  const { requests, log, resolveHost } = ports;
  const listed = parseInitialCluster(config.initialCluster);
  const others = otherUrls(listed, config.name);
  const found = await askMembership(others, MEMBERS_TIMEOUT_MS, requests, (address, error) =>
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
  if (await hasBeenStarted(own.ID, others, requests)) return startedRefusal(own.ID);
  const refusal = config.inMemory === true ? await inMemoryJoinRefusal(own, found, requests) : null;
  if (refusal !== null) return refusal;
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

/** Peer URLs of all members but one, sorted. */
function otherUrls(cluster: InitialCluster, ownName: string): readonly string[] {
  const urls: string[] = [];
  for (const [name, memberUrls] of cluster) if (name !== ownName) urls.push(...textsOf(memberUrls));
  return urls.sort(compareText);
}

function textsOf(urls: readonly ServerUrl[]): readonly string[] {
  return urls.map(({ text }) => text);
}

/** The membership as the first URL has it that answers; null where none does. */
async function askMembership(
  urls: readonly string[],
  timeoutMs: number,
  requests: BootstrapPorts["requests"],
  failed: (url: string, error: string) => void,
): Promise<PeerMembership | null> {
  for (const url of urls) {
    try {
      return await requests.members([url], { timeoutMs });
    } catch (error) {
      if (!(error instanceof PeerRequestError)) throw error;
      failed(url, error.message);
    }
  }
  return null;
}

/**
 * The member of the cluster that this one is: the listed members and those of the cluster must
 * pair up by their URLs. A text says why they do not.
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
  return own ?? `PeerURLs: no existing member has those of ${options.name}`;
}

/**
 * An entry with the member's own URLs comes first: names of others, which may have no address
 * while those are down, are then not looked up.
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

/** As etcd prints a cluster. */
function membershipText({ clusterId, members }: PeerMembership): string {
  const texts = members.map(
    ({ ID, peerURLs, isLearner, name, clientURLs }) =>
      `&{ID:${memberIdText(ID)} RaftAttributes:{PeerURLs:[${peerURLs.join(" ")}] ` +
      `IsLearner:${isLearner}} Attributes:{Name:${name} ClientURLs:[${clientURLs.join(" ")}]}}`,
  );
  return `{ClusterID:${memberIdText(clusterId)} Members:[${texts.join(" ")}] RemovedMemberIDs:[]}`;
}

/**
 * Whether this release may take part: the cluster version that each reachable member reports lies
 * between 3.0 and the own minor version, one more while the cluster is being downgraded to it.
 */
async function isCompatible(
  config: BootstrapConfig,
  { requests, log }: BootstrapPorts,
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
  // Answering that takes a quorum, which a cluster of one that grows to two has only with this member.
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

/** As the first member has it that says; releases before 3.5 do not. */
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
