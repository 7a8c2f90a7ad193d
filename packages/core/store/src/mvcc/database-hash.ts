/**
 * Hashes the whole database (docs/spec/api.md 7.3; docs/spec/apply.md 6.3): each bucket's name and
 * key-value pairs in order. Excludes bucket `kvorum` and the `meta` entries that differ between
 * consistent members. For testing only.
 */

import { bytesToUtf8, type Crc32c, EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import { type Backend, ETCD_BUCKETS } from "../backend-port.ts";
import { RESTORE_MARK } from "./restore-mark.ts";
import { scanInSlices } from "./sliced-scan.ts";

const EVERYTHING = { start: EMPTY_BYTES, end: null };

const LOCAL_META: ReadonlySet<string> = new Set([
  "consistent_index",
  "term",
  "storageVersion",
  RESTORE_MARK,
]);

/**
 * Hashes the database incrementally. A write made between slices is included in the hash only if
 * the scan has not yet passed the written key.
 */
export function* hashDatabase(backend: Backend, crc32c: Crc32c): Generator<void, number> {
  let hash = 0;
  for (const bucket of ETCD_BUCKETS) {
    hash = crc32c(utf8ToBytes(bucket), hash);
    yield* scanInSlices(backend, bucket, EVERYTHING, (key, value) => {
      if (bucket === "meta" && LOCAL_META.has(bytesToUtf8(key))) return;
      hash = crc32c(value, crc32c(key, hash));
    });
  }
  return hash;
}
