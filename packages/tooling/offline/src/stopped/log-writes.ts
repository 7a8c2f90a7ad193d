/** Determines from a log entry alone which keys it reads, and which ones it can change. */

import { bytesToLatin1 } from "@kvorum/base";
import { etcdserverpb, raftpb } from "@kvorum/proto";
import { fastCrc32c } from "@kvorum/storage";
import { AuthField, EntryParser, type Interval, RequestField } from "@kvorum/store";

export interface Put {
  readonly key: string;
  /** A digest, or null if the put keeps the value. */
  readonly value: number | null;
  readonly valueBytes: number;
}

/** The condition that a key has this mod revision. 0 means that the key does not exist. */
export interface Guard {
  readonly key: string;
  readonly revision: number;
}

/** A request that can change keys or leases. It holds no values, and its keys are latin1. */
export interface Write {
  /** The puts of all branches. */
  readonly puts: Put[];
  readonly deleted: Interval[];
  /** The keys whose state decides what is written. */
  readonly read: Interval[];
  /** The keys whose values are compared. */
  readonly compared: Interval[];
  readonly granted: bigint | null;
  readonly ttlSeconds: number;
  readonly revoked: bigint | null;
  /** Whether it attaches a key to a lease, and so fails without that lease. */
  needsLease: boolean;
  /** Whether it creates a revision in any state, unless authentication or an alarm rejects it. */
  alwaysWrites: boolean;
  /** Set if the guards alone decide whether it makes these changes, as in the writes of Kubernetes. */
  guarded: ({ readonly guards: readonly Guard[] } & Pick<Write, "puts" | "deleted">) | null;
}

/** The other requests that matter. `access` changes which later requests are rejected. */
export type Effect = Write | "access" | "v2" | { readonly compacted: number } | null;

const ACCESS_READS: readonly number[] = [
  AuthField.AUTHENTICATE,
  AuthField.STATUS,
  AuthField.USER_GET,
  AuthField.USER_LIST,
  AuthField.ROLE_GET,
  AuthField.ROLE_LIST,
];
/** Sorts after every latin1 key. */
export const END_OF_KEYS = "\u0100";

const parser = new EntryParser();

export const isWrite = (effect: Effect | undefined): effect is Write =>
  typeof effect === "object" && effect !== null && "puts" in effect;

export const digestOf = (value: Uint8Array): number => fastCrc32c(value, value.length);

export const singleKey = (key: string): Interval => ({ start: key, end: `${key}\0` });

export const isSingleKey = ({ start, end }: Interval): boolean => end === `${start}\0`;

/** @throws DecodeError */
export function effectOf({ Type, Data }: raftpb.Entry): Effect {
  if (Type !== raftpb.EntryType.EntryNormal || !Data?.length) return null;
  parser.parse(Data);
  if (parser.isV2) return "v2";
  const { field, body } = parser;
  switch (field) {
    case RequestField.PUT:
      return writeOf({ requestPut: etcdserverpb.decodePutRequest(body) });
    case RequestField.DELETE_RANGE:
      return writeOf({ requestDeleteRange: etcdserverpb.decodeDeleteRangeRequest(body) });
    case RequestField.TXN:
      return writeOf({ requestTxn: etcdserverpb.decodeTxnRequest(body) });
    case RequestField.LEASE_GRANT: {
      const { ID, TTL } = etcdserverpb.decodeLeaseGrantRequest(body);
      return { ...writeOf({}), granted: ID, ttlSeconds: TTL };
    }
    case RequestField.LEASE_REVOKE:
      return { ...writeOf({}), revoked: etcdserverpb.decodeLeaseRevokeRequest(body).ID };
    case RequestField.COMPACTION:
      return { compacted: etcdserverpb.decodeCompactionRequest(body).revision };
    case RequestField.ALARM: {
      const { action } = etcdserverpb.decodeAlarmRequest(body);
      return action === etcdserverpb.AlarmAction.GET ? null : "access";
    }
    default: {
      const isAuth = field >= AuthField.ENABLE && field <= AuthField.ROLE_REVOKE_PERMISSION;
      return isAuth && !ACCESS_READS.includes(field) ? "access" : null;
    }
  }
}

function writeOf(operation: Partial<etcdserverpb.RequestOp>): Write {
  const write: Write = {
    puts: [],
    deleted: [],
    read: [],
    compared: [],
    granted: null,
    ttlSeconds: 0,
    revoked: null,
    needsLease: false,
    alwaysWrites: false,
    guarded: null,
  };
  let mayFail = false;
  let onSuccess = null as Pick<Write, "puts" | "deleted"> | null;
  /** Returns whether every branch has a put. */
  const add = (op: Partial<etcdserverpb.RequestOp>): boolean => {
    const { requestPut: put, requestDeleteRange, requestRange, requestTxn: txn } = op;
    if (requestDeleteRange) write.deleted.push(intervalOf(requestDeleteRange));
    // A read at a compacted or future revision fails the transaction.
    if (requestRange && requestRange.revision > 0) mayFail = true;
    if (put) {
      const key = bytesToLatin1(put.key);
      const value = put.ignoreValue ? null : digestOf(put.value);
      write.puts.push({ key, value, valueBytes: put.value.length });
      if (put.ignoreValue || put.ignoreLease) write.read.push(singleKey(key));
      write.needsLease ||= put.lease !== 0n;
      mayFail ||= put.ignoreValue || put.ignoreLease || put.lease !== 0n;
    }
    if (!txn) return Boolean(put);
    for (const compare of txn.compare) {
      write.read.push(intervalOf(compare));
      if (compare.target === etcdserverpb.CompareTarget.VALUE)
        write.compared.push(intervalOf(compare));
    }
    const branches = txn.compare.length === 0 ? [txn.success] : [txn.success, txn.failure];
    const hasPuts = branches.map((branch) => {
      const hasPut = branch.map(add).includes(true);
      onSuccess ??= { puts: [...write.puts], deleted: [...write.deleted] };
      return hasPut;
    });
    return hasPuts.every(Boolean);
  };
  write.alwaysWrites = add(operation) && !mayFail;
  const { compare = [], success = [] } = operation.requestTxn ?? {};
  const guards = compare.flatMap((one) => guardOf(one) ?? []);
  if (!mayFail && guards.length === compare.length && !success.some((op) => op.requestTxn))
    write.guarded = { guards, ...(onSuccess ?? { puts: write.puts, deleted: write.deleted }) };
  return write;
}

/** Returns null for any other kind of comparison. */
export function guardOf(compare: etcdserverpb.Compare): Guard | null {
  const { MOD, CREATE, VERSION } = etcdserverpb.CompareTarget;
  const { target, result, key, rangeEnd } = compare;
  if (result !== etcdserverpb.CompareResult.EQUAL || rangeEnd.length > 0) return null;
  const isAbsence =
    (target === CREATE && !compare.createRevision) || (target === VERSION && !compare.version);
  if (target !== MOD && !isAbsence) return null;
  return { key: bytesToLatin1(key), revision: isAbsence ? 0 : Number(compare.modRevision ?? 0) };
}

function intervalOf({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): Interval {
  const [start, end] = [bytesToLatin1(key), bytesToLatin1(rangeEnd)];
  return end === "" ? singleKey(start) : { start, end: end === "\0" ? END_OF_KEYS : end };
}

export const canChangeKeys = ({ puts, deleted, revoked }: Write): boolean =>
  puts.length > 0 || deleted.length > 0 || revoked !== null;
