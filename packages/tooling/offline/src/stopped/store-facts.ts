/** Reads the applied index and the membership of a store that may be corrupt. */

import { equalBytes } from "@kvorum/base";
import {
  type BucketLoss,
  type BucketName,
  isInGap,
  metaKeys,
  type ReadableRecords,
  readUint64,
  type SnapshotMarker,
} from "@kvorum/storage";
import { type MembershipState, readMembership } from "@kvorum/store";

/** The readable records of a store, in any file format. */
export type StoreRecords = Pick<ReadableRecords, "read">;

export interface LoadedBucket extends BucketLoss {
  readonly records: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  get(key: Uint8Array): Uint8Array | undefined;
}

export interface StoreFacts {
  /** A lower bound unless `isAppliedExact` is set. */
  readonly applied: SnapshotMarker;
  readonly isAppliedExact: boolean;
  readonly membership: MembershipState;
  readonly isMembershipComplete: boolean;
}

/** Reads a whole bucket into memory. */
export function loadBucket(store: StoreRecords, bucket: BucketName): LoadedBucket {
  const records: LoadedBucket["records"][number][] = [];
  const reader = store.read(bucket);
  let step = reader.next();
  for (; step.done !== true; step = reader.next()) records.push(step.value);
  return {
    ...step.value,
    records,
    get: (wanted) => records.find(({ key }) => equalBytes(key, wanted))?.value,
  };
}

export function readStoreFacts(store: StoreRecords): StoreFacts {
  const meta = loadBucket(store, "meta");
  const counter = (key: Uint8Array): number => readUint64(meta.get(key) ?? new Uint8Array(8), 0);
  return {
    applied: { index: counter(metaKeys.consistentIndex), term: counter(metaKeys.term) },
    isAppliedExact: !isInGap(meta.gaps, metaKeys.consistentIndex),
    membership: readMembership({
      get: (bucket, key) => loadBucket(store, bucket).get(key),
      scan: (bucket, _all, visit) =>
        loadBucket(store, bucket).records.every(({ key, value }) => visit(key, value)),
    }),
    isMembershipComplete: loadBucket(store, "members").gaps.length === 0,
  };
}
