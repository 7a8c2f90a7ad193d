/**
 * The wait queue underlying locks and elections. Each participant puts a key under a common prefix
 * and attaches it to its lease. The key with the lowest create revision is the owner. Each waiter
 * watches its immediate predecessor for deletion, so a release wakes only one waiter.
 *
 * All calls with one lease share a key, and the withdrawal of a canceled call may arrive after the
 * client's retry. A retry therefore claims the key by writing it again, and a withdrawal deletes only
 * the version that its own call wrote.
 */

import { concatBytes, equalBytes, utf8ToBytes } from "@kvorum/base";
import { type Init, RequestError } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import * as mvccpb from "@kvorum/proto/mvccpb";
import type { RecipeCalls } from "./calls.ts";

export interface Waiter {
  readonly key: Uint8Array;
  /** The key's create revision, which determines its queue position. */
  readonly revision: number;
  /** The revision of this call's write to the key. */
  readonly modRevision: number;
  /** Header of the enqueue response. */
  readonly header: pb.ResponseHeader | null;
  /** Whether the waiter has no predecessors. */
  readonly isFirst: boolean;
}

export interface Candidate {
  readonly name: Uint8Array;
  /** An existing lease. The waiter key is attached to it. */
  readonly leaseId: bigint;
}

const SLASH = 0x2f;
const NO_BYTES = new Uint8Array(0);

/** Returns the key range of the queue for `name`. */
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
 * The names that clients give to the waiter key of a lease: its ID in hexadecimal, as Go's client
 * does, or in decimal, as the npm package `etcd3` does.
 */
export function waiterNames(lease: bigint): string[] {
  return [BigInt.asUintN(64, lease), lease].flatMap((id) => [id.toString(16), id.toString()]);
}

/** Whether a key under the prefix has no further slash. A deeper key belongs to another name. */
function isDirectlyUnder(name: Uint8Array, key: Uint8Array): boolean {
  return !key.includes(SLASH, name.length + 1);
}

/**
 * Whether a key under the prefix is a waiter key. Clients name these keys in different ways, so every
 * leased key directly under the name counts. Other keys are unrelated and do not block any waiter.
 */
export function isWaiter(name: Uint8Array, { key, lease }: mvccpb.KeyValue): boolean {
  return lease !== 0n && isDirectlyUnder(name, key);
}

export interface FoundWaiter {
  /** Null if there is no such waiter. */
  readonly kv: mvccpb.KeyValue | null;
  /** Header of the first response. */
  readonly header: pb.ResponseHeader | null;
}

/** Maximum page size when unrelated keys are mixed in with the waiter keys. */
const MAX_PAGE_KEYS = 1_000;

/**
 * Finds the oldest waiter, which is the owner. With `before`, finds the newest waiter created
 * before that revision.
 */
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
    const response = await calls.range({
      ...queueRange(name),
      ...bounds,
      limit,
      keysOnly: first !== null,
      sortTarget: pb.SortTarget.CREATE,
      sortOrder: isOldest ? ASCEND : DESCEND,
    });
    first ??= response;
    const { header } = first;
    const page = response === first ? first.kvs : await skipUnrelated(calls, name, response.kvs);
    for (const listed of page) {
      const kv = response === first ? listed : await readCandidate(calls, listed);
      if (kv !== null && isWaiter(name, kv)) return { kv, header };
    }
    if (response.kvs.length < limit) return { kv: null, header };
    // The page may end among the keys of one transaction, so the next one repeats that revision.
    const last = response.kvs.at(-1)!.createRevision;
    const step = limit === MAX_PAGE_KEYS && response.kvs[0]!.createRevision === last ? 1 : 0;
    bounds = isOldest ? { minCreateRevision: last + step } : { maxCreateRevision: last - step };
  }
}

/** Below the default of --max-txn-ops. */
const MAX_COMPARED_KEYS = 100;

/**
 * Removes keys that cannot be waiters from a keys-only page, in which etcd 3.7 omits the leases. The
 * leases are compared in batches, because reading each key would take a round trip.
 */
async function skipUnrelated(
  calls: RecipeCalls,
  name: Uint8Array,
  page: readonly mvccpb.KeyValue[],
): Promise<mvccpb.KeyValue[]> {
  const remaining = new Set(page.filter(({ key }) => isDirectlyUnder(name, key)));
  const unknown = [...remaining].filter(({ lease }) => lease === 0n);
  while (unknown.length > 1) {
    const batch = unknown.splice(0, MAX_COMPARED_KEYS);
    const compare = batch.map(({ key }) => ({
      key,
      target: pb.CompareTarget.LEASE,
      result: pb.CompareResult.EQUAL,
      lease: 0n,
    }));
    // Without a linearizable read, a lagging member could compare a holder's key before it exists.
    const success = [{ requestRange: { key: batch[0]!.key, countOnly: true } }];
    // The server may allow fewer comparisons. The individual reads report any other error.
    const response = await calls.txn({ compare, success }).catch(() => null);
    if (response === null) break;
    if (response.succeeded) for (const kv of batch) remaining.delete(kv);
  }
  return [...remaining];
}

