/** The Lease service. docs/spec/api.md 5. */

import { concatBytes, EMPTY_BYTES } from "@kvorum/base";
import type { GrpcRoutes } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import {
  type Caller,
  finishSteps,
  leaseGrantCost,
  RequestField,
  visitPackedKeys,
} from "@kvorum/store";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import type { EndlessStreams } from "./endless-streams.ts";
import type { LeaderMonitor } from "./leader-monitor.ts";
import { isLeaseNotFound, LeaseKeepAlives } from "./lease-keep-alives.ts";
import { respondInPieces } from "./long-answer.ts";
import type { RunSliced } from "./maintenance.ts";
import { runRepeatable } from "./repeatable-job.ts";
import type { ServedMember } from "./served-member.ts";
import { failCall, gateError, streamGate, unary } from "./unary.ts";

const service = "/etcdserverpb.Lease";

export interface LeaseServiceOptions {
  /** Monotonic now. */
  readonly nowMs: () => number;
  readonly leaderMonitor: LeaderMonitor;
  readonly endless: EndlessStreams;
  readonly runSliced: RunSliced;
}

export function registerLease(
  routes: GrpcRoutes,
  member: ServedMember,
  options: LeaseServiceOptions,
): void {
  const { store, headers } = member;
  function* checkKeys(caller: Caller, keys: Uint8Array): Generator<void, void> {
    const { revision } = store.auth;
    yield* visitPackedKeys(keys, store.readSizes.sliceKeys, (key) =>
      store.auth.checkRange(caller, { key, rangeEnd: EMPTY_BYTES }),
    );
    // What the first keys were checked by may be taken back by now.
    if (store.auth.revision !== revision) throw new RequestError("AuthOldRevision");
  }

  unary(
    routes,
    member,
    `${service}/LeaseGrant`,
    etcdserverpb.decodeLeaseGrantRequest,
    (request, call, bytes) => {
      if (!member.admitWrite(leaseGrantCost)) throw new RequestError("NoSpace");
      if (!member.heap.admits("data", HEAP_COSTS.lease)) throw new RequestError("MemoryExhausted");
      // The id is decided here, before the log, so that all members grant the same one.
      const entry = request.ID === 0n ? withLeaseId(bytes, member.nextLeaseId()) : bytes;
      member.proposeCall(RequestField.LEASE_GRANT, entry, call, member.callers.known(call));
    },
  );

  unary(
    routes,
    member,
    `${service}/LeaseRevoke`,
    etcdserverpb.decodeLeaseRevokeRequest,
    (_request, call, bytes) =>
      member.proposeCall(RequestField.LEASE_REVOKE, bytes, call, member.callers.known(call)),
  );

  routes.bidiStream(`${service}/LeaseKeepAlive`, (call) => {
    const refusal = gateError(member, call, streamGate);
    if (refusal !== null) {
      call.fail(refusal.status, refusal.message);
      return;
    }
    options.leaderMonitor.guard(call, () => {});
    new LeaseKeepAlives(member, call, options.nowMs);
    options.endless.add(call, () => {});
  });

  unary(
    routes,
    member,
    `${service}/LeaseTimeToLive`,
    etcdserverpb.decodeLeaseTimeToLiveRequest,
    (request, call) => {
      const caller = member.callers.known(call);
      const { ID, keys } = request;
      // Those of a large lease are checked in slices, and once: before they leave.
      if (caller !== null && keys && store.lessor.keysCount(ID) <= store.readSizes.smallKeys) {
        store.auth.checkLeaseKeys(caller, ID, "read");
      }
      const fail = (error: unknown): void => failCall(member, call, error);
      const respond = (
        answer: Parameters<typeof etcdserverpb.encodeLeaseTimeToLiveResponse>[0],
        packedKeys = EMPTY_BYTES,
      ): void => {
        const header = headers.field(store.revision, member.appliedTerm);
        const fields = etcdserverpb.encodeLeaseTimeToLiveResponse(answer);
        const message = { head: concatBytes([header, fields]), body: packedKeys };
        respondInPieces(call, message, { runSliced: options.runSliced, failed: fail });
      };
      member.leases
        .timeToLive({ id: ID, keys }, () => call.isOpen)
        .then(
          (lease) => {
            const answer = (): void =>
              respond({ ID, TTL: lease.ttl, grantedTTL: lease.grantedTtl }, lease.packedKeys);
            if (caller === null || !keys) {
              answer();
              return;
            }
            // The leader may know of keys that are not attached here yet; nor may what the caller
            // was granted have changed meanwhile.
            const check = (): Generator<void, void> => checkKeys(caller, lease.packedKeys);
            call.onCancel(runRepeatable(options.runSliced, check, answer, fail));
          },
          (error: unknown) => {
            if (!isLeaseNotFound(error)) throw error;
            respond({ ID, TTL: -1 });
          },
        )
        .catch(fail);
    },
  );

  unary(
    routes,
    member,
    `${service}/LeaseLeases`,
    etcdserverpb.decodeLeaseLeasesRequest,
    (_request, call) => {
      const caller = member.callers.known(call);
      const list = (): Generator<void, LongMessage> => listLeases(member, caller);
      const fail = (error: unknown): void => failCall(member, call, error);
      const answer = (message: LongMessage): void =>
        respondInPieces(call, message, { runSliced: options.runSliced, failed: fail });
      // Few leases do not wait for other jobs.
      if (store.lessor.counters.leasesCount <= store.readSizes.smallKeys) {
        answer(finishSteps(list()));
      } else call.onCancel(runRepeatable(options.runSliced, list, answer, fail));
    },
  );
}

type LongMessage = Parameters<typeof respondInPieces>[1];

/** The answer to LeaseLeases, of the moment of the first step. */
function* listLeases(member: ServedMember, caller: Caller | null): Generator<void, LongMessage> {
  const { store, headers } = member;
  const { revision } = store.auth;
  const head = headers.field(store.revision, member.appliedTerm);
  const ids = yield* store.lessor.listInSteps();
  const parts: Uint8Array[] = [];
  for (let start = 0; start < ids.length; start += store.readSizes.sliceKeys) {
    if (start > 0) yield;
    const part = Array.from(ids.subarray(start, start + store.readSizes.sliceKeys));
    if (caller !== null) for (const id of part) store.auth.checkLeaseKeys(caller, id, "read");
    parts.push(etcdserverpb.encodeLeaseLeasesResponse({ leases: part.map((ID) => ({ ID })) }));
  }
  // What the first leases were checked by may be taken back by now.
  if (caller !== null && store.auth.revision !== revision) {
    throw new RequestError("AuthOldRevision");
  }
  return { head, body: concatBytes(parts) };
}

/**
 * The client's own bytes with a field behind them, which counts as the last one of its number. Not
 * encoded anew: a TTL beyond 2^53 has no exact number, and apply has to refuse it.
 */
function withLeaseId(request: Uint8Array, ID: bigint): Uint8Array {
  const field = etcdserverpb.encodeLeaseGrantRequest({ ID });
  const bytes = new Uint8Array(request.length + field.length);
  bytes.set(request);
  bytes.set(field, request.length);
  return bytes;
}
