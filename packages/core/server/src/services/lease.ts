/** The Lease service. docs/spec/api.md 5. */

import { concatBytes, EMPTY_BYTES, finishSteps } from "@kvorum/base";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { type Caller, leaseGrantCost, RequestField, visitPackedKeys } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { LeaderMonitor } from "../calls/leader-monitor.ts";
import type { LongLivedStreams } from "../calls/long-lived-streams.ts";
import { failCall, GatedRoutes, gateError, orFail, resumableStreamGate } from "../calls/unary.ts";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import { isLeaseNotFound, LeaseKeepAlives } from "./lease-keep-alives.ts";
import { respondInChunks } from "./long-response.ts";
import type { RunSliced } from "./maintenance.ts";
import { runRepeatable } from "./repeatable-job.ts";

const service = "/etcdserverpb.Lease";

export interface LeaseServiceOptions {
  readonly leaderMonitor: LeaderMonitor;
  readonly longLived: LongLivedStreams;
  readonly runSliced: RunSliced;
}

export function registerLease(
  routes: GrpcRoutes,
  member: GrpcMember,
  options: LeaseServiceOptions,
): void {
  const gated = new GatedRoutes(routes, member, service);
  const { store, headers } = member;
  function* checkKeys(caller: Caller, keys: Uint8Array): Generator<void, void> {
    const { revision } = store.auth;
    yield* visitPackedKeys(keys, store.readSizes.sliceKeys, (key) =>
      store.auth.checkRange(caller, { key, rangeEnd: EMPTY_BYTES }),
    );
    // The permissions that were checked for the earlier keys may have been revoked while this job
    // yielded.
    if (store.auth.revision !== revision) throw new RequestError("AuthOldRevision");
  }

  gated.unary("LeaseGrant", etcdserverpb.decodeLeaseGrantRequest, (request, call, bytes) => {
    if (!member.admitWrite(leaseGrantCost)) throw new RequestError("NoSpace");
    if (!member.heap.admits("data", HEAP_COSTS.lease)) throw new RequestError("MemoryExhausted");
    // Choose the ID before proposing, so that all members grant the same one.
    const entry = request.ID === 0n ? withLeaseId(bytes, member.replica.nextLeaseId()) : bytes;
    member.proposeCall(RequestField.LEASE_GRANT, entry, call, member.callers.known(call));
  });

  gated.unary("LeaseRevoke", etcdserverpb.decodeLeaseRevokeRequest, (_request, call, bytes) =>
    member.proposeCall(RequestField.LEASE_REVOKE, bytes, call, member.callers.known(call)),
  );

  const renewals = { count: 0 };
  routes.bidiStream(`${service}/LeaseKeepAlive`, (call) => {
    member.redirects.streamOpened(call);
    const rejection = gateError(member, call, resumableStreamGate);
    if (rejection !== null) {
      failCall(member, call, rejection);
      return;
    }
    options.leaderMonitor.guard(call, () => {});
    new LeaseKeepAlives(member, call, renewals);
    options.longLived.add(call, () => {});
  });

  gated.unary(
    "LeaseTimeToLive",
    etcdserverpb.decodeLeaseTimeToLiveRequest,
    (request, call, bytes) => {
      if (member.redirects.takes(call, "lease lookup", bytes)) return;
      const caller = member.callers.known(call);
      const { ID, keys } = request;
      // If the lease has many keys, skip this check. Those keys are checked only once, in a
      // time-sliced job just before they are sent.
      if (caller !== null && keys && store.lessor.keysCount(ID) <= store.readSizes.smallKeys) {
        store.auth.checkLeaseKeys(caller, ID, "read");
      }
      const fail = (error: unknown): void => failCall(member, call, error);
      const respond = (
        response: Parameters<typeof etcdserverpb.encodeLeaseTimeToLiveResponse>[0],
        packedKeys = EMPTY_BYTES,
      ): void => {
        const header = headers.field(store.revision, member.store.appliedTerm);
        const fields = etcdserverpb.encodeLeaseTimeToLiveResponse(response);
        const message = { head: concatBytes([header, fields]), body: packedKeys };
        respondInChunks(call, message, { runSliced: options.runSliced, failed: fail });
      };
      member.redirects.track(call, { kind: "lease lookup" });
      member.replica.leases
        .timeToLive({ id: ID, keys }, () => call.isOpen)
        .finally(() => member.redirects.untrack(call))
        .then(
          (lease) => {
            const finish = (): void =>
              respond({ ID, TTL: lease.ttl, grantedTTL: lease.grantedTtl }, lease.packedKeys);
            if (caller === null || !keys) {
              finish();
              return;
            }
            // Check the permissions again. The leader may have returned keys that are not yet
            // attached to the lease locally, and the caller's permissions must not have changed
            // during the wait.
            const check = (): Generator<void, void> => checkKeys(caller, lease.packedKeys);
            call.onCancel(runRepeatable(options.runSliced, check, finish, fail));
          },
          (error: unknown) => {
            if (!isLeaseNotFound(error)) throw error;
            respond({ ID, TTL: -1 });
          },
        )
        .catch(fail);
    },
  );

  const respondWithLeases = (call: UnaryCall): void => {
    const caller = member.callers.known(call);
    const list = (): Generator<void, LongMessage> => listLeases(member, caller);
    const fail = (error: unknown): void => failCall(member, call, error);
    const respond = (message: LongMessage): void =>
      respondInChunks(call, message, { runSliced: options.runSliced, failed: fail });
    // If there are few leases, list them synchronously instead of waiting behind other jobs.
    if (store.lessor.counters.leasesCount <= store.readSizes.smallKeys) {
      respond(finishSteps(list()));
    } else call.onCancel(runRepeatable(options.runSliced, list, respond, fail));
  };

  gated.unary("LeaseLeases", etcdserverpb.decodeLeaseLeasesRequest, (_request, call) => {
    const respond = orFail(member, call, () => respondWithLeases(call));
    if (member.replica.reads.canReadNow) respond(null);
    else member.afterReadIndex(respond, call, EMPTY_BYTES);
  });
}

