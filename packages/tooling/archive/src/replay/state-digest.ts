/** Computes the digest that is used to compare a replayed state with a full snapshot. */

import { createHash } from "node:crypto";
import { EMPTY_BYTES, finishSteps } from "@kvorum/base";
import { exportedView, fastCrc32c } from "@kvorum/storage";
import { type Backend, readKeyspaceImage, Store, type StoreOptions } from "@kvorum/store";
import type { StateDigest } from "../format/metadata.ts";

/** Opens a store without a quota. The quota changes a write's response but never its effect. */
export function openStore(backend: Backend, options: Partial<StoreOptions> = {}): Store {
  return Store.open({
    backend,
    crc32c: fastCrc32c,
    minLeaseTtlSeconds: 1,
    quotaBackendBytes: -1,
    ...options,
  });
}

export function digestOf(store: Store): StateDigest {
  const leases = createHash("sha256");
  // A snapshot omits the remaining TTLs, so they must not affect the digest.
  exportedView(store.backend).scan("lease", { start: EMPTY_BYTES, end: null }, (key, value) => {
    leases.update(key).update(value);
    return true;
  });
  const v2 = createHash("sha256");
  for (const node of readKeyspaceImage(store.backend).nodes) {
    const { path, isDirectory, value, expiration, createdIndex, modifiedIndex } = node;
    v2.update(
      JSON.stringify([path, isDirectory, value, `${expiration}`, createdIndex, modifiedIndex]),
    );
  }
  return {
    revision: store.revision,
    compactRevision: store.compactRevision,
    hashKv: finishSteps(store.hashKv(0)).hash,
    leasesSha256: leases.digest("hex"),
    authRevision: store.auth.revision,
    v2Index: store.keyspace.index,
    v2Sha256: v2.digest("hex"),
  };
}
