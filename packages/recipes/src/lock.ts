/**
 * A lock that belongs to a lease: it is held until its key is deleted or the lease has ended. What
 * it protects must check the lock's revision, since the holder may learn late that it lost the lease.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { RecipeCalls } from "./calls.ts";
import { type Candidate, enqueue, leave, waitForPredecessors } from "./queue.ts";

export interface AcquiredLock {
  /** Deleting it gives the lock back. */
  readonly key: Uint8Array;
  /** Create revision of the key: larger for every later holder, so it can fence off earlier ones. */
  readonly revision: number;
  /** Of the answer that gave the lock. */
  readonly header: etcdserverpb.ResponseHeader | null;
}

/**
 * Waits for the lock; a caller that gives up loses its place in the queue.
 *
 * @throws RequestError SessionExpired when the lease ended meanwhile; what `calls` rejects with.
 */
export async function acquireLock(calls: RecipeCalls, candidate: Candidate): Promise<AcquiredLock> {
  const waiter = await enqueue(calls, candidate, new Uint8Array(0));
  if (waiter.isFirst) return { key: waiter.key, revision: waiter.revision, header: waiter.header };
  try {
    const own = await waitForPredecessors(calls, candidate.name, waiter);
    if (own === null) throw new RequestError("SessionExpired");
    return { key: waiter.key, revision: waiter.revision, header: own.header };
  } catch (error) {
    await leave(calls, waiter);
    throw error;
  }
}

/** Takes the lock if nobody has it or waits for it; null otherwise. What `calls` rejects with. */
export async function tryLock(
  calls: RecipeCalls,
  candidate: Candidate,
): Promise<AcquiredLock | null> {
  const waiter = await enqueue(calls, candidate, new Uint8Array(0));
  if (waiter.isFirst) return { key: waiter.key, revision: waiter.revision, header: waiter.header };
  await leave(calls, waiter);
  return null;
}
