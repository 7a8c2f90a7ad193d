/** The Maintenance service of one member. docs/spec/api.md 7. */

import type { GrpcRoutes } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import { RequestField } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import {
  afterTokenAppliedStream,
  failCall,
  GatedRoutes,
  learnerGate,
  learnerStreamGate,
  maintenanceGate,
} from "../calls/unary.ts";
import type { HealthState } from "./health.ts";
import { snapshotSender } from "./snapshot-stream.ts";

const service = "/etcdserverpb.Maintenance";

/**
 * Runs a generator in time slices, so that the member can do other work in between. Returns a
 * function that cancels the job. See member/sliced-jobs.ts.
 */
export type RunSliced = <Result>(
  job: Generator<void, Result>,
  done: (result: Result) => void,
  failed: (error: unknown) => void,
) => () => void;

export function registerMaintenance(
  routes: GrpcRoutes,
  member: GrpcMember,
  {
    runSliced,
    health,
  }: {
    readonly runSliced: RunSliced;
    /**
     * The health state to notify during defragmentation. If null, defragmentation does not affect
     * the health status.
     */
    readonly health: HealthState | null;
  },
): void {
  const gated = new GatedRoutes(routes, member, service);
  const { store, headers } = member;
  const header = (): Uint8Array => headers.field(store.revision, member.store.appliedTerm);

  gated.unary(
    "Status",
    etcdserverpb.decodeStatusRequest,
    (_request, call) => {
      member.callers.known(call);
      const { leaderId, committedIndex, term, isLearner } = member.replica.status;
      const errors: string[] = [];
      if (leaderId === 0n) errors.push(new RequestError("NoLeader").message);
      for (const { memberID, alarm } of store.alarms.list(0)) {
        errors.push(`memberID:${memberID} alarm:${alarmName(alarm)} `);
      }
      const targetVersion = store.members.downgradeTarget;
      call.respondJoined(
        header(),
        etcdserverpb.encodeStatusResponse({
          version: member.replica.versions.server,
          dbSize: store.backend.sizeBytes,
          dbSizeInUse: store.backend.sizeInUseBytes,
          leader: leaderId,
          raftIndex: committedIndex,
          raftTerm: term,
          raftAppliedIndex: store.appliedIndex,
          errors,
          isLearner,
          storageVersion: member.replica.versions.storage,
          dbSizeQuota: member.replica.quotaBackendBytes,
          downgradeInfo: targetVersion === null ? {} : { enabled: true, targetVersion },
        }),
      );
    },
    learnerGate,
  );

  gated.unary(
    "Alarm",
    etcdserverpb.decodeAlarmRequest,
    (request, call, bytes) => {
      const { callers } = member;
      const isReading = request.action === etcdserverpb.AlarmAction.GET;
      const caller = isReading ? callers.known(call) : callers.admin(call);
      const isActivation = request.action === etcdserverpb.AlarmAction.ACTIVATE;
      if (isActivation && request.alarm === etcdserverpb.AlarmType.NONE) {
        // The request has no effect, but an etcd 3.4 member would store the alarm or exit.
        call.respond(member.headers.field(member.store.revision, member.store.appliedTerm));
        return;
      }
      member.proposeCall(RequestField.ALARM, bytes, call, caller);
    },
    maintenanceGate,
  );

  function* timed<T>(scope: "database" | "revision", job: Generator<void, T>): Generator<void, T> {
    const startMs = member.nowMs;
    const result = yield* job;
    member.timing.hash(scope, member.nowMs - startMs);
    return result;
  }

  gated.unary("Hash", etcdserverpb.decodeHashRequest, (_request, call) => {
    member.callers.admin(call);
    const cancel = runSliced(
      timed("database", store.hash()),
      (hash) => call.respondJoined(header(), etcdserverpb.encodeHashResponse({ hash })),
      (error) => failCall(member, call, error),
    );
    call.onCancel(cancel);
  });

  gated.unary("HashKV", etcdserverpb.decodeHashKVRequest, (request, call) => {
    member.callers.admin(call);
    const cancel = runSliced(
      timed("revision", store.hashKv(request.revision)),
      ({ hash, compactRevision, hashRevision }) =>
        call.respondJoined(
          header(),
          etcdserverpb.encodeHashKVResponse({
            hash,
            compactRevision,
            hashRevision,
          }),
        ),
      (error) => failCall(member, call, error),
    );
    call.onCancel(cancel);
  });

  gated.unary("MoveLeader", etcdserverpb.decodeMoveLeaderRequest, (request, call) => {
    member.callers.admin(call);
    const { leaderId } = member.replica.status;
    if (leaderId !== member.id) throw new RequestError("NotLeader");
    const target = store.members.get(request.targetID);
    if (target === undefined || target.isLearner) throw new RequestError("BadLeaderTransferee");
    const respond = (): void => call.respond(etcdserverpb.encodeMoveLeaderResponse({}));
    if (target.id === member.id) respond();
    else call.onCancel(member.replica.transferLeadership(target.id, respond));
  });

  const sendSnapshot = snapshotSender(member);
  gated.serverStream("Snapshot", learnerStreamGate, (bytes, call) => {
    etcdserverpb.decodeSnapshotRequest(bytes);
    afterTokenAppliedStream(member, call, bytes, () => {
      member.callers.admin(call);
      sendSnapshot(call);
    });
  });

  gated.unary(
    "Defragment",
    etcdserverpb.decodeDefragmentRequest,
    (_request, call) => {
      member.callers.admin(call);
      member.logger.info("starting defragment");
      const work = (): Promise<void> => member.replica.maintenance.defragment();
      member.replica.maintenance
        .drainCompaction()
        .then(() => (health === null ? work() : health.interruptedBy(work)))
        .then(() => {
          member.logger.info("finished defragment");
          call.respond(new Uint8Array(0));
        })
        .catch((error: unknown) => failCall(member, call, error));
    },
    maintenanceGate,
  );
}

function alarmName(alarm: number): string {
  for (const [name, value] of Object.entries(etcdserverpb.AlarmType)) {
    if (value === alarm) return name;
  }
  return String(alarm);
}
