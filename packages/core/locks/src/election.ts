/**
 * Leader election. Candidates queue under a name. The oldest candidate is the leader until it
 * resigns or its lease expires or is revoked. Observers see every leader and every value that a
 * leader proclaims.
 */

import { type etcdserverpb as pb, RequestError, type v3electionpb } from "@kvorum/proto";
import * as mvccpb from "@kvorum/proto/mvccpb";
import type { RecipeCalls } from "./calls.ts";
import {
  type Candidate,
  enqueue,
  findWaiter,
  isCreatedAt,
  isWaiter,
  leave,
  queueRange,
  waitForPredecessors,
} from "./queue.ts";

type Header = pb.ResponseHeader | null;

export interface WonElection {
  readonly leader: v3electionpb.LeaderKey;
  /** Header of the response that enqueued the candidate. */
  readonly header: Header;
}

/**
 * Waits until the candidate is the leader. If the caller cancels, the candidate is withdrawn.
 *
 * @throws RequestError ElectionNotLeader if the lease is lost while waiting, or any error from
 *   `calls`.
 */
export async function campaign(
  calls: RecipeCalls,
  candidate: Candidate,
  value: Uint8Array,
): Promise<WonElection> {
  const { name, leaseId: lease } = candidate;
  const waiter = await enqueue(calls, candidate, value);
  const leader = { name, key: waiter.key, rev: waiter.revision, lease };
  try {
    if (!waiter.isFirst && (await waitForPredecessors(calls, name, waiter)) === null) {
      throw new RequestError("ElectionNotLeader", { hasStack: true });
    }
    return { leader, header: waiter.header };
  } catch (error) {
    await leave(calls, waiter);
    throw error;
  }
}

/**
 * Updates the leader's value.
 *
 * @throws RequestError ElectionNotLeader if leadership was lost, or any error from `calls`.
 */
export async function proclaim(
  calls: RecipeCalls,
  { key, rev, lease }: Pick<v3electionpb.LeaderKey, "key" | "rev" | "lease">,
  value: Uint8Array,
): Promise<Header> {
  // If the caller does not know the lease ID, the put must keep the key attached to its current
  // lease.
  const bound = lease === 0n ? { ignoreLease: true } : { lease };
  const response = await calls.txn({
    compare: [isCreatedAt(key, rev)],
    success: [{ requestPut: { key, value, ...bound } }],
  });
  if (!response.succeeded) throw new RequestError("ElectionNotLeader", { hasStack: true });
  return response.header;
}

/** Resigns leadership. Does nothing if leadership was already lost. */
export async function resign(
  calls: RecipeCalls,
  { key, rev }: Pick<v3electionpb.LeaderKey, "key" | "rev">,
): Promise<Header> {
  const response = await calls.txn({
    compare: [isCreatedAt(key, rev)],
    success: [{ requestDeleteRange: { key } }],
  });
  return response.header;
}

export interface ObservedLeader {
  readonly header: Header;
  readonly kv: mvccpb.KeyValue;
}

/** @throws RequestError ElectionNoLeader, or any error from `calls`. */
export async function currentLeader(calls: RecipeCalls, name: Uint8Array): Promise<ObservedLeader> {
  const leader = await findWaiter(calls, name);
  if (leader.kv === null) throw new RequestError("ElectionNoLeader", { hasStack: true });
  return { header: leader.header, kv: leader.kv };
}

/** Yields the current leader, then each new leader or proclaimed value. Returns if the server cancels a watch. */
export async function* observeLeaders(
  calls: RecipeCalls,
  name: Uint8Array,
): AsyncGenerator<ObservedLeader, void, void> {
  for await (const leader of observeLeadership(calls, name)) if (leader !== null) yield leader;
}

/** Like observeLeaders(), but also yields null once for each period without a leader. */
export async function* observeLeadership(
  calls: RecipeCalls,
  name: Uint8Array,
): AsyncGenerator<ObservedLeader | null, void, void> {
  let isVacant = false;
  for (;;) {
    const { header, kv: current } = await findWaiter(calls, name);
    let nextRevision = (header?.revision ?? 0) + 1;
    let leader: ObservedLeader | "canceled" | "compacted";
    if (current !== null) leader = { header, kv: current };
    else {
      if (!isVacant) yield null;
      isVacant = true;
      leader = await firstPut(calls, name, nextRevision);
      if (leader === "canceled") return;
      if (leader === "compacted") continue;
      nextRevision = leader.kv.modRevision + 1;
    }
    isVacant = false;
    yield leader;
    const { key } = leader.kv;
    let hasEnded = false;
    for await (const response of calls.watch({ key, startRevision: nextRevision })) {
      for (const { type, kv } of response.events) {
        if (type === mvccpb.EventType.DELETE) {
          hasEnded = true;
          break;
        }
        if (kv !== null) yield { header: response.header, kv };
      }
      // It is harmless to miss compacted events, because the next iteration reads the current
      // state.
      hasEnded ||= response.compactRevision !== 0;
      if (hasEnded || response.canceled) break;
    }
    if (!hasEnded) return;
  }
}

async function firstPut(
  calls: RecipeCalls,
  name: Uint8Array,
  startRevision: number,
): Promise<ObservedLeader | "canceled" | "compacted"> {
  for await (const response of calls.watch({ ...queueRange(name), startRevision })) {
    for (const { type, kv } of response.events) {
      if (type === mvccpb.EventType.PUT && kv !== null && isWaiter(name, kv))
        return { header: response.header, kv };
    }
    if (response.compactRevision !== 0) return "compacted";
    if (response.canceled) return "canceled";
  }
  return "canceled";
}
