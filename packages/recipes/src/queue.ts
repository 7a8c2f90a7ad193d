/**
 * The order behind locks and elections: each participant puts a key of its own under a common prefix,
 * attached to its lease, and the key with the smallest create revision has the turn. Waiting means
 * watching the next older key until it is deleted, so that each release wakes one waiter only.
 */

import { bytesToLatin1, concatBytes, equalBytes, utf8ToBytes } from "@kvorum/base";
import { type Init, RequestError } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import * as mvccpb from "@kvorum/proto/mvccpb";
import type { RecipeCalls } from "./calls.ts";

export interface Waiter {
  readonly key: Uint8Array;
  /** Create revision of the key: the place in the order. */
  readonly revision: number;
  /** What the key held when the place was taken. */
  readonly value: Uint8Array;
  /** Of the answer that gave the place. */
  readonly header: pb.ResponseHeader | null;
  /** Nobody is in front. */
  readonly isFirst: boolean;
}

export interface Candidate {
  readonly name: Uint8Array;
  /** Must be granted; the place ends with it. */
  readonly leaseId: bigint;
}

const SLASH = 0x2f;
const NO_BYTES = new Uint8Array(0);

/** The keys under which those who want `name` queue. */
export function queueRange(name: Uint8Array): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = new Uint8Array(name.length + 1);
  const rangeEnd = new Uint8Array(name.length + 1);
  key.set(name);
  rangeEnd.set(name);
  key[name.length] = SLASH;
  rangeEnd[name.length] = SLASH + 1;
  return { key, rangeEnd };
}

/**
 * Whether a key below the name is a place: it is named for the lease that it ends with, as Go's clients
 * do it too. Any other key is somebody else's, and in nobody's way.
 */
export function isWaiter(name: Uint8Array, { key, lease }: mvccpb.KeyValue): boolean {
  if (lease === 0n) return false;
  const suffix = bytesToLatin1(key.subarray(name.length + 1));
  return suffix === BigInt.asUintN(64, lease).toString(16) || suffix === lease.toString(16);
}

export interface FoundWaiter {
  /** Null: there is no such place. */
  readonly kv: mvccpb.KeyValue | null;
  /** False where other keys were in front: the place came without its value. */
  readonly hasValue: boolean;
  /** Of the first answer. */
  readonly header: pb.ResponseHeader | null;
}

/** Keys that are asked for at a time where others lie among the places. */
const MAX_PAGE_KEYS = 1_000;

/** The oldest place, which has the turn; with `before`, the youngest of those that are older than that. */
export async function findWaiter(
  calls: RecipeCalls,
  name: Uint8Array,
  before?: number,
): Promise<FoundWaiter> {
  const isOldest = before === undefined;
  const { ASCEND, DESCEND } = pb.SortOrder;
  let first: pb.RangeResponse | null = null;
  let bounds: Init<pb.RangeRequest> = isOldest ? {} : { maxCreateRevision: before - 1 };
  for (let limit = 1; ; limit = Math.min(limit * 10, MAX_PAGE_KEYS)) {
    const answer = await calls.range({
      ...queueRange(name),
      ...bounds,
      limit,
      keysOnly: first !== null,
      sortTarget: pb.SortTarget.CREATE,
      sortOrder: isOldest ? ASCEND : DESCEND,
    });
    first ??= answer;
    const kv = answer.kvs.find((one) => isWaiter(name, one)) ?? null;
    if (kv !== null || answer.kvs.length < limit) {
      return { kv, hasValue: answer === first, header: first.header };
    }
    const last = answer.kvs.at(-1)!.createRevision;
    bounds = isOldest ? { minCreateRevision: last + 1 } : { maxCreateRevision: last - 1 };
  }
}

/** True while `key` is the one that was created at `revision`; 0: while there is none. */
export function isCreatedAt(key: Uint8Array, revision: number): Init<pb.Compare> {
  return {
    key,
    target: pb.CompareTarget.CREATE,
    result: pb.CompareResult.EQUAL,
    createRevision: BigInt(revision),
  };
}

