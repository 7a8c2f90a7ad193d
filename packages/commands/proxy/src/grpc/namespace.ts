/**
 * A key prefix that is hidden from clients. It is prepended to every key in requests and stripped
 * from every key in responses. Without a prefix, messages are unchanged.
 */

import {
  bytesToUtf8,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  prefixEnd,
  utf8ToBytes,
} from "@kvorum/base";
import { type MessageDescriptor, etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";

/** Validates values against the cluster's schemas. Its messages are JSON. */
export const SCHEMA_CHECK_PATH = "/kvorum.Schemas/Check";
/** Its request has the keys in the same field as a schema check. */
export const CATALOG_ADMISSION_PATH = "/kvorum.Catalog/Admission";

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
    const strip = this.#strip.bind(this);
    const range = this.#range.bind(this);
    const addToKey = (request: WithKey): void => {
      request.key = this.#addToKey(request.key);
    };
    const addToName = (request: { name: Uint8Array }): void => {
      request.name = this.add(request.name);
    };
    const addToLeader = ({ leader }: v3electionpb.ResignRequest): void => {
      if (leader === null) return;
      addToName(leader);
      addToKey(leader);
    };
    const stripLeader = ({ leader }: v3electionpb.CampaignResponse): void => {
      if (leader === null) return;
      leader.name = this.remove(leader.name);
      strip(leader);
    };
    return new Map([
      passage("Range", range, ({ kvs }: pb.RangeResponse) => kvs.forEach(strip)),
      passage("RangeStream", range, ({ rangeResponse }: pb.RangeStreamResponse) =>
        rangeResponse?.kvs.forEach(strip),
      ),
      passage("Put", addToKey, ({ prevKv }: pb.PutResponse) => strip(prevKv)),
      passage("DeleteRange", range, ({ prevKvs }: pb.DeleteRangeResponse) =>
        prevKvs.forEach(strip),
      ),
      passage("Txn", this.#txn.bind(this), this.#txnResponse.bind(this)),
      passage("LeaseTimeToLive", null, (response: pb.LeaseTimeToLiveResponse) => {
        response.keys = response.keys
          .filter((key) => this.#has(key))
          .map((key) => this.remove(key));
      }),
      passage("Lock", addToName, strip),
      passage("Unlock", addToKey, null),
      passage("Campaign", addToName, stripLeader),
      passage("Proclaim", addToLeader, null),
      passage("Resign", addToLeader, null),
      passage("Leader", addToName, ({ kv }: v3electionpb.LeaderResponse) => strip(kv)),
      passage("Observe", addToName, ({ kv }: v3electionpb.LeaderResponse) => strip(kv)),
      [SCHEMA_CHECK_PATH, { request: this.#schemaCheck.bind(this), response: (bytes) => bytes }],
      [
        CATALOG_ADMISSION_PATH,
        { request: this.#schemaCheck.bind(this), response: (bytes) => bytes },
      ],
    ]);
  }

  #schemaCheck(bytes: Uint8Array): Uint8Array {
    const request = JSON.parse(bytesToUtf8(bytes)) as { entries: { keyBase64: string }[] };
    for (const entry of request.entries)
      entry.keyBase64 = this.#addToKey(Uint8Array.fromBase64(entry.keyBase64)).toBase64();
    return utf8ToBytes(JSON.stringify(request));
  }

  #strip(kv: WithKey | null): void {
    if (kv !== null) kv.key = this.remove(kv.key);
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
    const strip = this.#strip.bind(this);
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

/** Edits a decoded message in place. Null leaves the message encoded. */
type Edit = ((message: never) => void) | null;

/** Returns the path of the named method, and the transforms that apply the edits to its messages. */
function passage(name: string, editRequest: Edit, editResponse: Edit): [string, Passage] {
  const methods = [...pb.methods, ...v3lockpb.methods, ...v3electionpb.methods];
  const { path, request, response } = methods.find(({ method }) => method === name)!;
  return [
    path,
    { request: transform(request, editRequest), response: transform(response, editResponse) },
  ];
}

function transform({ decode, encode }: MessageDescriptor, edit: Edit): Transform {
  if (edit === null) return (bytes) => bytes;
  return (bytes) => {
    const message = decode(bytes);
    edit(message as never);
    return encode(message);
  };
}
