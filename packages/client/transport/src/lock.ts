/**
 * A lock attached to a lease. The lock is held until it is released or the lease is lost. The
 * protected resource must check the lock's revision, because the holder may not notice immediately
 * that it has lost the lease.
 */

import * as recipes from "@kvorum/locks";
import type { LeaseSession } from "./lease-session.ts";
import { kv } from "./methods.ts";
import { asClientErrors, ClientRecipeCalls } from "./recipe-calls.ts";

export interface HeldLock {
  readonly key: Uint8Array;
  /** The revision of the response that granted the lock. */
  readonly revision: number;
  /** Releases the lock. Resolves once the next waiter can acquire it. */
  unlock(options?: { timeoutMs?: number }): Promise<void>;
}

/**
 * Waits for the lock. Aborting `signal` leaves the queue.
 *
 * @throws ClientError; SessionExpired if the lease was lost while waiting.
 */
export async function acquireLock(
  session: LeaseSession,
  name: Uint8Array,
  options: { signal?: AbortSignal } = {},
): Promise<HeldLock> {
  const { client, leaseId } = session;
  const calls = new ClientRecipeCalls(client, { ...options, waitsForLeader: true });
  const { key, header } = await asClientErrors(recipes.acquireLock(calls, { name, leaseId }));
  return {
    key,
    revision: header?.revision ?? 0,
    unlock: async (callOptions = {}) => {
      await client.unary(kv.deleteRange, { key }, callOptions);
    },
  };
}
