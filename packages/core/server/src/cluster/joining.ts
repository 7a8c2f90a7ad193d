/** The identity of a member that was added to a running cluster, which it fetches from its peers. */

import { ValueError } from "@kvorum/base";
import type { Bootstrap } from "@kvorum/member";
import type { PeerMembership } from "@kvorum/peer";
import type { etcdserverpb } from "@kvorum/proto";
import { memberIdText } from "@kvorum/store";
import {
  compareText,
  type InitialCluster,
  parseInitialCluster,
  type ResolveHost,
  urlsDifference,
} from "../config/initial-cluster.ts";
import { parseServerUrl, type ServerUrl } from "../config/server-url.ts";
import {
  type BootstrapConfig,
  type BootstrapPorts,
  JOIN_AS_LEARNER,
  otherUrls,
  probeMembership,
  queryMembership,
  startedRejection,
  textsOf,
} from "./peer-membership.ts";
import { isCompatible } from "./version-check.ts";

/** Per-URL timeout for fetching the membership when joining. */
const MEMBERS_TIMEOUT_MS = 10_000;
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

export async function joinExisting(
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
export async function joinAs(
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
