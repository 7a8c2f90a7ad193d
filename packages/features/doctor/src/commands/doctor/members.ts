/** Finds a cluster's members from the given endpoints, and turns their readings into evidence. */

import { badArguments } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { EndpointError, parseEndpoint } from "@kvorum/transport";
import {
  type CertificateEvidence,
  type Evidence,
  isLoopback,
  type ListedMember,
  type MemberEvidence,
  unreachedMember,
} from "../../evidence/evidence.ts";
import { latestAlarms } from "./alarms.ts";
import { localCertificates, presentedCertificate } from "./certificates.ts";
import { MemberProbe, type Reading } from "./member-probe.ts";

export interface Target {
  readonly probe: MemberProbe;
  readonly reading: Reading;
}

export interface FoundMembers {
  readonly given: readonly Target[];
  /** The given endpoints, followed by the other members. */
  readonly targets: readonly Target[];
  readonly firstList: readonly ListedMember[] | null;
  /** The members that are not contacted. */
  readonly skipped: readonly MemberEvidence[];
  /** Whether the members' advertised URLs are contacted too. */
  readonly followsUrls: boolean;
}

/** Reads each endpoint once. */
export async function findMembers(
  session: Session,
  followsUrls: boolean,
  { isQuick = false } = {},
): Promise<FoundMembers> {
  const { endpoints } = await session.connection();
  const open = async (endpoint: string): Promise<Target> => {
    const probe = await MemberProbe.open(session, endpoint, isQuick).catch((error: unknown) => {
      throw error instanceof EndpointError ? badArguments(error.message) : error;
    });
    return { probe, reading: await probe.read() };
  };
  const given = await Promise.all([...new Set(endpoints)].map(open));
  const firstList = commonList(given.map(({ reading }) => reading));
  const { urls, skipped } = otherMembers(given, firstList ?? [], followsUrls);
  const targets = [...given, ...(await Promise.all(urls.map(open)))];
  return { given, targets, firstList, skipped, followsUrls };
}

/**
 * Names each target, and reads its certificates.
 * @param readings - the last reading of each target.
 * @param more - collects further evidence of one member.
 */
export async function describeMembers(
  session: Session,
  { given, targets, firstList, skipped, followsUrls }: FoundMembers,
  readings: readonly Reading[],
  more: (probe: MemberProbe, reading: Reading) => Promise<Partial<MemberEvidence>>,
): Promise<Pick<Evidence, "nowMs" | "members" | "memberList" | "alarms" | "certificates">> {
  const memberList = commonList(readings) ?? firstList;
  const tls = (await session.connection()).tls?.() ?? {};
  const handshake = { tls, timeoutMs: session.flags.durationMs("dial-timeout") };
  const members = await Promise.all(
    targets.map(async ({ probe }, index): Promise<MemberEvidence> => {
      const { values, alarms: _alarms, ...reading } = readings[index]!;
      const expected =
        memberList?.filter(
          ({ clientUrls }) => clientUrls.includes(probe.url) || clientUrls.includes(probe.endpoint),
        ) ?? [];
      // A URL that several members advertise, such as the default URL, does not identify a member.
      const advertiser = expected.length === 1 ? expected[0] : undefined;
      const listed = memberList?.find(({ id }) => id === reading.id);
      const peerUrl = followsUrls ? ((listed ?? advertiser)?.peerUrls[0] ?? "") : "";
      const [further, server, peer] = await Promise.all([
        more(probe, readings[index]!),
        presentedCertificate("server", probe.url, handshake),
        isRemoteLoopback(peerUrl, given) ? [] : presentedCertificate("peer", peerUrl, handshake),
      ]);
      return {
        ...unreachedMember((advertiser ?? listed)?.name || probe.address, probe.endpoint),
        ...reading,
        expectedId: advertiser?.id ?? null,
        after: values,
        certificates: withoutDuplicates([...server, ...peer]),
        ...further,
      };
    }),
  );
  return {
    nowMs: Date.now(),
    members: [...withoutAliases(members), ...skipped].sort((a, b) =>
      a.name.localeCompare(b.name, "en"),
    ),
    memberList,
    alarms: latestAlarms(readings),
    certificates: localCertificates(tls),
  };
}

/**
 * Returns the member list of the cluster that most endpoints belong to. On a tie, returns the
 * longest list.
 */
function commonList(readings: readonly Reading[]): readonly ListedMember[] | null {
  const support = ({ clusterId }: Reading) =>
    readings.filter((other) => other.clusterId === clusterId).length;
  const lists = readings.filter(({ members }) => members !== null);
  return (
    lists.sort((a, b) => support(b) - support(a) || b.members!.length - a.members!.length)[0]
      ?.members ?? null
  );
}

/**
 * Whether `url` is a loopback address of another host. If the cluster was reached over the network,
 * a member's loopback address refers to that member's host, not to this host.
 */
function isRemoteLoopback(url: string, given: readonly Target[]): boolean {
  return isLoopback(url) && !given.some(({ probe }) => isLoopback(probe.url));
}

/** Chooses a URL for each member that the given endpoints do not cover. */
function otherMembers(given: readonly Target[], list: readonly ListedMember[], isWanted: boolean) {
  const urls = new Set<string>();
  const skipped: MemberEvidence[] = [];
  const isTls = given.some(({ probe }) => probe.isTls);
  for (const { id, name, clientUrls } of list) {
    if (given.some(({ reading }) => reading.id === id)) continue;
    const isGiven = given.some(({ probe }) => clientUrls.includes(probe.url));
    const isShared = list.some((other) => other.id !== id && other.clientUrls[0] === clientUrls[0]);
    if (isGiven && !isShared) continue;
    // Credentials that were meant for TLS must not be sent in the clear.
    const url = clientUrls.find(
      (one) =>
        isValid(one) && !isRemoteLoopback(one, given) && (!isTls || /^(https|unixs):/.test(one)),
    );
    if (isWanted && url !== undefined && !isShared) urls.add(url);
    else {
      const reason =
        name === ""
          ? "it has not started"
          : isWanted
            ? "it advertises no usable client URL; add it to --endpoints"
            : "it is not in --endpoints";
      skipped.push({
        ...unreachedMember(name || id, clientUrls[0] ?? ""),
        expectedId: id,
        skipped: reason,
      });
    }
  }
  return { urls: [...urls], skipped };
}

function isValid(url: string): boolean {
  try {
    parseEndpoint(url);
    return true;
  } catch (error) {
    if (error instanceof EndpointError) return false;
    throw error;
  }
}

/** Removes duplicate members, which occur if two endpoints lead to the same member. */
function withoutAliases(members: readonly MemberEvidence[]): MemberEvidence[] {
  const key = ({ name, id, clusterId }: MemberEvidence) => `${name} ${id} ${clusterId}`;
  return [...new Map(members.map((member) => [key(member), member])).values()];
}

/** A member's server and peer certificates usually have the same CA. */
function withoutDuplicates(certificates: readonly CertificateEvidence[]): CertificateEvidence[] {
  return [...new Map(certificates.map((one) => [JSON.stringify(one), one])).values()];
}