type LongMessage = Parameters<typeof respondInChunks>[1];

/**
 * Builds the LeaseLeases response incrementally. The response reflects the state at the time of the
 * generator's first step.
 */
function* listLeases(member: GrpcMember, caller: Caller | null): Generator<void, LongMessage> {
  const { store, headers } = member;
  const { revision } = store.auth;
  const head = headers.field(store.revision, member.store.appliedTerm);
  const ids = yield* store.lessor.listInSteps();
  const parts: Uint8Array[] = [];
  for (let start = 0; start < ids.length; start += store.readSizes.sliceKeys) {
    if (start > 0) yield;
    const part = Array.from(ids.subarray(start, start + store.readSizes.sliceKeys));
    if (caller !== null) for (const id of part) store.auth.checkLeaseKeys(caller, id, "read");
    parts.push(etcdserverpb.encodeLeaseLeasesResponse({ leases: part.map((ID) => ({ ID })) }));
  }
  // The permissions that were checked for the earlier leases may have been revoked while this job
  // yielded.
  if (caller !== null && store.auth.revision !== revision) {
    throw new RequestError("AuthOldRevision");
  }
  return { head, body: concatBytes(parts) };
}

/**
 * Appends an ID field to the client's request bytes. In protobuf, the last occurrence of a field
 * wins. The request is not decoded and re-encoded, because that would round a TTL above 2^53, which
 * must be rejected at apply time.
 */
function withLeaseId(request: Uint8Array, ID: bigint): Uint8Array {
  const field = etcdserverpb.encodeLeaseGrantRequest({ ID });
  const bytes = new Uint8Array(request.length + field.length);
  bytes.set(request);
  bytes.set(field, request.length);
  return bytes;
}
