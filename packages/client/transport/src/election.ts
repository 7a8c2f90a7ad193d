/**
 * Leader election. Candidates queue under an election name. The oldest candidate is the leader
 * until it resigns or loses its lease. Observers see every leader, and every new value that a
 * leader proclaims.
 */

import * as recipes from "@kvorum/locks";
import type { Client } from "./client.ts";
import type { LeaseSession } from "./lease-session.ts";
import { asClientErrors, ClientRecipeCalls } from "./recipe-calls.ts";

export type { ObservedLeader } from "@kvorum/locks";

export interface Leadership {
  readonly key: Uint8Array;
  /** The create revision of the key, which uniquely identifies this leadership. */
  readonly revision: number;
  /** Gives up leadership; does nothing if it is no longer held. */
  resign(options?: { timeoutMs?: number }): Promise<void>;
}

/**
 * Waits until this session becomes the leader. Aborting `signal` withdraws the candidacy.
 *
 * @throws ClientError
 */
export async function campaign(
  session: LeaseSession,
  name: Uint8Array,
  options: { value: Uint8Array; signal?: AbortSignal },
): Promise<Leadership> {
  const { client, leaseId } = session;
  const { value, ...callOptions } = options;
  const calls = new ClientRecipeCalls(client, { ...callOptions, waitsForLeader: true });
  const { leader } = await asClientErrors(recipes.campaign(calls, { name, leaseId }, value));
  return {
    key: leader.key,
    revision: leader.rev,
    resign: async ({ timeoutMs } = {}) => {
      const limit = timeoutMs === undefined ? {} : { timeoutMs };
      await recipes.resign(new ClientRecipeCalls(client, limit), leader);
    },
  };
}

/**
 * Yields the current leader, then every change of leader or value. Returns when the watch closes;
 * break out of the loop to stop.
 *
 * @throws ClientError
 */
export function observeLeaders(
  client: Client,
  name: Uint8Array,
): AsyncGenerator<recipes.ObservedLeader, void, void> {
  return recipes.observeLeaders(new ClientRecipeCalls(client, { requireLeader: true }), name);
}
