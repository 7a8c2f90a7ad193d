/** Connects a gRPC call to a read that outlives its handler. */

import type { StreamCall, UnaryCall } from "@kvorum/http2";
import type { ChunkedCall, LargeReadCaller } from "@kvorum/member";
import { RequestError } from "@kvorum/proto";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failCall } from "../calls/unary.ts";

/**
 * Adapts a gRPC call for use by a large read. The client's permissions must have been checked
 * immediately beforehand.
 * @param output - receives the response. For a unary call, this is the call itself.
 */
export function largeReadCaller(
  member: GrpcMember,
  call: UnaryCall | StreamCall,
  output: ChunkedCall,
  ended?: (isSuccess: boolean) => void,
): LargeReadCaller {
  const { auth } = member.store;
  const { revision: authRevision } = auth;
  const isAuthenticated = member.callers.of(call) !== null;
  return {
    call: output,
    header: (revision) => member.headers.field(revision, member.store.appliedTerm),
    checkAgain: () => {
      // The permission may have been revoked since it was checked.
      if (isAuthenticated && auth.revision !== authRevision) {
        throw new RequestError("AuthOldRevision");
      }
    },
    ended: (error) => {
      if (error !== null) failCall(member, call, error);
      ended?.(error === null);
    },
  };
}
