/** Revokes a lease that has too many keys to delete without yielding. */

import { EMPTY_BYTES, latin1ToBytes, latin1ToPooledBytes } from "@kvorum/base";
import type { LeaseCommands } from "../interfaces.ts";
import { scanKeys } from "../kv/key-scan.ts";
import { SliceBudget } from "../kv/slice-budget.ts";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import type { StoreResponse } from "../response.ts";
import { slicedSort } from "../sliced-sort.ts";
import type { AuthLayer } from "./auth-port.ts";

/** Sorting a key and looking it up costs about as much as scanning this many entries of the index. */
const SCANNED_ENTRIES_PER_KEY = 32;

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
  let keys: readonly string[] | null = null;
  if (auth.isEnabled) {
    keys = yield* leases.keysInSteps(id, stepKeys);
    yield* auth.checkRevokedKeys(caller, keys, stepKeys);
  }
  const keyIds =
    (yield* scanLeasedKeys(mvcc, leases, id)) ??
    (yield* sortKeys(mvcc, keys ?? (yield* leases.keysInSteps(id, stepKeys))));
  for (let i = 0; i < keyIds.length; i++) {
    mvcc.deleteLeased(keyIds[i]!);
    if (i % stepKeys === stepKeys - 1) yield;
  }
  const revision = mvcc.endWrite();
  leases.remove(id);
  return { revision, body: EMPTY_BYTES };
}

/**
 * Finds the numbers of the lease's keys in the index, which is already in key order. Returns null if
 * the keys are too sparse for a scan.
 */
function* scanLeasedKeys(
  mvcc: MvccStore,
  leases: LeaseCommands,
  id: bigint,
): Generator<void, Int32Array | null> {
  const { index } = mvcc;
  const { begin, end } = leases.keySpan(id);
  const range = { start: latin1ToBytes(begin), end: latin1ToBytes(end) };
  const keysCount = leases.keysCount(id);
  const maxEntries = SCANNED_ENTRIES_PER_KEY * keysCount;
  if (index.entriesIn(range, maxEntries) === maxEntries) return null;
  const keyIds = new Int32Array(keysCount);
  const low = Number(BigInt.asIntN(32, id));
  const high = Number(BigInt.asIntN(32, id >> 32n));
  let count = 0;
  yield* scanKeys(index, range, mvcc.revision, new SliceBudget(mvcc), (keyId) => {
    if (index.leaseLow(keyId) === low && index.leaseHigh(keyId) === high) keyIds[count++] = keyId;
    return count <= keysCount;
  });
  // A restored key may name a lease that was missing, and whose ID has been granted again since.
  // Such a key is not attached.
  return count === keysCount ? keyIds : null;
}

/** Returns the numbers of the keys, in key order. */
function* sortKeys(mvcc: MvccStore, keys: readonly string[]): Generator<void, Int32Array> {
  const { index, stepKeys } = mvcc;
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
  const keyIds = new Int32Array(keys.length);
  for (let i = 0; i < order.length; i++) {
    const key = latin1ToPooledBytes(keys[order[i]!]!);
    keyIds[i] = index.find(key, 0, key.length);
    if (i % stepKeys === stepKeys - 1) yield;
  }
  return keyIds;
}
