/** The Lock service. docs/spec/api.md 9. */

import { acquireLock } from "@kvorum/locks";
import { v3lockpb as pb } from "@kvorum/proto";
import { type ComposedCalls, withLease } from "../calls/composed-calls.ts";

const service = "/v3lockpb.Lock";

export function registerLock(composed: ComposedCalls): void {
  composed.unary(
    `${service}/Lock`,
    pb.decodeLockRequest,
    async ({ name, lease }, calls) =>
      pb.encodeLockResponse(
        await withLease(calls, lease, (leaseId) => acquireLock(calls, { name, leaseId })),
      ),
    { isQueuing: true },
  );

  composed.unary(`${service}/Unlock`, pb.decodeUnlockRequest, async ({ key }, calls) => {
    const { header } = await calls.deleteRange({ key });
    return pb.encodeUnlockResponse({ header });
  });
}
