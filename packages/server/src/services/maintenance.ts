/** The Maintenance service of one member. docs/spec/api.md 7. */

import { createHash } from "node:crypto";
import { formatSize } from "@kvorum/base";
import { type GrpcRoutes, type StreamCall, systemTimers, type UnaryCall } from "@kvorum/http2";
import { isExportFile } from "@kvorum/member";
import { etcdserverpb, GrpcStatus, RequestError } from "@kvorum/proto";
import { StorageError } from "@kvorum/storage";
import { RequestField } from "@kvorum/store";
import type { HealthState } from "./health.ts";
import type { ServedMember } from "./served-member.ts";
import {
  failCall,
  failStream,
  gateError,
  learnerGate,
  learnerStreamGate,
  maintenanceGate,
  onceKnownStream,
  unary,
} from "./unary.ts";

const service = "/etcdserverpb.Maintenance";

/** Database bytes per snapshot message, the same chunk size as in etcd. */
const SNAPSHOT_BLOB_BYTES = 32_768;
/** Yield to the event loop after sending this many bytes, even without backpressure. */
const SNAPSHOT_TURN_BYTES = 8 * SNAPSHOT_BLOB_BYTES;

/**
 * Runs a generator time-sliced, so that the member keeps working between slices. Returns a function
 * that cancels the job. See member/sliced-jobs.ts.
 */
export type RunSliced = <Result>(
  job: Generator<void, Result>,
  done: (result: Result) => void,
  failed: (error: unknown) => void,
) => () => void;

