/** Loads the state in a database file with the server's own code. Nothing is written back. */

import { finishSteps } from "@kvorum/base";
import { type BucketName, EditedView, fastCrc32c } from "@kvorum/storage";
import {
  type KeyspaceImage,
  loadKeyIndex,
  Store,
  type StoredHash,
  type StoredIndex,
  writeKeyspaceImage,
} from "@kvorum/store";
import type { DatabaseFile } from "./database-file.ts";

/** Affects only lease grants, which never happen here. */
const MIN_LEASE_TTL_SECONDS = 1;
const NO_QUOTA = -1;

/**
 * Loads the store. Memory use grows with the number of keys, not with the size of their values.
 * @param keyspace - the v2 store to load with the file's buckets.
 * @throws CorruptionError
 */
export function loadState({ view, sizeBytes }: DatabaseFile, keyspace?: KeyspaceImage): Store {
  const backend = new EditedView(view, { sizeBytes });
  if (keyspace !== undefined) writeKeyspaceImage(backend, keyspace);
  return openStore(backend);
}

/**
 * Computes HashKV at `revision`, or at the newest revision if that is 0.
 * @throws CorruptionError, RequestError
 */
export function hashKeys({ view, sizeBytes }: DatabaseFile, revision: number): StoredHash {
  const backend = new EditedView(view, { sizeBytes });
  const options = { crc32c: fastCrc32c, hashSeed: 0, isOnlyForHash: true };
  return finishSteps(
    openStore(backend, finishSteps(loadKeyIndex(backend, options))).hashKv(revision),
  );
}

function openStore(backend: EditedView, index?: StoredIndex): Store {
  const options = {
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: MIN_LEASE_TTL_SECONDS,
    quotaBackendBytes: NO_QUOTA,
    maxLearners: Number.POSITIVE_INFINITY,
  };
  return Store.open(options, index);
}

/**
 * Checks that the members, leases, users and other state besides the keys can be loaded.
 * @throws CorruptionError
 */
export function checkStateWithoutKeys(database: DatabaseFile): void {
  const { view } = database;
  const isHidden = (bucket: BucketName): boolean => bucket === "key" || bucket === "kvorum";
  loadState({
    ...database,
    view: {
      appliedIndex: view.appliedIndex,
      get: (bucket, key) => (isHidden(bucket) ? undefined : view.get(bucket, key)),
      scan: (bucket, range, visit) => {
        if (!isHidden(bucket)) view.scan(bucket, range, visit);
      },
      count: (bucket) => (isHidden(bucket) ? 0 : view.count(bucket)),
      close: () => {},
      [Symbol.dispose]: () => {},
    },
  });
}
