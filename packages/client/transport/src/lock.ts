/**
 * A lock attached to a lease. The lock is held until it is released or the lease is lost. The
 * protected resource must check the lock's revision, because the holder may not notice immediately
 * that it has lost the lease.
 */

import { pause } from "@kvorum/base/system";
import * as recipes from "@kvorum/locks";
import { ClientError } from "./errors.ts";
import type { LeaseSession } from "./lease-session.ts";
import { kv } from "./methods.ts";
import { asClientErrors, ClientRecipeCalls } from "./recipe-calls.ts";

const WATCH_RETRY_MS = 1000;

export interface HeldLock {
  readonly key: Uint8Array;
  /** The revision of the response that granted the lock. */
  readonly revision: number;
  /** Resolves when the key has been deleted, or when `signal` is aborted. Retries after errors. */
  deleted(signal: AbortSignal): Promise<void>;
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
  const acquired = await asClientErrors(recipes.acquireLock(calls, { name, leaseId }));
  const { key, header } = acquired;
  return {
    key,
    revision: header?.revision ?? 0,
    deleted: async (signal) => {
      const watching = new ClientRecipeCalls(client, { signal, waitsForLeader: true });
      for (let existsAt = header?.revision; !signal.aborted; existsAt = undefined) {
        try {
          return await asClientErrors(recipes.waitForRelease(watching, acquired, existsAt));
        } catch (error) {
          // A member may reject the watch, for example at a limit. Each retry still reads the key.
          if (!(error instanceof ClientError) && !signal.aborted) throw error;
        }
        await pause(WATCH_RETRY_MS, signal, client.timers);
      }
    },
    unlock: async (callOptions = {}) => {
      await client.unary(kv.deleteRange, { key }, callOptions);
    },
  };
}
