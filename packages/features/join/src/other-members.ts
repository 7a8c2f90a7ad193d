/** Compares a damaged member with the others before it has itself removed. */

import type { etcdserverpb } from "@kvorum/proto";
import type { MemberIdentity } from "@kvorum/storage";
import { type ClusterApi, isSecure } from "./cluster-api.ts";
import { JoinError, TransientError } from "./join-error.ts";

export interface Others {
  readonly responses: readonly {
    readonly url: string;
    readonly status: etcdserverpb.StatusResponse;
  }[];
  readonly voterIds: readonly bigint[];
}

/** @throws JoinError; TransientError if no other member responds. */
export async function readOthers(
  api: Pick<ClusterApi, "urls" | "status">,
  members: readonly etcdserverpb.Member[],
  { clusterId, memberId }: MemberIdentity,
): Promise<Others> {
  const others = members.filter(({ ID }) => ID !== memberId);
  // The credentials must not be sent in plain text unless the operator has chosen that.
  const isAllowed = (url: string) => isSecure(url) || !api.urls.every(isSecure);
  const urls = new Set([
    ...api.urls,
    ...others.flatMap(({ clientURLs }) => clientURLs.filter(isAllowed)),
  ]);
  const statusAt = (url: string) =>
    api.status(url).catch((error: unknown) => {
      // An advertised URL, such as localhost, can lead to a server that rejects the credentials.
      if (error instanceof JoinError && !api.urls.includes(url)) return null;
      throw error;
    });
  const results = await Promise.all(
    [...urls].map(async (url) => ({ url, status: await statusAt(url) })),
  );
  const responses = results.flatMap(({ url, status }) =>
    status?.header?.clusterId === clusterId ? { url, status } : [],
  );
  if (responses.length === 0) throw new TransientError("no member reports its status");
  return { responses, voterIds: others.filter(({ isLearner }) => !isLearner).map(({ ID }) => ID) };
}

const leaderOf = ({ responses }: Others) =>
  responses.find(({ status }) => status.leader === status.header!.memberId);

/** @throws JoinError if the leader, or every other voter, has committed less than `index`. */
export function requireNotBehind(others: Others, index: number): void {
  const { responses, voterIds } = others;
  const highest = Math.max(...responses.map(({ status }) => status.raftIndex));
  const isShown =
    leaderOf(others) !== undefined ||
    voterIds.every((id) => responses.some(({ status }) => status.header!.memberId === id));
  if (highest >= index || !isShown) return;
  throw new JoinError(
    `the other members are at index ${highest}, but this member has committed index ${index}, so replacing it would lose writes; run 'kvorum repair'`,
  );
}

/**
 * A Kvorum leader sends its store as it is. A Go leader sends a bbolt file, which takes space until a
 * store has been built from its pages in use.
 */
export async function neededBytes(
  api: Pick<ClusterApi, "metrics">,
  others: Others,
): Promise<number> {
  const { url, status } = leaderOf(others) ?? others.responses[0]!;
  // If the metrics are unavailable, the larger size is assumed.
  const metrics = await api.metrics(url).catch(() => null);
  const isKvorum =
    metrics?.values["availableBytes"] !== undefined || metrics?.values["lastIndex"] !== undefined;
  return isKvorum ? status.dbSize : status.dbSize + status.dbSizeInUse;
}
