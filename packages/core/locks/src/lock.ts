/**
 * A lock tied to a lease. It is held until its key is deleted or the lease expires or is revoked.
 * The protected resource must check the lock's revision as a fencing token, because the holder may
 * notice late that it has lost the lease.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { RecipeCalls } from "./calls.ts";
import { type Candidate, enqueue, leave, waitForPredecessors } from "./queue.ts";

export interface AcquiredLock {
  /** Deleting this key releases the lock. */
  readonly key: Uint8Array;
  /**
   * The key's create revision. It increases with each holder, so it can be used as a fencing token.
   */
  readonly revision: number;
  /** Header of the response that granted the lock. */
  readonly header: etcdserverpb.ResponseHeader | null;
}

/**
 * Waits for the lock. If the caller cancels, its waiter key is removed from the queue.
 *
 * @throws RequestError SessionExpired if the lease is lost while waiting, or any error from
 *   `calls`.
 */
export async function acquireLock(calls: RecipeCalls, candidate: Candidate): Promise<AcquiredLock> {
  const waiter = await enqueue(calls, candidate, null);
  if (waiter.isFirst) return { key: waiter.key, revision: waiter.revision, header: waiter.header };
  try {
    const own = await waitForPredecessors(calls, candidate.name, waiter);
    if (own === null) throw new RequestError("SessionExpired", { hasStack: true });
    return { key: waiter.key, revision: waiter.revision, header: own.header };
  } catch (error) {
    await leave(calls, waiter);
    throw error;
  }
}

/**
 * Acquires the lock if it has no holder or waiters, and otherwise returns null. Propagates errors
 * from `calls`.
 */
export async function tryLock(
  calls: RecipeCalls,
  candidate: Candidate,
): Promise<AcquiredLock | null> {
  const waiter = await enqueue(calls, candidate, null);
  if (waiter.isFirst) return { key: waiter.key, revision: waiter.revision, header: waiter.header };
  await leave(calls, waiter);
  return null;
}