/** The key that represents a candidate in the queue. */
export function waiterKey({ name, leaseId }: Candidate): Uint8Array {
  return concatBytes([queueRange(name).key, utf8ToBytes(BigInt.asUintN(64, leaseId).toString(16))]);
}

/** Takes a place at the end, or finds the one that the lease has already. */
export async function enqueue(
  calls: RecipeCalls,
  { name, leaseId }: Candidate,
  value: Uint8Array,
): Promise<Waiter> {
  const key = waiterKey({ name, leaseId });
  const owner = {
    requestRange: {
      ...queueRange(name),
      limit: 1,
      sortTarget: pb.SortTarget.CREATE,
      sortOrder: pb.SortOrder.ASCEND,
    },
  };
  const response = await calls.txn({
    compare: [isCreatedAt(key, 0)],
    success: [{ requestPut: { key, value, lease: leaseId } }, owner],
    failure: [{ requestRange: { key } }, owner],
  });
  const { header, succeeded } = response;
  const own = response.responses[0]?.responseRange?.kvs[0];
  const revision = succeeded ? (header?.revision ?? 0) : (own?.createRevision ?? 0);
  const first = response.responses[1]?.responseRange?.kvs[0];
  const waiter = { key, revision, value: succeeded ? value : (own?.value ?? NO_BYTES), header };
  if (first === undefined || equalBytes(first.key, key)) return { ...waiter, isFirst: true };
  if (isWaiter(name, first)) return { ...waiter, isFirst: false };
  try {
    return { ...waiter, isFirst: (await findWaiter(calls, name, revision)).kv === null };
  } catch (error) {
    await leave(calls, waiter);
    throw error;
  }
}

/**
 * Resolves when every older key is gone and the own one is still there, with the answer that says
 * so; null where the own one is gone too.
 */
export async function waitForPredecessors(
  calls: RecipeCalls,
  name: Uint8Array,
  waiter: Waiter,
): Promise<pb.RangeResponse | null> {
  for (;;) {
    const { kv, header } = await findWaiter(calls, name, waiter.revision);
    if (kv === null) break;
    await waitForDelete(calls, kv.key, (header?.revision ?? 0) + 1);
  }
  const own = await calls.range({ key: waiter.key });
  return own.kvs[0]?.createRevision === waiter.revision ? own : null;
}

/** Resolves when the one who has the turn now has left it; at once where nobody has it. */
export async function waitForOwner(calls: RecipeCalls, name: Uint8Array): Promise<void> {
  let owner = await findWaiter(calls, name);
  const revision = owner.kv?.createRevision;
  while (owner.kv !== null && owner.kv.createRevision === revision) {
    await waitForDelete(calls, owner.kv.key, (owner.header?.revision ?? 0) + 1);
    owner = await findWaiter(calls, name);
  }
}

async function waitForDelete(
  calls: RecipeCalls,
  key: Uint8Array,
  startRevision: number,
): Promise<void> {
  for await (const response of calls.watch({ key, startRevision })) {
    if (response.events.some(({ type }) => type === mvccpb.EventType.DELETE)) return;
    // What was compacted meanwhile may hold the deletion: look at the queue again.
    if (response.compactRevision !== 0) return;
    if (response.canceled) break;
  }
  throw new RequestError("LostWatcher");
}

/** Leaves the queue, where the place is still this one. */
export function leave(calls: RecipeCalls, waiter: Pick<Waiter, "key" | "revision">): Promise<void> {
  return calls.withdraw(leaving(waiter));
}

export function leaving({ key, revision }: Pick<Waiter, "key" | "revision">): Init<pb.TxnRequest> {
  return {
    compare: [isCreatedAt(key, revision)],
    success: [{ requestDeleteRange: { key } }],
  };
}
