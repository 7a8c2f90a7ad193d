/**
 * Rewrites lease checkpoint entries for Go members. A checkpoint records a lease's remaining TTL.
 * With etcd's default flags, Go members do not clear that value when the lease is renewed. The
 * remaining TTL is therefore set to 0, which means the full TTL. The database export resets the
 * remaining TTL in the same way (storage/src/import-export/exported-view.ts).
 */

import { etcdserverpb, raftpb } from "@kvorum/proto";
import { EntryParser, RequestField, wrapRequest } from "@kvorum/store";

const LOW_BITS = 48;

export function withoutCheckpoints(entries: readonly raftpb.Entry[]): readonly raftpb.Entry[] {
  const parser = new EntryParser();
  return entries.map((entry) => {
    const { Data: data, Type: type } = entry;
    if (type !== raftpb.EntryType.EntryNormal || data === null || data.length === 0) return entry;
    parser.parse(data);
    if (parser.isV2 || parser.field !== RequestField.LEASE_CHECKPOINT) return entry;
    const { checkpoints } = etcdserverpb.decodeLeaseCheckpointRequest(parser.body);
    const request = etcdserverpb.encodeLeaseCheckpointRequest({
      checkpoints: checkpoints.map(({ ID }) => ({ ID, remainingTTL: 0 })),
    });
    const { requestId: id, caller } = parser;
    const prefix = Number(id >> BigInt(LOW_BITS));
    const low = Number(BigInt.asUintN(LOW_BITS, id));
    const Data = wrapRequest(RequestField.LEASE_CHECKPOINT, request, { prefix }, low, caller);
    return { ...entry, Data };
  });
}
