/** Collects evidence from a cluster through its client ports. It works with Go members too. */

import type { Session } from "@kvorum/feature-kit/command";
import { EndpointError, parseEndpoint, pause } from "@kvorum/transport";
import { readCallers } from "../../evidence/callers.ts";
import {
  type CertificateEvidence,
  type Evidence,
  isLoopback,
  type ListedMember,
  type MemberEvidence,
  unreachedMember,
} from "../../evidence/evidence.ts";
import { readComparedSettings } from "../../evidence/settings.ts";
import { sampleWrites } from "../../evidence/write-sample.ts";
import { latestAlarms } from "./alarms.ts";
import { localCertificates, presentedCertificate } from "./certificates.ts";
import { collectMigration } from "./collect-migration.ts";
import { collectUpgrade } from "./collect-upgrade.ts";
import { MemberProbe, type Reading } from "./member-probe.ts";
import { unstoredRevocations } from "./revocations.ts";

const HASH_TIMEOUT_MS = 10 * 60_000;

interface Target {
  readonly probe: MemberProbe;
  readonly reading: Reading;
}

export type ClusterEvidence = Omit<Evidence, "tolerance" | "memoryLimitBytes" | "dataDirectory">;

export async function collect(
  session: Session,
): Promise<{ evidence: ClusterEvidence; metrics: Record<string, string | null> }> {
  const { flags, progress } = session;
  const connection = await session.connection();
  const open = async (endpoint: string): Promise<Target> => {
    const probe = await MemberProbe.open(session, endpoint);
    return { probe, reading: await probe.read() };
  };
  const given = await Promise.all([...new Set(connection.endpoints)].map(open));
  const firstList = commonList(given.map(({ reading }) => reading));
  const { urls, skipped } = otherMembers(given, firstList ?? [], flags.bool("cluster"));
  const targets = [...given, ...(await Promise.all(urls.map(open)))];
  const live = targets.filter(({ reading }) => reading.values !== null);

  // The earlier readings were taken at different times, so take new readings at the start of the
  // window.
  const startedMs = performance.now();
  const before = new Map(
    await Promise.all(live.map(async ({ probe }) => [probe, await probe.read()] as const)),
  );
  const isVoter = ({ reading }: Target) =>
    !firstList?.some(({ id, isLearner }) => isLearner && id === reading.id);
  const serving = live.find(
    (one) => isVoter(one) && one.reading.error === null && one.reading.values!["hasLeader"] === 1,
  );
  const writes = live.length === 0 ? "no member responds" : await observe(session, serving?.probe);
  const windowSeconds = (performance.now() - startedMs) / 1000;
  const after = await Promise.all(
    targets.map(({ probe, reading }) => (before.has(probe) ? probe.read() : reading)),
  );

  progress.show("Reading certificates");
  const memberList = commonList(after) ?? firstList;
  const tls = connection.tls?.() ?? {};
  const handshake = { tls, timeoutMs: flags.durationMs("dial-timeout") };
  const revisions = after.flatMap(({ values }) => values?.["revision"] ?? []);
  const members = await Promise.all(
    targets.map(async ({ probe }, index): Promise<MemberEvidence> => {
      const { values, alarms: _alarms, ...reading } = after[index]!;
      const expected =
        memberList?.filter(
          ({ clientUrls }) => clientUrls.includes(probe.url) || clientUrls.includes(probe.endpoint),
        ) ?? [];
      // A URL that several members advertise, such as the default URL, does not identify a member.
      const advertiser = expected.length === 1 ? expected[0] : undefined;
      const listed = memberList?.find(({ id }) => id === reading.id);
      const peerUrl = flags.bool("cluster") ? ((listed ?? advertiser)?.peerUrls[0] ?? "") : "";
      return {
        ...reading,
        name: (advertiser ?? listed)?.name || probe.address,
        endpoint: probe.endpoint,
        expectedId: advertiser?.id ?? null,
        before: before.get(probe)?.values ?? null,
        after: values,
        skipped: null,
        callers: reading.error === null ? await readCallers(probe.etcd.client) : undefined,
        settings:
          reading.error === null ? await readComparedSettings(probe.etcd.client) : undefined,
        certificates: withoutDuplicates([
          ...(await presentedCertificate("server", probe.url, handshake)),
          ...(isRemoteLoopback(peerUrl, given)
            ? []
            : await presentedCertificate("peer", peerUrl, handshake)),
        ]),
        hash:
          (flags.bool("deep") || flags.bool("upgrade")) && values !== null
            ? await hashOf(probe, Math.min(...revisions))
            : null,
      };
    }),
  );
  const evidence = {
    nowMs: Date.now(),
    windowSeconds,
    members: [...withoutAliases(members), ...skipped].sort((a, b) =>
      a.name.localeCompare(b.name, "en"),
    ),
    memberList,
    alarms: latestAlarms(after),
    writes,
    certificates: localCertificates(tls),
    unstoredRevocations: await unstoredRevocations(session, serving?.probe),
    upgrade: flags.bool("upgrade")
      ? await collectUpgrade(
          live.map(({ probe }) => probe),
          serving?.probe,
        )
      : undefined,
    migration: flags.bool("migration")
      ? await collectMigration(
          live.map(({ probe }) => probe),
          serving?.probe,
          progress,
        )
      : undefined,
  };
  return {
    evidence,
    metrics: Object.fromEntries(targets.map(({ probe }) => [probe.endpoint, probe.metricsPage])),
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

/** Samples the writes until the window has elapsed. */
async function observe(
  session: Session,
  probe: MemberProbe | undefined,
): Promise<Evidence["writes"]> {
  const { flags, progress, signal } = session;
  const windowMs = flags.durationMs("window");
  const sampling = new AbortController();
  const writes =
    probe === undefined
      ? "no member serves requests"
      : sampleWrites(probe.etcd.client, sampling.signal);
  progress.begin("Observing the cluster", windowMs);
  const startedMs = performance.now();
  for (
    let elapsedMs = 0;
    elapsedMs < windowMs && !signal.aborted;
    elapsedMs = performance.now() - startedMs
  ) {
    progress.at(elapsedMs);
    await pause(Math.min(200, windowMs - elapsedMs), signal);
  }
  sampling.abort();
  signal.throwIfAborted();
  return await writes;
}

async function hashOf(probe: MemberProbe, revision: number): Promise<MemberEvidence["hash"]> {
  const response = await probe.attempt((etcd) =>
    etcd.raw.maintenance.hashKv({ revision }, { timeoutMs: HASH_TIMEOUT_MS }),
  );
  return response && { revision, compactRevision: response.compactRevision, hash: response.hash };
}
