/**
 * Proposes a write transaction in a cluster with Go members. Before 3.7, a Go member removes the
 * top-level reads from a transaction that another member proposed. If such a read is denied, or its
 * revision is unavailable, Go members would apply writes that Kvorum rejects. Older patch releases
 * also skip other permission checks. These errors are therefore returned before the proposal.
 *
 * Both branches are checked, because the branch that will run is not known yet.
 */

import type { UnaryCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { isReadOnlyTxn, RequestField } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { orFail } from "../calls/unary.ts";

/** `request` and `bytes` need to be valid only until this function returns. */
export function proposeMixedTxn(
  member: GrpcMember,
  request: etcdserverpb.TxnRequest,
  call: UnaryCall,
  bytes: Uint8Array,
): void {
  const { store } = member;
  const revisions = [request.success, request.failure].flatMap(revisionsReadWithWrites);
  // Stale permissions cannot admit too much: the entry carries the auth revision, and every member
  // rejects an outdated one.
  if (revisions.length === 0 && isPermitted(member, request, call)) {
    member.proposeCall(RequestField.TXN, bytes, call, member.callers.of(call));
    return;
  }
  const kept = bytes.slice();
  member.afterReadIndex(
    orFail(member, call, () => {
      const caller = member.callers.of(call);
      if (caller !== null) store.auth.checkTxn(caller, etcdserverpb.decodeTxnRequest(kept));
      for (const revision of revisions) {
        if (revision > store.revision) throw new RequestError("FutureRev");
        if (revision < store.compactRevision) throw new RequestError("Compacted");
      }
      member.proposeCall(RequestField.TXN, kept, call, caller);
    }),
    call,
    kept,
  );
}

/** Returns the explicit revisions of a branch's reads, unless the branch changes nothing. */
function revisionsReadWithWrites(branch: etcdserverpb.RequestOp[]): number[] {
  const revisions = branch.map(({ requestRange }) => requestRange?.revision ?? 0);
  const isReadOnly = isReadOnlyTxn({ compare: [], success: branch, failure: [] });
  return isReadOnly ? [] : revisions.filter((revision) => revision !== 0);
}

function isPermitted(
  member: GrpcMember,
  request: etcdserverpb.TxnRequest,
  call: UnaryCall,
): boolean {
  const caller = member.callers.of(call);
  try {
    if (caller !== null) member.store.auth.checkTxn(caller, request);
    return true;
  } catch (error) {
    if (error instanceof RequestError) return false;
    throw error;
  }
}
