/**
 * The key ownership protocol. It matches etcd's, so that Kvorum and Go proxies can serve the same
 * cluster. See docs/spec/proxies.md 2.2.
 *
 * The owner of `key` holds a record at `<prefix>key`, which is attached to the owner's session
 * lease. A writer first sets the record's value to "REVOKE" without changing the record's lease,
 * and then waits until the owner deletes the record. Each step is a transaction that compares the
 * records first, so concurrent changes are safe.
 */

import { bytesToLatin1, EMPTY_BYTES, equalBytes, latin1ToBytes, utf8ToBytes } from "@kvorum/base";
import { type Init, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { contains, type Interval, intervalOf, type KeyRange, overlap } from "../grpc/key-range.ts";
import { Namespace } from "../grpc/namespace.ts";
import { MAX_OPERATIONS } from "../limits.ts";
import type { WrittenKeys } from "./key-changes.ts";

type Txn = Init<pb.TxnRequest>;
type Compare = Init<pb.Compare>;

const REVOKE = utf8ToBytes("REVOKE");
const NO_LEASE = 0n;

/** The result of an attempt to acquire a key. */
export interface Acquired {
  /** Null if another proxy owns the key, or the key cannot be owned. */
  readonly ownership: Ownership | null;
  /** The key's state at the time of the attempt. */
  readonly kv: mvccpb.KeyValue | null;
}

/** This proxy's ownership of one key. */
export interface Ownership {
  /** The record's create revision, which distinguishes it from later records. */
  readonly createRevision: number;
  /** The last revision at which the record was seen without a revocation request. */
  readonly seenRevision: number;
}

/** Looks up the create revisions of this proxy's ownership records. */
export interface OwnOwnership {
  readonly ofKey: (name: string) => number | null;
  /** Returns null if the proxy owns no key in the range. */
  readonly inRange: (
    range: Interval,
  ) => { readonly lease: bigint; readonly lastCreated: number } | null;
}

/** The keys whose ownership blocks a write. */
export interface Owners {
  readonly others: readonly string[];
  /** This proxy's records, as key name and create revision. */
  readonly own: readonly (readonly [name: string, createRevision: number])[];
}

export class OwnershipRecords {
  /** The key range that holds the records. */
  readonly area: KeyRange;
  readonly #space: Namespace;
  readonly #areaInterval: Interval;

  constructor(prefix: string) {
    this.#space = new Namespace(utf8ToBytes(prefix));
    this.area = this.#rangeOf({ start: "", end: null });
    this.#areaInterval = intervalOf(this.area);
  }

  /** Returns the name of the key that a record refers to. */
  nameOf(record: Uint8Array): string {
    return bytesToLatin1(this.#space.remove(record));
  }

  /**
   * Whether `key` is an ownership record. Records cannot be owned, because they change without a
   * revocation request.
   */
  isRecord(key: Uint8Array): boolean {
    return contains(this.#areaInterval, bytesToLatin1(key));
  }

  /**
   * Builds the transaction that acquires a key. The transaction fails if the key has a lease,
   * because such a key may be deleted without notice.
   */
  acquire(key: Uint8Array, lease: bigint): Txn {
    const record = this.#space.add(key);
    const read = { requestRange: { key } };
    return {
      compare: [isCreatedAt(record, 0), isOnLease(key, NO_LEASE)],
      success: [read, { requestPut: { key: record, lease } }],
      failure: [read, { requestRange: { key: record } }],
    };
  }

  /**
   * Parses the response to acquire(). If the request was retried, this proxy's record may already
   * exist.
   */
  readAcquired({ header, succeeded, responses }: pb.TxnResponse, lease: bigint): Acquired {
    const [kv = null, record = null] = responses.map(
      ({ responseRange }) => responseRange?.kvs[0] ?? null,
    );
    const seenRevision = header?.revision ?? 0;
    if (succeeded) return { kv, ownership: { createRevision: seenRevision, seenRevision } };
    const isOwner = record?.lease === lease && !equalBytes(record.value, REVOKE);
    if (!isOwner || (kv?.lease ?? NO_LEASE) !== NO_LEASE) return { kv, ownership: null };
    return { kv, ownership: { createRevision: record.createRevision, seenRevision } };
  }

  /**
   * Returns the preconditions of a write. They require that no other proxy owns the written keys,
   * and that this proxy's records match its local state. A delayed request therefore fails if a key
   * was released after the request was sent.
   */
  guards(keys: WrittenKeys, own: OwnOwnership): Compare[] {
    return [
      ...[...keys.names].map((name) => {
        const createRevision = own.ofKey(name);
        const key = this.#recordOf(name);
        return createRevision === null
          ? isOnLease(key, NO_LEASE)
          : isCreatedAt(key, createRevision);
      }),
      ...keys.ranges.flatMap((range): Compare[] => {
        const owned = own.inRange(range);
        const { key, rangeEnd } = this.#rangeOf(range);
        if (owned === null) return [{ ...isOnLease(key, NO_LEASE), rangeEnd }];
        const isKnown = isCreatedAt(key, owned.lastCreated + 1, pb.CompareResult.LESS);
        return [isOnLease(key, owned.lease), isKnown].map((one) => ({ ...one, rangeEnd }));
      }),
      ...this.recordsIn(keys).map((range) => {
        const { key, rangeEnd } = bytesOf(range);
        return { ...isOnLease(key, NO_LEASE), rangeEnd };
      }),
    ];
  }

  /**
   * Returns the ranges of records that a write would modify directly, for example by deleting all
   * keys.
   */
  recordsIn({ names, ranges }: WrittenKeys): readonly Interval[] {
    const area = this.#areaInterval;
    const singles = [...names].map((name) => ({ start: name, end: `${name}\0` }));
    return [...singles, ...ranges]
      .filter((range) => overlap(range, area))
      .map(({ start, end }) => ({
        start: start < area.start ? area.start : start,
        end: end === null || (area.end !== null && end > area.end) ? area.end : end,
      }));
  }

  /** Maps a range of records to the range of keys that they refer to. */
  keysOf({ start, end }: Interval): Interval {
    const { length } = this.#areaInterval.start;
    const isWhole = end === this.#areaInterval.end;
    return { start: start.slice(length), end: isWhole || end === null ? null : end.slice(length) };
  }

  /** Builds a request for one page of the records for a key range. */
  list(range: Interval): Init<pb.RangeRequest> {
    return { ...this.#rangeOf(range), limit: MAX_OPERATIONS };
  }

  /** Parses a list of records. An entry without a lease is user data, not a record. */
  readList({ kvs }: pb.RangeResponse, ownLease: bigint | null): Owners {
    const [others, own]: [string[], [string, number][]] = [[], []];
    for (const { key, lease, createRevision } of kvs) {
      if (lease === ownLease) own.push([this.nameOf(key), createRevision]);
      else if (lease !== NO_LEASE) others.push(this.nameOf(key));
    }
    return { others, own };
  }

  /**
   * Builds a transaction that asks the owners of keys to release them, and reports whether any of
   * the keys has an owner.
   *
   * @param options - if `isAgain` is true, owners that were already asked are asked again, in case
   *   they missed the first request
   */
  revoke(
    names: readonly string[],
    { ownLease, isAgain }: { readonly ownLease: bigint | null; readonly isAgain: boolean },
  ): Txn {
    const { NOT_EQUAL } = pb.CompareResult;
    return {
      success: names.map((name) => {
        const key = this.#recordOf(name);
        const isNew = { key, target: pb.CompareTarget.VALUE, result: NOT_EQUAL, value: REVOKE };
        const compare = [
          isOnLease(key, NO_LEASE, NOT_EQUAL),
          isOnLease(key, ownLease ?? NO_LEASE, NOT_EQUAL),
          ...(isAgain ? [] : [isNew]),
        ];
        const success = [{ requestPut: { key, value: REVOKE, ignoreLease: true } }];
        return { requestTxn: { compare, success, failure: [{ requestRange: { key } }] } };
      }),
    };
  }

  readRevoked(names: readonly string[], response: pb.TxnResponse, ownLease: bigint | null): Owners {
    const requested = names.filter(
      (_, i) => response.responses[i]?.responseTxn?.succeeded === true,
    );
    const kvs = response.responses.flatMap(
      ({ responseTxn }) => responseTxn?.responses[0]?.responseRange?.kvs ?? [],
    );
    const { others, own } = this.readList({ ...pb.createRangeResponse(), kvs }, ownLease);
    return { others: [...requested, ...others], own };
  }

  /**
   * Builds a transaction that deletes the given ownership records of this proxy. Newer records for
   * the same keys are not deleted.
   */
  release(records: Owners["own"]): Txn {
    return {
      success: records.map(([name, createRevision]) => {
        const key = this.#recordOf(name);
        const success = [{ requestDeleteRange: { key } }];
        return { requestTxn: { compare: [isCreatedAt(key, createRevision)], success } };
      }),
    };
  }

  #recordOf(name: string): Uint8Array {
    return this.#space.add(latin1ToBytes(name));
  }

  #rangeOf(range: Interval): KeyRange {
    const { key, rangeEnd } = bytesOf(range);
    return { key: this.#space.add(key), rangeEnd: this.#space.addToEnd(rangeEnd) };
  }
}

function isCreatedAt(
  key: Uint8Array,
  revision: number,
  result: number = pb.CompareResult.EQUAL,
): Compare {
  return { key, target: pb.CompareTarget.CREATE, result, createRevision: BigInt(revision) };
}

function isOnLease(
  key: Uint8Array,
  lease: bigint,
  result: number = pb.CompareResult.EQUAL,
): Compare {
  return { key, target: pb.CompareTarget.LEASE, result, lease };
}

function bytesOf({ start, end }: Interval): KeyRange {
  const isOne = end === `${start}\0`;
  return {
    key: latin1ToBytes(start),
    rangeEnd: end === null ? Uint8Array.of(0) : isOne ? EMPTY_BYTES : latin1ToBytes(end),
  };
}
