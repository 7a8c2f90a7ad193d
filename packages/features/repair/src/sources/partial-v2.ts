/** Turns the readable records of the v2 store into a tree that a member can load. */

import { bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import type { LoadedBucket } from "@kvorum/offline";
import { keyspacepb } from "@kvorum/proto";
import { isInGap } from "@kvorum/storage";
import { ACCOUNTS_ROOT, USER_ROOT } from "@kvorum/store";

/** See `KeyspaceRecords` for the keys. */
const NODE = "v2/node";
const EVENT = "v2/event/";
const AUTH_ENABLED = `${NODE}${ACCOUNTS_ROOT}/enabled`;
const ROOT_USER = `${NODE}${ACCOUNTS_ROOT}/users/root`;
/** Directories that always exist, and have no record. */
const BUILT_IN = [NODE, `${NODE}/0`, NODE + USER_ROOT];

export function mendV2Store(
  bucket: LoadedBucket,
): Pick<LoadedBucket, "records"> & { readonly warnings: readonly string[] } {
  if (bucket.gaps.length === 0) return { records: bucket.records, warnings: [] };
  const records = new Map(bucket.records.map(({ key, value }) => [bytesToLatin1(key), value]));
  const warnings: string[] = [];
  if (isInGap(bucket.gaps, latin1ToBytes(AUTH_ENABLED))) {
    const isEnabled = records.has(ROOT_USER) || records.has(AUTH_ENABLED);
    if (isEnabled)
      records.set(AUTH_ENABLED, keyspacepb.encodeNode({ value: latin1ToBytes("true") }));
    warnings.push(
      `The v2 API's own authentication setting is lost, and will be ${isEnabled ? "on" : "OFF"}.`,
    );
  }
  // The loop also visits the directories that it adds.
  for (const key of records.keys()) {
    // Watchers must not receive a history with gaps.
    if (key.startsWith(EVENT)) records.delete(key);
    const parent = key.slice(0, key.lastIndexOf("/"));
    if (!key.startsWith(NODE) || BUILT_IN.includes(parent)) continue;
    const stored = records.get(parent);
    if (stored === undefined || !keyspacepb.decodeNode(stored).isDirectory)
      records.set(parent, keyspacepb.encodeNode({ isDirectory: true }));
  }
  return {
    records: [...records].map(([key, value]) => ({ key: latin1ToBytes(key), value })),
    warnings,
  };
}
