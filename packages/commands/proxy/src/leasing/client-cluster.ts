/** Implements LeasingCluster on top of a Client, with keys in the proxy's namespace. */

import type { CallContext } from "@kvorum/http2";
import type { Init } from "@kvorum/proto";
import {
  type Client,
  ClientError,
  keepAliveOnce,
  lease,
  type Method,
  WatchConnection,
  type WatchResponse,
} from "@kvorum/transport";
import type { KeyRange } from "../grpc/key-range.ts";
import type { ClusterKv } from "../grpc/kv-service.ts";
import type { Namespace } from "../grpc/namespace.ts";
import { OWN_CALL_TIMEOUT_MS, OWNER_END_TIMEOUT_MS } from "../limits.ts";
import type { LeasingCluster, RecordWatch } from "./leasing-cluster.ts";

export class ClientCluster implements LeasingCluster {
  readonly #client: Client;
  readonly #kv: ClusterKv;
  readonly #namespace: Namespace;

  constructor(options: { client: Client; kv: ClusterKv; namespace: Namespace }) {
    this.#client = options.client;
    this.#kv = options.kv;
    this.#namespace = options.namespace;
  }

  async kv<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    call: CallContext | null,
  ): Promise<Response> {
    return method.decode(await this.#kv.send(method, method.encode(request), call));
  }

  async grantLease(
    ttlSeconds: number,
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    const options = { timeoutMs: OWN_CALL_TIMEOUT_MS };
    const { ID: id, TTL } = await this.#client.unary(lease.grant, { TTL: ttlSeconds }, options);
    return { id, ttlSeconds: TTL };
  }

  async renewLease(id: bigint): Promise<number> {
    try {
      return (await keepAliveOnce(this.#client, id, { timeoutMs: OWN_CALL_TIMEOUT_MS })).TTL;
    } catch (error) {
      if (error instanceof ClientError && error.code === "LeaseNotFound") return 0;
      throw error;
    }
  }

  async revokeLease(id: bigint): Promise<void> {
    await this.#client.unary(lease.revoke, { ID: id }, { timeoutMs: OWNER_END_TIMEOUT_MS });
  }

  watch(keys: KeyRange, startRevision: number): RecordWatch {
    // Require a leader, because a member without a leader would deliver no events.
    const options = {
      requireLeader: true,
      waitsForLeader: true,
      yieldsCreation: true,
      checksProgress: true,
    };
    const connection = new WatchConnection(this.#client, options);
    const watch = connection.watch({
      key: this.#namespace.add(keys.key),
      rangeEnd: this.#namespace.addToEnd(keys.rangeEnd),
      startRevision,
    });
    const remove = (response: WatchResponse): WatchResponse => {
      for (const { kv } of response.events)
        if (kv !== null) kv.key = this.#namespace.remove(kv.key);
      return response;
    };
    return {
      requestProgress: () => connection.requestProgress(),
      cancel: () => connection.close(),
      async *[Symbol.asyncIterator]() {
        for await (const response of watch) yield remove(response);
      },
    };
  }
}
