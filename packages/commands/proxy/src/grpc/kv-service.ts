/** The backend that serves KV calls: the cluster, or a layer in front of it. */

import type { CallContext, UnaryCall } from "@kvorum/http2";
import type { etcdserverpb } from "@kvorum/proto";
import type { Passage } from "./namespace.ts";
import { type CallKind, rawMethod, type Upstream } from "./upstream.ts";

export interface KvService {
  /** Returns a response that can be served without calling the cluster, or null. */
  recall(request: etcdserverpb.RangeRequest, call: CallContext): Uint8Array | null;
  /** @throws ClientError */
  call(path: string, request: Uint8Array, call: UnaryCall): Promise<Uint8Array>;
}

/** The cluster's KV service. Keys in requests and responses do not include the namespace prefix. */
export class ClusterKv implements KvService {
  readonly #upstream: Upstream;
  readonly #passages: ReadonlyMap<string, Passage>;

  constructor(upstream: Upstream, passages: ReadonlyMap<string, Passage>) {
    this.#upstream = upstream;
    this.#passages = passages;
  }

  recall(): null {
    return null;
  }

  call(path: string, request: Uint8Array, call: UnaryCall): Promise<Uint8Array> {
    return this.send({ path, kind: path.endsWith("/Range") ? "read" : "write" }, request, call);
  }

  /** @param call - the client call to act on behalf of; null for the proxy's own requests */
  async send(
    { path, kind }: { readonly path: string; readonly kind: CallKind },
    request: Uint8Array,
    call: CallContext | null,
  ): Promise<Uint8Array> {
    const passage = this.#passages.get(path);
    const method = rawMethod(path, kind);
    const sent = passage === undefined ? request : passage.request(request);
    const response = await (call === null
      ? this.#upstream.own(method, sent)
      : this.#upstream.unary(method, sent, call));
    return passage === undefined ? response : passage.response(response);
  }
}
