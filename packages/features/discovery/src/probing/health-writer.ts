import {
  definitionKey,
  type HealthWrite,
  healthKey,
  instancePrefix,
  listingKey,
  secretsKey,
} from "@kvorum/catalog";
import type { Condition, Etcd, Operation } from "@kvorum/library";

/**
 * Commits a checker's write. Returns false if the instance has changed or the checker is no longer live.
 *
 * @param isLive - a condition on the checker's key.
 */
export async function writeHealth(
  etcd: Etcd,
  prefix: string,
  isLive: Condition,
  write: HealthWrite,
): Promise<boolean> {
  const conditions = [
    isLive,
    { key: definitionKey(write), revision: write.definitionRevision },
    { key: healthKey(write), revision: write.healthRevision },
  ];
  const commit = async (operations: readonly Operation[]): Promise<boolean> =>
    (await etcd.transaction({ if: conditions, do: operations })).succeeded;
  const set = (key: string, value: string | null | undefined): Operation[] => {
    if (value === undefined) return [];
    return [value === null ? { delete: key } : { put: key, value, lease: write.lease ?? 0n }];
  };
  const listing = listingKey(prefix, write);
  if (write.isExpired)
    return await commit([
      { delete: listing },
      { delete: { prefix: instancePrefix(write) } },
      { delete: secretsKey(write) },
    ]);
  try {
    return await commit([...set(healthKey(write), write.health), ...set(listing, write.listing)]);
  } catch (error) {
    // A cluster that is out of space still accepts deletions, and a dead instance must not stay
    // listed.
    if (write.listing !== null || (error as { code?: unknown }).code !== "NoSpace") throw error;
    return await commit(set(listing, null));
  }
}