/** Reads a key of a keys-only page, with its value and lease. */
async function readCandidate(
  calls: RecipeCalls,
  { key, createRevision }: mvccpb.KeyValue,
): Promise<mvccpb.KeyValue | null> {
  const [kv] = (await calls.range({ key })).kvs;
  return kv?.createRevision === createRevision ? kv : null;
}

/**
 * A comparison that holds if `key` was created at `revision`. Revision 0 means that the key does
 * not exist.
 */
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

/**
 * Adds a waiter to the end of the queue. If the lease already has a waiter, claims that waiter.
 * @param value - null to keep the value of an existing key.
 */
export async function enqueue(
  calls: RecipeCalls,
  { name, leaseId }: Candidate,
  value: Uint8Array | null,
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
  // A claim is a second transaction, so that the first changes no existing key if it arrives late.
  let existing = 0;
  let response: pb.TxnResponse;
  for (;;) {
    const ignoreValue = value === null && existing !== 0;
    response = await calls.txn({
      compare: [isCreatedAt(key, existing)],
      success: [
        { requestPut: { key, value: value ?? NO_BYTES, ignoreValue, lease: leaseId } },
        owner,
      ],
      failure: [{ requestRange: { key } }],
    });
    if (response.succeeded) break;
    calls.throwIfCanceled?.();
    existing = response.responses[0]?.responseRange?.kvs[0]?.createRevision ?? 0;
  }
  const { header } = response;
  const modRevision = header?.revision ?? 0;
  const waiter = { key, revision: existing || modRevision, modRevision, header };
  const first = response.responses[1]?.responseRange?.kvs[0];
  const hasPredecessor = first !== undefined && !equalBytes(first.key, key);
  if (hasPredecessor && isWaiter(name, first)) return { ...waiter, isFirst: false };
  try {
    calls.throwIfCanceled?.();
    const isFirst = !hasPredecessor || (await findWaiter(calls, name, waiter.revision)).kv === null;
    return { ...waiter, isFirst };
  } catch (error) {
    // An existing key at the head of the queue may have been granted to another call.
    if (existing === 0) await leave(calls, waiter);
    throw error;
  }
}

/**
 * Waits until all older waiter keys are deleted. Returns the response that confirms that this
 * waiter's key still exists. Returns null if this waiter's key was also deleted.
 */
export async function waitForPredecessors(
  calls: RecipeCalls,
  name: Uint8Array,
  waiter: Waiter,
): Promise<Pick<pb.RangeResponse, "header"> | null> {
  for (;;) {
    const { kv, header } = await findWaiter(calls, name, waiter.revision);
    if (kv === null) break;
    await waitForDelete(calls, kv.key, (header?.revision ?? 0) + 1);
  }
  const { key, revision } = waiter;
  const own = await calls.range({ key });
  if (own.kvs[0]?.createRevision !== revision) return null;
  if (own.kvs[0].modRevision === waiter.modRevision) return own;
  // Another call has claimed the key, and could still withdraw it.
  const claim = await calls.txn({
    compare: [isCreatedAt(key, revision)],
    success: [{ requestPut: { key, ignoreValue: true, ignoreLease: true } }],
  });
  return claim.succeeded ? claim : null;
}

/** Resolves when the current owner leaves the queue, or immediately if there is no owner. */
export async function waitForOwner(calls: RecipeCalls, name: Uint8Array): Promise<void> {
  let owner = await findWaiter(calls, name);
  const revision = owner.kv?.createRevision;
  while (owner.kv !== null && owner.kv.createRevision === revision) {
    await waitForDelete(calls, owner.kv.key, (owner.header?.revision ?? 0) + 1);
    owner = await findWaiter(calls, name);
  }
}

/**
 * Resolves when a waiter's key has been deleted.
 * @param existsAt - a revision at which the key existed, which saves a read
 */
export async function waitForRelease(
  calls: RecipeCalls,
  { key, revision }: Pick<Waiter, "key" | "revision">,
  existsAt?: number,
): Promise<void> {
  if (existsAt !== undefined && (await waitForDelete(calls, key, existsAt + 1))) return;
  for (;;) {
    const { kvs, header } = await calls.range({ key });
    if (kvs[0]?.createRevision !== revision) return;
    if (await waitForDelete(calls, key, (header?.revision ?? 0) + 1)) return;
  }
}

/** Returns false if the history was compacted, so that the caller must read the key again. */
async function waitForDelete(
  calls: RecipeCalls,
  key: Uint8Array,
  startRevision: number,
): Promise<boolean> {
  for await (const response of calls.watch({ key, startRevision })) {
    if (response.events.some(({ type }) => type === mvccpb.EventType.DELETE)) return true;
    if (response.compactRevision !== 0) return false;
    if (response.canceled) break;
  }
  throw new RequestError("LostWatcher", { hasStack: true });
}

/** Deletes the waiter key, unless another call has claimed it. */
export function leave(
  calls: RecipeCalls,
  { key, modRevision }: Pick<Waiter, "key" | "modRevision">,
): Promise<void> {
  return calls.withdraw({
    compare: [
      {
        key,
        target: pb.CompareTarget.MOD,
        result: pb.CompareResult.EQUAL,
        modRevision: BigInt(modRevision),
      },
    ],
    success: [{ requestDeleteRange: { key } }],
  });
}
