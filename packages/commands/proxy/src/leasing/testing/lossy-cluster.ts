/**
 * A simulated cluster for leasing proxies. Requests and responses can be delayed or lost, and
 * connections can be down for longer than a lease's TTL.
 */

import { type Random, utf8ToBytes } from "@kvorum/base";
import type { FakeTime } from "@kvorum/base/testing";
import type { UnaryCall } from "@kvorum/http2";
import { GrpcStatus, type Init, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { type LoggedEvent, ReferenceModel } from "@kvorum/testkit";
import { ClientError, type Method, type WatchResponse } from "@kvorum/transport";
import type { KeyRange } from "../../grpc/key-range.ts";
import type { KvService } from "../../grpc/kv-service.ts";
import type { LeasingCluster, RecordWatch } from "../leasing-cluster.ts";

type KeyValue = mvccpb.KeyValue;

const methods = {
  "/etcdserverpb.KV/Range": ["Range", pb.decodeRangeRequest, pb.encodeRangeResponse],
  "/etcdserverpb.KV/Put": ["Put", pb.decodePutRequest, pb.encodePutResponse],
  "/etcdserverpb.KV/DeleteRange": [
    "DeleteRange",
    pb.decodeDeleteRangeRequest,
    pb.encodeDeleteRangeResponse,
  ],
  "/etcdserverpb.KV/Txn": ["Txn", pb.decodeTxnRequest, pb.encodeTxnResponse],
} as const;

/** The revision of the first write. */
const FIRST_REVISION = 2;

export class LossyCluster {
  readonly time: FakeTime;
  readonly random: Random;
  readonly #model = new ReferenceModel();
  readonly #versions = new Map<
    string,
    { readonly revision: number; readonly kv: KeyValue | null }[]
  >();
  readonly #log: (readonly LoggedEvent[])[] = [];
  readonly #leases = new Map<bigint, { ttlMs: number; untilMs: number }>();
  readonly #listeners = new Set<(events: readonly LoggedEvent[]) => void>();
  #lastLease = 0n;

  constructor(time: FakeTime, random: Random) {
    this.time = time;
    this.random = random;
  }

  get revision(): number {
    return this.#model.revision;
  }

  /** Returns the key's state at `revision`. */
  at(name: string, revision: number): KeyValue | null {
    const versions = this.#versions.get(name) ?? [];
    return versions.findLast((version) => version.revision <= revision)?.kv ?? null;
  }

  names(): readonly string[] {
    return this.#model.namesIn(Uint8Array.of(0), Uint8Array.of(0));
  }

  /** @throws ClientError */
  apply(path: string, bytes: Uint8Array): Uint8Array {
    const [method, decode, encode] = methods[path as keyof typeof methods];
    const call = { method, request: decode(bytes) } as Parameters<ReferenceModel["evaluate"]>[0];
    this.#model.mark();
    const { response: reply, events, failure } = this.#model.evaluate(call, null);
    if (reply === null) throw failed(failure, "did not happen");
    if (events.some(({ kv }) => kv.lease !== 0n && !this.#leases.has(kv.lease))) {
      this.#model.undo();
      throw failed("requested lease not found", "did not happen", "LeaseNotFound");
    }
    this.#keep(events);
    return (encode as (response: object) => Uint8Array)(reply);
  }

  grant(ttlSeconds: number): bigint {
    const id = ++this.#lastLease;
    const ttlMs = ttlSeconds * 1000;
    this.#leases.set(id, { ttlMs, untilMs: this.time.monotonicMs() + ttlMs });
    this.#expire(id);
    return id;
  }

  /** Renews a lease. Returns its TTL in seconds, or 0 if it does not exist. */
  renew(id: bigint): number {
    const lease = this.#leases.get(id);
    if (lease === undefined) return 0;
    lease.untilMs = this.time.monotonicMs() + lease.ttlMs;
    return lease.ttlMs / 1000;
  }

  end(id: bigint): void {
    if (this.#leases.delete(id)) this.#keep(this.#model.endLease(id));
  }

  since(revision: number): readonly (readonly LoggedEvent[])[] {
    return this.#log.slice(revision - FIRST_REVISION);
  }

  /** Registers a listener that receives events synchronously. */
  listen(listener: (events: readonly LoggedEvent[]) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #expire(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    const leftMs = lease.untilMs - this.time.monotonicMs();
    if (leftMs <= 0) this.end(id);
    else this.time.after(leftMs, () => this.#expire(id));
  }

  #keep(events: readonly LoggedEvent[]): void {
    if (events.length === 0) return;
    const revision = ++this.#model.revision;
    this.#log.push(events);
    for (const { type, name, kv } of events) {
      const versions = this.#versions.get(name) ?? [];
      versions.push({ revision, kv: type === 0 ? kv : null });
      this.#versions.set(name, versions);
    }
    for (const listener of this.#listeners) listener(events);
  }
}

/** One proxy's connection to the cluster. */
export class SimulatedLink implements LeasingCluster, KvService {
  /** While true, all messages are dropped. */
  isCut = false;
  /** The percentage of calls that get no response. */
  lostPercent = 0;
  readonly #cluster: LossyCluster;

  constructor(cluster: LossyCluster) {
    this.#cluster = cluster;
  }

  recall(): null {
    return null;
  }

  call(path: string, request: Uint8Array, _call: UnaryCall): Promise<Uint8Array> {
    return this.#send(() => this.#cluster.apply(path, request), path.endsWith("/Range"));
  }

  async kv<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
  ): Promise<Response> {
    const bytes = method.encode(request);
    const isRepeatable = method.kind === "read";
    return method.decode(
      await this.#send(() => this.#cluster.apply(method.path, bytes), isRepeatable),
    );
  }

  async grantLease(ttlSeconds: number): Promise<{ id: bigint; ttlSeconds: number }> {
    return { id: await this.#send(() => this.#cluster.grant(ttlSeconds), false), ttlSeconds };
  }

  renewLease(id: bigint): Promise<number> {
    return this.#send(() => this.#cluster.renew(id), false);
  }

  revokeLease(id: bigint): Promise<void> {
    return this.#send(() => this.#cluster.end(id), false);
  }

  watch({ key, rangeEnd }: KeyRange, startRevision: number): RecordWatch {
    const [start, end] = [key, rangeEnd].map((bytes) => Buffer.from(bytes).toString("latin1"));
    const header = () => ({ ...pb.createResponseHeader(), revision: this.#cluster.revision });
    const queue = [{ ...pb.createWatchResponse(), header: header(), created: true }];
    let wake = (): void => {};
    let isCanceled = false;
    const hear = (events: readonly LoggedEvent[]): void => {
      const wanted = events.filter(({ name }) => name >= start! && name < end!);
      if (wanted.length === 0) return;
      queue.push({
        ...pb.createWatchResponse(),
        header: header(),
        events: wanted.map(({ type, kv }) => ({ type, kv: { ...kv }, prevKv: null })),
      });
      wake();
    };
    if (startRevision > 0) this.#cluster.since(startRevision).forEach(hear);
    const stop = this.#cluster.listen(hear);
    const next = async (): Promise<WatchResponse | null> => {
      while (queue.length === 0 && !isCanceled) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      do await this.#pass();
      while (this.isCut && !isCanceled);
      return isCanceled ? null : queue.shift()!;
    };
    return {
      requestProgress: () => {
        queue.push({ ...pb.createWatchResponse(), header: header() });
        wake();
      },
      cancel: () => {
        isCanceled = true;
        stop();
        wake();
      },
      async *[Symbol.asyncIterator]() {
        for (let response = await next(); response !== null; response = await next()) {
          yield response;
        }
      },
    };
  }

  async #send<Response>(work: () => Response, isRepeatable: boolean): Promise<Response> {
    const { random, time } = this.#cluster;
    for (;;) {
      await this.#pass();
      const isLost = this.isCut || random.below(100) < this.lostPercent;
      if (!isLost) {
        const response = work();
        await this.#pass();
        if (!this.isCut) return response;
      } else if (random.below(2) === 0) {
        // The request is still in flight, and arrives after the caller has stopped waiting.
        time.after(random.below(10_000), () => {
          if (this.isCut) return;
          try {
            work();
          } catch (error) {
            if (!(error instanceof ClientError)) throw error;
          }
        });
      }
      await this.#pass(200);
      // A retryable request can also fail, as if its caller had timed out.
      const isDone = !isRepeatable || random.below(3) === 0;
      if (isDone) throw failed("connection lost", "may have happened");
    }
  }

  #pass(maxMs = 20): Promise<void> {
    const { random, time } = this.#cluster;
    return new Promise((resolve) => {
      time.after(random.below(maxMs), resolve);
    });
  }
}

/** Returns a call from a client that never times out. */
export function callWithoutTimeout(token?: string): UnaryCall {
  return {
    metadata: () => token,
    isOpen: true,
  } as Partial<UnaryCall> as UnaryCall;
}

export const keyBytes = utf8ToBytes;

function failed(
  text: string,
  outcome: ClientError["outcome"],
  code: ClientError["code"] = "Other",
): ClientError {
  const status = GrpcStatus.Unavailable;
  return new ClientError({ code, status, description: text, message: text, outcome });
}
