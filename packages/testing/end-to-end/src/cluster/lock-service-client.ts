/**
 * A client that competes for one lock through the Lock service, and records its calls in a history.
 * The history has no Lock method, so the writes that the service may make for a call are recorded as
 * requests with an unknown outcome.
 */

import { assert, bytesToLatin1, latin1ToBytes, prefixEnd } from "@kvorum/base";
import { etcdserverpb as pb, v3lockpb } from "@kvorum/proto";
import {
  type Call,
  type ClusterMember,
  type Operation,
  pause,
  type RawClient,
} from "@kvorum/testkit";
import type { ClusterLoad } from "./cluster-load.ts";
import { performCall } from "./recorded-call.ts";

const NAME = "lock-service/mutex";
const QUEUE = latin1ToBytes(`${NAME}/`);
const TTL_SECONDS = 3;
const TIMEOUT_MS = 2_000;
const REST_MS = 30;
/** Above the lease IDs of the other workloads. */
const FIRST_LEASE = 1n << 60n;

export class LockServiceClient {
  /** The number of times that this client has acquired the lock. */
  acquiredCount = 0;
  readonly #load: ClusterLoad;
  readonly #number: number;
  #lastLease: bigint;

  constructor(load: ClusterLoad) {
    this.#load = load;
    this.#number = load.takeClientNumber();
    this.#lastLease = FIRST_LEASE + (BigInt(this.#number) << 32n);
  }

  /**
   * Acquires and releases the lock until `signal` is aborted, each time through `pickMember()`.
   * @throws Error if the lock is granted while an older waiter exists.
   */
  async run(pickMember: () => ClusterMember, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const member = pickMember();
      // The member may be down.
      using client = await member.connect().catch(() => null);
      if (client !== null) await this.#lockOnce(member, client);
      await pause(REST_MS);
    }
  }

  async #lockOnce(member: ClusterMember, client: RawClient): Promise<void> {
    const { recorder } = this.#load;
    const place = { recorder, client, clientNumber: this.#number, member, timeoutMs: TIMEOUT_MS };
    const perform = (call: Call): Promise<Operation> => performCall(call, place);
    const lease = ++this.#lastLease;
    const key = latin1ToBytes(`${NAME}/${lease.toString(16)}`);
    const grant = await perform({ method: "LeaseGrant", request: { ID: lease, TTL: TTL_SECONDS } });
    if (grant.outcome !== "done") return;

    // Either Unlock or the withdrawal of a failed Lock deletes the key.
    for (const write of [putCall(key, "", lease), deleteCall(key)]) {
      const where = { client: this.#number, member: member.name, nowMs: performance.now() };
      recorder.unknown(recorder.callAny(write, where), "made by the Lock service", where.nowMs);
    }
    const call = (method: string, request: Uint8Array) =>
      client.call(`/v3lockpb.Lock/${method}`, request, { timeoutMs: TIMEOUT_MS });
    const name = latin1ToBytes(NAME);
    if ((await call("Lock", v3lockpb.encodeLockRequest({ name, lease }))).status === 0) {
      this.acquiredCount++;
      await this.#useLock(key, perform);
      await call("Unlock", v3lockpb.encodeUnlockRequest({ key }));
    }
    await perform({ method: "LeaseRevoke", request: { ID: lease } });
  }

  /** Checks that no waiter precedes `key`, and makes a write that the lock checker verifies. */
  async #useLock(key: Uint8Array, perform: (call: Call) => Promise<Operation>): Promise<void> {
    const request = { ...pb.createRangeRequest(), key: QUEUE, rangeEnd: prefixEnd(QUEUE) };
    const { response } = await perform({ method: "Range", request });
    const waiters = (response as pb.RangeResponse | null)?.kvs ?? [];
    const name = bytesToLatin1(key);
    const own = waiters.find((kv) => bytesToLatin1(kv.key) === name);
    // The read has failed, or the lease has expired.
    if (own === undefined) return;
    const older = waiters.filter(({ createRevision }) => createRevision < own.createRevision);
    const names = older.map((kv) => bytesToLatin1(kv.key)).join(", ");
    assert(older.length === 0, `${name} acquired the lock before ${names} released it`);

    const target = pb.CompareTarget.CREATE;
    const guard = {
      ...pb.createCompare(),
      key,
      target,
      createRevision: BigInt(own.createRevision),
    };
    const requestPut = putCall(latin1ToBytes("lock-service/data"), name, 0n).request;
    const success = [{ ...pb.createRequestOp(), requestPut }];
    await perform({ method: "Txn", request: { compare: [guard], success, failure: [] } });
  }
}

function putCall(key: Uint8Array, value: string, lease: bigint): Call & { method: "Put" } {
  const request = { ...pb.createPutRequest(), key, value: latin1ToBytes(value), lease };
  return { method: "Put", request };
}

function deleteCall(key: Uint8Array): Call {
  return { method: "DeleteRange", request: { ...pb.createDeleteRangeRequest(), key } };
}
