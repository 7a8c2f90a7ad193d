/**
 * Sends a request once and records its outcome. Requests are never retried: each attempt must be a
 * separate operation, or at-most-once execution could not be checked.
 */

import { etcdserverpb, type MethodDescriptor } from "@kvorum/proto";
import {
  type Call,
  type ClusterMember,
  etcdMethod,
  type HistoryRecorder,
  isOldEtcd,
  type Method,
  type Operation,
  type RawClient,
} from "@kvorum/testkit";

const services: Record<Method, string> = {
  Range: "KV",
  Put: "KV",
  DeleteRange: "KV",
  Txn: "KV",
  Compact: "KV",
  LeaseGrant: "Lease",
  LeaseRevoke: "Lease",
  LeaseKeepAlive: "Lease",
  LeaseTimeToLive: "Lease",
};

/**
 * The gRPC status that the client itself reports for a timeout. Any code that is not in the status
 * table would also work.
 */
const DEADLINE_EXCEEDED = 4;

export interface CallPlace {
  readonly recorder: HistoryRecorder;
  readonly client: RawClient;
  /** The logical client number recorded in the history. */
  readonly clientNumber: number;
  readonly member: ClusterMember;
  readonly timeoutMs: number;
}

/** Performs the call and resolves with the completed operation, whatever its outcome. */
export async function performCall(wanted: Call, place: CallPlace): Promise<Operation> {
  const call = checkable(wanted, place.member);
  const operation = place.recorder.callAny(call, {
    client: place.clientNumber,
    member: place.member.name,
    nowMs: performance.now(),
  });
  const method = etcdMethod(`${services[call.method]}/${call.method}`);
  const request = method.request.encode(call.request);
  if (call.method === "LeaseKeepAlive") {
    await keepAliveOnce(operation, { ...place, method, request });
    return operation;
  }
  const reply = await place.client.call(method.path, request, { timeoutMs: place.timeoutMs });
  const nowMs = performance.now();
  if (reply.status === 0 && reply.body !== null) {
    const response = method.response.decode(reply.body) as object;
    place.recorder.doneAny(operation, response, nowMs);
  } else place.recorder.failed(operation, reply, nowMs);
  return operation;
}

/**
 * The checkers expect leases in a keys-only range. etcd 3.7 and Kvorum up to 0.9.0 omit them, so
 * those servers get a full range instead.
 */
function checkable(call: Call, { command }: ClusterMember): Call {
  if (call.method !== "Range" || isOldEtcd(command) || command.label === "kvorum") return call;
  return { ...call, request: { ...call.request, keysOnly: false } };
}

/** Sends one keep-alive on a dedicated stream and records the response. */
function keepAliveOnce(
  operation: Operation,
  place: CallPlace & { readonly method: MethodDescriptor; readonly request: Uint8Array },
): Promise<void> {
  return new Promise((resolve) => {
    let isEnded = false;
    const finish = (record: (nowMs: number) => void): void => {
      if (isEnded) return;
      isEnded = true;
      clearTimeout(timer);
      record(performance.now());
      resolve();
    };
    const stream = place.client.stream(place.method.path, {
      onMessage: (message) => {
        const response = etcdserverpb.decodeLeaseKeepAliveResponse(message);
        finish((nowMs) => place.recorder.doneAny(operation, response, nowMs));
        stream.cancel();
      },
      onEnd: (status, message) => {
        finish((nowMs) => place.recorder.failed(operation, { status, message }, nowMs));
      },
    });
    const timer = setTimeout(() => {
      finish((nowMs) => {
        const error = { status: DEADLINE_EXCEEDED, message: `no reply in ${place.timeoutMs} ms` };
        place.recorder.failed(operation, error, nowMs);
      });
      stream.cancel();
    }, place.timeoutMs);
    stream.send(place.request);
  });
}
