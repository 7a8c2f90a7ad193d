/**
 * Derives the IDs of a restored cluster from its state. Raft assumes that members start from the
 * same state, so members that were restored differently must not be able to form one cluster.
 */

import { createHash } from "node:crypto";
import type { StateDigest } from "@kvorum/archive";
import type { RestoreTarget } from "@kvorum/offline";
import type { Correction } from "./correction.ts";

type Cluster = RestoreTarget["cluster"];

export interface RestoredState {
  readonly index: number;
  readonly digest: StateDigest;
  readonly bumpRevision: number;
  /** `index` and `digest` describe the state before these corrections. */
  readonly corrections?: readonly Correction[];
}

/**
 * @param cluster - the IDs that the flags alone produce.
 * @param predecessorId - the ID of the cluster whose backup chains the new cluster may expire.
 */
export function bindToState(
  cluster: Cluster,
  { index, digest, bumpRevision, corrections = [] }: RestoredState,
  predecessorId = cluster.clusterId,
): Cluster {
  // Members that different releases restore must agree, so this input must never change.
  const { revision, compactRevision, hashKv, leasesSha256, authRevision, v2Index, v2Sha256 } =
    digest;
  const state = [
    index,
    bumpRevision,
    revision,
    compactRevision,
    hashKv,
    leasesSha256,
    authRevision,
    v2Index,
    v2Sha256,
  ];
  if (corrections.length > 0) {
    const hash = createHash("sha256");
    for (const { kind, key } of corrections) hash.update(JSON.stringify([kind, key]));
    state.push(hash.digest("hex"));
  }
  const bind = (id: bigint): bigint =>
    createHash("sha256")
      .update([id, ...state].join(" "))
      .digest()
      .readBigUInt64BE();
  return {
    // The upper half shows the archive that the new cluster succeeds the old one. See `isSameCluster`.
    clusterId: ((predecessorId >> 32n) << 32n) | (bind(cluster.clusterId) >> 32n),
    memberId: bind(cluster.memberId),
    members: cluster.members
      .map((member) => ({ ...member, id: bind(member.id) }))
      .sort((a, b) => (a.id < b.id ? -1 : 1)),
  };
}