export function registerMaintenance(
  routes: GrpcRoutes,
  member: ServedMember,
  {
    runSliced,
    health,
  }: {
    readonly runSliced: RunSliced;
    /** Notified of defragmentations. If null, they do not affect the health status. */
    readonly health: HealthState | null;
  },
): void {
  const { store, headers } = member;
  const header = (): Uint8Array => headers.field(store.revision, member.appliedTerm);

  unary(
    routes,
    member,
    `${service}/Status`,
    etcdserverpb.decodeStatusRequest,
    (_request, call) => {
      member.callers.known(call);
      const { leaderId, committedIndex, term, isLearner } = member.status();
      const errors: string[] = [];
      if (leaderId === 0n) errors.push(new RequestError("NoLeader").message);
      for (const { memberID, alarm } of store.alarms.list(0)) {
        errors.push(`memberID:${memberID} alarm:${alarmName(alarm)} `);
      }
      const targetVersion = store.members.downgradeTarget;
      call.respondJoined(
        header(),
        etcdserverpb.encodeStatusResponse({
          version: member.versions.server,
          dbSize: store.backend.sizeBytes,
          dbSizeInUse: store.backend.sizeInUseBytes,
          leader: leaderId,
          raftIndex: committedIndex,
          raftTerm: term,
          raftAppliedIndex: store.appliedIndex,
          errors,
          isLearner,
          storageVersion: member.versions.storage,
          dbSizeQuota: member.quotaBackendBytes,
          downgradeInfo: targetVersion === null ? {} : { enabled: true, targetVersion },
        }),
      );
    },
    learnerGate,
  );

  unary(
    routes,
    member,
    `${service}/Alarm`,
    etcdserverpb.decodeAlarmRequest,
    (request, call, bytes) => {
      const { callers } = member;
      const isReading = request.action === etcdserverpb.AlarmAction.GET;
      const caller = isReading ? callers.known(call) : callers.admin(call);
      member.proposeCall(RequestField.ALARM, bytes, call, caller);
    },
    maintenanceGate,
  );

  unary(
    routes,
    member,
    `${service}/Hash`,
    etcdserverpb.decodeHashRequest,
    (_request, call: UnaryCall) => {
      member.callers.admin(call);
      const cancel = runSliced(
        store.hash(),
        (hash) => call.respondJoined(header(), etcdserverpb.encodeHashResponse({ hash })),
        (error) => failCall(member, call, error),
      );
      call.onCancel(cancel);
    },
  );

  unary(
    routes,
    member,
    `${service}/HashKV`,
    etcdserverpb.decodeHashKVRequest,
    (request, call: UnaryCall) => {
      member.callers.admin(call);
      const cancel = runSliced(
        store.hashKv(request.revision),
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
    },
  );

  unary(
    routes,
    member,
    `${service}/MoveLeader`,
    etcdserverpb.decodeMoveLeaderRequest,
    (request, call: UnaryCall) => {
      member.callers.admin(call);
      const { leaderId } = member.status();
      if (leaderId !== member.id) throw new RequestError("NotLeader");
      const target = store.members.get(request.targetID);
      if (target === undefined || target.isLearner) throw new RequestError("BadLeaderTransferee");
      const respond = (): void => call.respond(etcdserverpb.encodeMoveLeaderResponse({}));
      if (target.id === member.id) respond();
      else call.onCancel(member.transferLeadership(target.id, respond));
    },
  );

  routes.serverStream(`${service}/Snapshot`, (bytes, call) => {
    try {
      const rejection = gateError(member, call, learnerStreamGate);
      if (rejection !== null) throw rejection;
      etcdserverpb.decodeSnapshotRequest(bytes);
      onceKnownStream(member, call, bytes, () => {
        member.callers.admin(call);
        sendDatabase(member, call).catch((error: unknown) => {
          // A failure of the member's own store affects more than this call.
          const isExport = error instanceof StorageError && isExportFile(error.path);
          if (isExport) giveUp(member, call, error);
          else failStream(member, call, error);
        });
      });
    } catch (error) {
      failStream(member, call, error);
    }
  });

  unary(
    routes,
    member,
    `${service}/Defragment`,
    etcdserverpb.decodeDefragmentRequest,
    (_request, call) => {
      member.callers.admin(call);
      member.logger.info("starting defragment");
      const work = (): Promise<void> => member.defragment();
      (health === null ? work() : health.interruptedBy(work))
        .then(() => {
          member.logger.info("finished defragment");
          call.respond(new Uint8Array(0));
        })
        .catch((error: unknown) => failCall(member, call, error));
    },
    maintenanceGate,
  );
}

/**
 * Streams the database in chunks, followed by its SHA-256 as a separate blob. Stops if the caller
 * disconnects.
 */
async function sendDatabase(member: ServedMember, call: StreamCall): Promise<void> {
  const gone = new AbortController();
  let goOn = (): void => {};
  call.onCancel(() => {
    gone.abort(new RequestError("Canceled"));
    goOn();
  });
  call.onDrain(() => goOn());
  const hasCapacity = (): Promise<void> =>
    new Promise((resolve) => {
      goOn = resolve;
    });
  const database = await member.exportDatabase(gone.signal);
  try {
    const digest = createHash("sha256");
    const version = member.versions.storage;
    const startMs = performance.now();
    const fields = {
      "total-bytes": database.sizeBytes,
      size: formatSize(database.sizeBytes),
      "storage-version": version,
    };
    member.logger.info("sending database snapshot to client", fields);
    for (let offset = 0; offset < database.sizeBytes && call.isOpen; ) {
      const length = Math.min(SNAPSHOT_BLOB_BYTES, database.sizeBytes - offset);
      const blob = database.read(offset, length);
      offset += length;
      digest.update(blob);
      const remainingBytes = database.sizeBytes - offset;
      const message = etcdserverpb.encodeSnapshotResponse({ remainingBytes, blob, version });
      if (!call.send(message)) await hasCapacity();
      else if (offset % SNAPSHOT_TURN_BYTES === 0) {
        await new Promise<void>((resolve) => systemTimers.soon(resolve));
      }
      if (gone.signal.aborted) return;
    }
    const blob = digest.digest();
    const omitsV2Data = member.store.keyspace.sizeBytes > 0;
    if (omitsV2Data) {
      member.logger.warn("the snapshot does not contain this member's v2 keys and accounts", {
        remedy: "back them up with 'etcdctl backup --with-v3'",
      });
    }
    call.send(etcdserverpb.encodeSnapshotResponse({ blob, version, omitsV2Data }));
    call.end();
    const took = `${(performance.now() - startMs).toFixed(3)}ms`;
    member.logger.info("successfully sent database snapshot to client", { ...fields, took });
  } finally {
    database.close();
  }
}

/**
 * Fails the call if the snapshot file cannot be written, for example on a full disk. The member
 * keeps serving.
 */
function giveUp({ logger }: ServedMember, call: StreamCall, error: StorageError): void {
  logger.error("failed to write a snapshot for a client", { error: error.message });
  call.fail(GrpcStatus.Unknown, `etcdserver: failed to write the snapshot: ${error.message}`);
}

function alarmName(alarm: number): string {
  for (const [name, value] of Object.entries(etcdserverpb.AlarmType)) {
    if (value === alarm) return name;
  }
  return String(alarm);
}
