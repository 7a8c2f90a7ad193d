/** Builds the responses that the cluster would return, for keys whose current state is known. */

import { bytesToLatin1, compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { type Init, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";

/** The state of a key. `kv` is null if the key does not exist. */
export interface KnownKey {
  readonly kv: mvccpb.KeyValue | null;
}

/** Looks up a key's state. Returns null if it is unknown. */
export type FindKey = (name: string) => KnownKey | null;

type Header = Init<pb.ResponseHeader>;
type RangeResponseInit = Init<pb.RangeResponse>;

/**
 * Whether the request reads a single key at the current revision. All other requests, including
 * invalid ones, must go to the cluster.
 */
export function requestsKey(request: pb.RangeRequest): boolean {
  return (
    request.key.length > 0 &&
    request.rangeEnd.length === 0 &&
    request.revision === 0 &&
    request.limit >= 0 &&
    request.sortOrder === pb.SortOrder.NONE &&
    request.sortTarget === pb.SortTarget.KEY
  );
}

/** @param header - null if the caller prepends the header to the encoded response */
export function respondToRange(
  request: pb.RangeRequest,
  { kv }: KnownKey,
  header: Header | null,
): RangeResponseInit {
  if (kv === null) return { header };
  if (request.countOnly || !isWanted(request, kv)) return { header, count: 1 };
  return { header, count: 1, kvs: [request.keysOnly ? { ...kv, value: EMPTY_BYTES } : kv] };
}

function isWanted(request: pb.RangeRequest, { modRevision, createRevision }: mvccpb.KeyValue) {
  const isBelow = (max: number, revision: number): boolean => max === 0 || revision <= max;
  return (
    modRevision >= request.minModRevision &&
    isBelow(request.maxModRevision, modRevision) &&
    createRevision >= request.minCreateRevision &&
    isBelow(request.maxCreateRevision, createRevision)
  );
}

/**
 * Evaluates a transaction locally. Returns null if the branch selected by its comparisons is not
 * read-only, or if the state of any of its keys is unknown.
 */
export function respondToTxn(
  request: pb.TxnRequest,
  find: FindKey,
  header: Header,
): Init<pb.TxnResponse> | null {
  let succeeded = true;
  for (const compare of request.compare) {
    const known = compare.rangeEnd.length > 0 ? null : find(bytesToLatin1(compare.key));
    if (known === null) return null;
    succeeded &&= holds(compare, known.kv);
  }
  const responses: Init<pb.ResponseOp>[] = [];
  for (const { requestRange, requestTxn } of succeeded ? request.success : request.failure) {
    if (requestRange !== null && requestsKey(requestRange)) {
      const known = find(bytesToLatin1(requestRange.key));
      if (known === null) return null;
      responses.push({ responseRange: respondToRange(requestRange, known, header) });
    } else {
      const responseTxn = requestTxn === null ? null : respondToTxn(requestTxn, find, header);
      if (responseTxn === null) return null;
      responses.push({ responseTxn });
    }
  }
  return { header, succeeded, responses };
}

/**
 * Evaluates a comparison. A missing key has no value to compare, and its numeric fields are zero.
 */
function holds(compare: pb.Compare, kv: mvccpb.KeyValue | null): boolean {
  const order = orderOf(compare, kv);
  switch (compare.result) {
    case pb.CompareResult.EQUAL:
      return order === 0;
    case pb.CompareResult.NOT_EQUAL:
      return order !== null && order !== 0;
    case pb.CompareResult.GREATER:
      return order !== null && order > 0;
    case pb.CompareResult.LESS:
      return order !== null && order < 0;
    default:
      return order !== null;
  }
}

function orderOf(compare: pb.Compare, kv: mvccpb.KeyValue | null): number | null {
  const against = (own: number | bigint, other: bigint | null): number => {
    const difference = BigInt(own) - (other ?? 0n);
    return difference < 0n ? -1 : difference > 0n ? 1 : 0;
  };
  switch (compare.target) {
    case pb.CompareTarget.VERSION:
      return against(kv?.version ?? 0, compare.version);
    case pb.CompareTarget.CREATE:
      return against(kv?.createRevision ?? 0, compare.createRevision);
    case pb.CompareTarget.MOD:
      return against(kv?.modRevision ?? 0, compare.modRevision);
    case pb.CompareTarget.LEASE:
      return against(kv?.lease ?? 0n, compare.lease);
    case pb.CompareTarget.VALUE:
      return kv === null ? null : compareBytes(kv.value, compare.value ?? EMPTY_BYTES);
    default:
      return 0;
  }
}
