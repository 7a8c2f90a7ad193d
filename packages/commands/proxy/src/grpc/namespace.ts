/**
 * A key prefix that is hidden from clients. It is prepended to every key in requests and stripped
 * from every key in responses. Without a prefix, messages are unchanged.
 */

import { concatBytes, EMPTY_BYTES, equalBytes, prefixEnd } from "@kvorum/base";
import { etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";

type Transform = (bytes: Uint8Array) => Uint8Array;

/** The request and response transforms of one method. */
export interface Passage {
  readonly request: Transform;
  readonly response: Transform;
}

interface WithKey {
  key: Uint8Array;
}

export class Namespace {
  readonly #prefix: Uint8Array;
  /** The smallest key that sorts after all keys with the prefix, or [0] if there is no such key. */
  readonly #end: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.#prefix = prefix;
    this.#end = prefix.length === 0 ? EMPTY_BYTES : prefixEnd(prefix);
  }

  get isEmpty(): boolean {
    return this.#prefix.length === 0;
  }

  add(key: Uint8Array): Uint8Array {
    return concatBytes([this.#prefix, key]);
  }

  /**
   * Adds the prefix to a key. An empty key is left unchanged, so that the cluster rejects it.
   * Adding the prefix would turn it into a valid key.
   */
  #addToKey(key: Uint8Array): Uint8Array {
    return key.length === 0 ? key : this.add(key);
  }

  remove(key: Uint8Array): Uint8Array {
    return key.subarray(this.#prefix.length);
  }

  /**
   * Whether `key` is in this namespace. Keys from other namespaces may be attached to the same
   * lease.
   */
  #has(key: Uint8Array): boolean {
    return equalBytes(key.subarray(0, this.#prefix.length), this.#prefix);
  }

  /** Prefixes a range end. The unbounded range end [0] becomes the end of the namespace. */
  addToEnd(rangeEnd: Uint8Array): Uint8Array {
    if (rangeEnd.length === 0) return rangeEnd;
    return rangeEnd.length === 1 && rangeEnd[0] === 0 ? this.#end : this.add(rangeEnd);
  }

  /**
   * Returns the transforms for methods whose messages contain keys, by method path. Watches are
   * translated by the code that coalesces them.
   */
  passages(): ReadonlyMap<string, Passage> {
    const respondWith =
      <CachedResponse>(
        decode: (bytes: Uint8Array) => CachedResponse,
        encode: (response: CachedResponse) => Uint8Array,
        change: (response: CachedResponse) => void,
      ): Transform =>
      (bytes) => {
        const response = decode(bytes);
        change(response);
        return encode(response);
      };
    const strip = (kv: WithKey | null): void => {
      if (kv !== null) kv.key = this.remove(kv.key);
    };
    const stripAll = (kvs: readonly WithKey[]): void => kvs.forEach(strip);
    const range = {
      request: respondWith(pb.decodeRangeRequest, pb.encodeRangeRequest, (one) => this.#range(one)),
      response: respondWith(pb.decodeRangeResponse, pb.encodeRangeResponse, ({ kvs }) =>
        stripAll(kvs),
      ),
    };
    const same: Transform = (bytes) => bytes;
    const lock = "/v3lockpb.Lock";
    const election = "/v3electionpb.Election";
    const leader = (key: { name: Uint8Array; key: Uint8Array } | null): void => {
      if (key === null) return;
      key.name = this.add(key.name);
      key.key = this.#addToKey(key.key);
    };
    return new Map<string, Passage>([
      ["/etcdserverpb.KV/Range", range],
      [
        "/etcdserverpb.KV/RangeStream",
        {
          request: range.request,
          response: respondWith(
            pb.decodeRangeStreamResponse,
            pb.encodeRangeStreamResponse,
            ({ rangeResponse }) => stripAll(rangeResponse?.kvs ?? []),
          ),
        },
      ],
      [
        "/etcdserverpb.KV/Put",
        {
          request: respondWith(pb.decodePutRequest, pb.encodePutRequest, (one) => {
            one.key = this.#addToKey(one.key);
          }),
          response: respondWith(pb.decodePutResponse, pb.encodePutResponse, ({ prevKv }) =>
            strip(prevKv),
          ),
        },
      ],
      [
        "/etcdserverpb.KV/DeleteRange",
        {
          request: respondWith(pb.decodeDeleteRangeRequest, pb.encodeDeleteRangeRequest, (one) =>
            this.#range(one),
          ),
          response: respondWith(
            pb.decodeDeleteRangeResponse,
            pb.encodeDeleteRangeResponse,
            ({ prevKvs }) => stripAll(prevKvs),
          ),
        },
      ],
      [
        "/etcdserverpb.KV/Txn",
        {
          request: respondWith(pb.decodeTxnRequest, pb.encodeTxnRequest, (one) => this.#txn(one)),
          response: respondWith(pb.decodeTxnResponse, pb.encodeTxnResponse, (one) =>
            this.#txnResponse(one),
          ),
        },
      ],
      [
        "/etcdserverpb.Lease/LeaseTimeToLive",
        {
          request: same,
          response: respondWith(
            pb.decodeLeaseTimeToLiveResponse,
            pb.encodeLeaseTimeToLiveResponse,
            (one) => {
              one.keys = one.keys.filter((key) => this.#has(key)).map((key) => this.remove(key));
            },
          ),
        },
      ],
      [
        `${lock}/Lock`,
        {
          request: respondWith(v3lockpb.decodeLockRequest, v3lockpb.encodeLockRequest, (one) => {
            one.name = this.add(one.name);
          }),
          response: respondWith(v3lockpb.decodeLockResponse, v3lockpb.encodeLockResponse, strip),
        },
      ],
      [
        `${lock}/Unlock`,
        {
          request: respondWith(
            v3lockpb.decodeUnlockRequest,
            v3lockpb.encodeUnlockRequest,
            (one) => {
              one.key = this.#addToKey(one.key);
            },
          ),
          response: same,
        },
      ],
      [
        `${election}/Campaign`,
        {
          request: respondWith(
            v3electionpb.decodeCampaignRequest,
            v3electionpb.encodeCampaignRequest,
            (one) => {
              one.name = this.add(one.name);
            },
          ),
          response: respondWith(
            v3electionpb.decodeCampaignResponse,
            v3electionpb.encodeCampaignResponse,
            ({ leader: key }) => {
              if (key === null) return;
              key.name = this.remove(key.name);
              key.key = this.remove(key.key);
            },
          ),
        },
      ],
      [
        `${election}/Proclaim`,
        {
          request: respondWith(
            v3electionpb.decodeProclaimRequest,
            v3electionpb.encodeProclaimRequest,
            (one) => leader(one.leader),
          ),
          response: same,
        },
      ],
      [
        `${election}/Resign`,
        {
          request: respondWith(
            v3electionpb.decodeResignRequest,
            v3electionpb.encodeResignRequest,
            (one) => leader(one.leader),
          ),
          response: same,
        },
      ],
      ...["Leader", "Observe"].map((name): [string, Passage] => [
        `${election}/${name}`,
        {
          request: respondWith(
            v3electionpb.decodeLeaderRequest,
            v3electionpb.encodeLeaderRequest,
            (one) => {
              one.name = this.add(one.name);
            },
          ),
          response: respondWith(
            v3electionpb.decodeLeaderResponse,
            v3electionpb.encodeLeaderResponse,
            ({ kv }) => strip(kv),
          ),
        },
      ]),
    ]);
  }

  #range(request: { key: Uint8Array; rangeEnd: Uint8Array }): void {
    // The cluster rejects an empty key regardless of the range end.
    if (request.key.length === 0) return;
    request.key = this.add(request.key);
    request.rangeEnd = this.addToEnd(request.rangeEnd);
  }

  #txn(txn: pb.TxnRequest): void {
    for (const compare of txn.compare) this.#range(compare);
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of [
      ...txn.success,
      ...txn.failure,
    ]) {
      if (requestRange !== null) this.#range(requestRange);
      if (requestPut !== null) requestPut.key = this.#addToKey(requestPut.key);
      if (requestDeleteRange !== null) this.#range(requestDeleteRange);
      if (requestTxn !== null) this.#txn(requestTxn);
    }
  }

  #txnResponse(response: pb.TxnResponse): void {
    const strip = (kv: WithKey | null): void => {
      if (kv !== null) kv.key = this.remove(kv.key);
    };
    for (const {
      responseRange,
      responsePut,
      responseDeleteRange,
      responseTxn,
    } of response.responses) {
      responseRange?.kvs.forEach(strip);
      strip(responsePut?.prevKv ?? null);
      responseDeleteRange?.prevKvs.forEach(strip);
      if (responseTxn !== null) this.#txnResponse(responseTxn);
    }
  }
}
