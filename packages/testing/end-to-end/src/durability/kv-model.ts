/**
 * Models the expected contents of the store, starting at the first revision, from the operations
 * that were acknowledged or found in the history. Uses history/reference-model.ts to compute each
 * key's value and each revision's events. Also computes the hash that a member must report.
 */

import { type Crc32c, crc32c, utf8ToBytes } from "@kvorum/base";
import { etcdserverpb, mvccpb } from "@kvorum/proto";
import { DELETE, type LoggedEvent, ReferenceModel } from "@kvorum/testkit";
import type { Operation } from "./operation.ts";

interface StoredRecord {
  readonly revision: number;
  readonly key: string;
  readonly isTombstone: boolean;
  /** The revision key and the value, encoded as in the store. */
  readonly bytes: Uint8Array;
}

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/**
 * The response assumed for a transaction that is found in the history. The transaction was applied,
 * so its comparison must have succeeded.
 */
const SUCCEEDED = { ...etcdserverpb.createTxnResponse(), succeeded: true };

export class KvModel {
  readonly #keys = new ReferenceModel();
  readonly #records: StoredRecord[] = [];
  readonly #crc: Crc32c;

  constructor(crc: Crc32c = crc32c) {
    this.#crc = crc;
  }

  /** Applies one revision and returns its expected events. */
  apply(
    revision: number,
    { method, request }: Pick<Operation, "method" | "request">,
  ): mvccpb.Event[] {
    this.#keys.revision = revision - 1;
    const { events } = this.#keys.evaluate(
      method === "KV/Put"
        ? { method: "Put", request: etcdserverpb.decodePutRequest(request) }
        : { method: "Txn", request: etcdserverpb.decodeTxnRequest(request) },
      SUCCEEDED,
      true,
    );
    this.#keys.mark();
    for (const [sub, event] of events.entries()) this.#record(revision, sub, event);
    return events.map(({ type, kv }) => ({ type, kv, prevKv: null }));
  }

  /** Returns all current key-value pairs in key order. */
  keyValues(): mvccpb.KeyValue[] {
    const request = { ...etcdserverpb.createRangeRequest(), ...ALL_KEYS };
    return this.#keys.range(request, 0).kvs;
  }

  /**
   * Computes HashKV at the latest revision. This is a CRC-32C over the bucket name, all records
   * above `compactRevision` (-1 if never compacted), and the older records that a compaction at the
   * latest revision would keep.
   */
  hash(compactRevision: number): number {
    const newest = new Map<string, StoredRecord>();
    for (const record of this.#records) newest.set(record.key, record);
    let crc = this.#crc(utf8ToBytes("key"));
    for (const record of this.#records) {
      const isKept =
        record.revision > compactRevision ||
        (newest.get(record.key) === record && !record.isTombstone);
      if (isKept) crc = this.#crc(record.bytes, crc);
    }
    return crc;
  }

  #record(revision: number, sub: number, { name, type, kv }: LoggedEvent): void {
    const isTombstone = type === DELETE;
    const value = mvccpb.encodeKeyValue(isTombstone ? { key: kv.key } : kv);
    const prefixBytes = isTombstone ? 18 : 17;
    const bytes = new Uint8Array(prefixBytes + value.length);
    const view = new DataView(bytes.buffer);
    view.setBigUint64(0, BigInt(revision));
    bytes[8] = 0x5f;
    view.setBigUint64(9, BigInt(sub));
    if (isTombstone) bytes[17] = 0x74;
    bytes.set(value, prefixBytes);
    this.#records.push({ revision, key: name, isTombstone, bytes });
  }
}
