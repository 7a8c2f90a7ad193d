/** Collects the evidence for safety.ts from the running members. */

import {
  fetchMetrics,
  keyIdOf,
  presentedChain,
  type Session,
  statusOf,
} from "@kvorum/feature-kit/command";
import { parseCertificate } from "@kvorum/net";
import type { Observation } from "./safety.ts";

export type ListedMember = Parameters<typeof statusOf>[1];

export async function observe(session: Session, member: ListedMember): Promise<Observation> {
  const status = await statusOf(session, member);
  const id = member.ID.toString(16);
  return {
    id,
    label: member.name || id,
    isLearner: member.isLearner,
    responds: status !== null,
    hasLeader: status !== null && status.leader !== 0n,
    isLeader: status?.leader === member.ID,
    links: status === null ? null : await linksOf(session, id, member.clientURLs),
  };
}

async function linksOf(session: Session, id: string, urls: readonly string[]) {
  const options = { tls: await session.httpTls(), timeoutMs: timeoutMsOf(session) };
  const readings = await Promise.all(
    urls.map((url) => fetchMetrics(url, options).catch(() => null)),
  );
  const values = readings.find((reading) => reading?.id === id)?.values;
  if (values === undefined) return null;
  return Object.entries(values).flatMap(([name, value]) =>
    name.startsWith("link:") && (value ?? 0) > 0 ? [name.slice("link:".length)] : [],
  );
}

/** Finds a member that is still starting, or whose client port is blocked. */
export async function presentsKey(
  session: Session,
  url: string,
  keyIds: readonly string[],
): Promise<boolean> {
  const [leaf] = await presentedChain(url, { tls: {}, timeoutMs: timeoutMsOf(session) });
  return leaf !== undefined && keyIds.includes(keyIdOf(parseCertificate(leaf.raw)));
}

const timeoutMsOf = ({ flags }: Session): number => flags.durationMs("dial-timeout") || 2000;
