/** Checks the limits of a writing transaction, and proposes it. */

import type { UnaryCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { hasRanges, RequestField } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failCall, orFail } from "../calls/unary.ts";
import { admitLeasedTxn } from "./leased-keys.ts";
import type { RunSliced } from "./maintenance.ts";
import { proposeMixedTxn } from "./mixed-txn.ts";
import { runRepeatable } from "./repeatable-job.ts";

/** `request` and `bytes` need to be valid only until this function returns. */
export function proposeTxn(
  member: GrpcMember,
  runSliced: RunSliced,
  request: etcdserverpb.TxnRequest,
  call: UnaryCall,
  bytes: Uint8Array,
): void {
  const { store } = member;
  store.checkTxnWork(request, member.settings);
  const maxBytes = call.claimResponseLimit?.() ?? Number.POSITIVE_INFINITY;
  if (maxBytes === Number.POSITIVE_INFINITY || isResponseSmall(member, request, maxBytes)) {
    propose(member, request, call, bytes);
    return;
  }
  // A rejection must be based on the current keys, and reveal nothing to a caller who cannot read them.
  const keptBytes = bytes.slice();
  const kept = etcdserverpb.decodeTxnRequest(keptBytes);
  const measure = (): void => {
    const caller = member.callers.of(call);
    if (caller !== null) store.auth.checkTxn(caller, kept);
    const measured = (isTooLarge: boolean): void => {
      if (isTooLarge) throw new RequestError("TxnResponseTooLarge");
      propose(member, kept, call, keptBytes);
    };
    runRepeatable(
      runSliced,
      () => store.rangesExceed(kept, maxBytes),
      (isTooLarge) => orFail(member, call, () => measured(isTooLarge))(null),
      (error) => failCall(member, call, error),
    );
  };
  member.afterReadIndex(orFail(member, call, measure), call, keptBytes);
}

/** Whether one slice of work shows that the response fits. */
function isResponseSmall(
  { store }: GrpcMember,
  request: etcdserverpb.TxnRequest,
  maxBytes: number,
): boolean {
  if (!hasRanges(request)) return true;
  const steps = store.rangesExceed(request, maxBytes);
  const { value: isTooLarge } = steps.next();
  steps.return(true);
  return isTooLarge === false;
}

function propose(
  member: GrpcMember,
  request: etcdserverpb.TxnRequest,
  call: UnaryCall,
  bytes: Uint8Array,
): void {
  admitLeasedTxn(member, request);
  if (member.replica.mayHaveGoBefore37) proposeMixedTxn(member, request, call, bytes);
  else member.proposeCall(RequestField.TXN, bytes, call, member.callers.of(call));
}
