/** bbolt has no checksums, so a record counts as readable if it has the format of its bucket. */

import { bytesToUtf8, CorruptionError, equalBytes } from "@kvorum/base";
import { authpb, DecodeError, etcdserverpb, leasepb, mvccpb } from "@kvorum/proto";
import { decodeConfState, leaseKey, readMembership } from "@kvorum/store";
import {
  type BucketName,
  isRevisionKey,
  readUint64,
  TOMBSTONE_KEY_BYTES,
} from "../backend/buckets.ts";
import type { StoredPair } from "../backend/merge.ts";

export function isWellFormed(bucket: BucketName, record: StoredPair): boolean {
  try {
    return check(bucket, record);
  } catch (error) {
    if (error instanceof DecodeError || error instanceof CorruptionError) return false;
    throw error;
  }
}

function check(bucket: BucketName, { key, value }: StoredPair): boolean {
  switch (bucket) {
    case "key": {
      if (!isRevisionKey(key)) return false;
      // A revision bump writes an empty record.
      if (value.length === 0) return true;
      const pair = mvccpb.decodeKeyValue(value);
      if (key.length === TOMBSTONE_KEY_BYTES) return pair.key.length > 0;
      return pair.modRevision === readUint64(key, 0) && pair.createRevision <= pair.modRevision;
    }
    case "lease":
      return equalBytes(key, leaseKey(leasepb.decodeLease(value).ID));
    case "authUsers":
      return equalBytes(key, authpb.decodeUser(value).name);
    case "authRoles":
      return equalBytes(key, authpb.decodeRole(value).name);
    case "alarm":
      return etcdserverpb.decodeAlarmMember(key).alarm !== etcdserverpb.AlarmType.NONE;
    case "auth":
      // A changed name must not pass for authentication that was never enabled.
      return bytesToUtf8(key) === "authEnabled"
        ? value.length === 1 && value[0]! <= 1
        : bytesToUtf8(key) === "authRevision" && value.length === 8;
    case "meta":
      return isMetaRecord(bytesToUtf8(key), value);
    default:
      readMembership({
        get: (name, wanted) => (name === bucket && equalBytes(key, wanted) ? value : undefined),
        scan: (name, _all, visit) => void (name === bucket && visit(key, value)),
      });
      return true;
  }
}

function isMetaRecord(name: string, value: Uint8Array): boolean {
  if (name === "consistent_index" || name === "term")
    return value.length === 8 && Number.isSafeInteger(readUint64(value, 0));
  if (name.endsWith("CompactRev")) return isRevisionKey(value);
  if (name === "confState") decodeConfState(value);
  return true;
}
