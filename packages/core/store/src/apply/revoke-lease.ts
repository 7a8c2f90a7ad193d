/** Revokes a lease that has too many keys to delete without yielding. */

import { EMPTY_BYTES } from "@kvorum/base";
import type { LeaseCommands } from "../interfaces.ts";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import type { StoreResponse } from "../response.ts";
import { slicedSort } from "../sliced-sort.ts";
import type { AuthLayer } from "./auth-port.ts";

/**
 * Deletes the lease's keys in one revision, in key order. Then deletes the lease in the same
 * backend batch. The caller may pause the write at any yield.
 */
export function* revokeLargeLease(
  { auth, leases, mvcc }: { auth: AuthLayer; leases: LeaseCommands; mvcc: MvccStore },
  id: bigint,
  caller: Caller,
): Generator<void, StoreResponse> {
  const { stepKeys } = mvcc;
  mvcc.beginWrite();
  const keys = yield* leases.keysInSteps(id, stepKeys);
  if (auth.isEnabled) yield* auth.checkRevokedKeys(caller, keys, stepKeys);
  const positions = new Uint32Array(keys.length);
  for (let i = 0; i < positions.length; i++) {
    positions[i] = i;
    if (i % stepKeys === stepKeys - 1) yield;
  }
  const order = yield* slicedSort(
    positions,
    (a, b) => (keys[a]! < keys[b]! ? -1 : 1),
    // Strings take longer to compare than numbers.
    4 * stepKeys,
  );
  for (let i = 0; i < order.length; i++) {
    mvcc.deleteLeased(keys[order[i]!]!);
    if (i % stepKeys === stepKeys - 1) yield;
  }
  const revision = mvcc.endWrite();
  leases.remove(id);
  return { revision, body: EMPTY_BYTES };
}
