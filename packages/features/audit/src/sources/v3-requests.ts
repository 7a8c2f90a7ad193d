/**
 * Copies the loggable fields of each v3 request to its event. Fields that this file does not list
 * are never logged.
 */

import { bytesToLatin1, withoutUrlPasswords } from "@kvorum/base";
import { etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import type { Auditor } from "../auditor.ts";
import type { AuditEvent, KeyAccess, Operation, Transaction, Verb } from "../event.ts";
import { hexId } from "../output/format.ts";

type Digests = Pick<Auditor, "digest">;

export interface MethodSpec {
  readonly verb: Verb;
  readonly isRoutine?: boolean;
  /** @throws DecodeError */
  readonly describe?: (event: AuditEvent, request: Uint8Array, digests: Digests) => void;
}

function method<Request>(
  verb: Verb,
  decode: (bytes: Uint8Array) => Request,
  describe: (event: AuditEvent, request: Request, digests: Digests) => void,
): MethodSpec {
  return { verb, describe: (event, bytes, digests) => describe(event, decode(bytes), digests) };
}

const READ: MethodSpec = { verb: "read" };
/**
 * The spec of admin methods. It is also the default, so that methods missing from the table are
 * still logged.
 */
const ADMIN: MethodSpec = { verb: "admin" };

export function setRange(access: KeyAccess, range: { key: Uint8Array; rangeEnd: Uint8Array }) {
  access.key = bytesToLatin1(range.key);
  if (range.rangeEnd.length > 0) access.rangeEnd = bytesToLatin1(range.rangeEnd);
}

function setPut(event: AuditEvent, access: KeyAccess, put: pb.PutRequest, digests: Digests): void {
  access.key = bytesToLatin1(put.key);
  access.lease = put.lease;
  if (!put.ignoreValue) digests.digest(event, access, put.value);
}

function newOperation(op: Operation["op"], txn: Transaction | null = null): Operation {
  return { op, txn, key: null, rangeEnd: "", lease: 0n, digest: "", count: -1 };
}

function transactionOf(event: AuditEvent, request: pb.TxnRequest, digests: Digests): Transaction {
  const ranged = (op: "range" | "delete", range: Parameters<typeof setRange>[1]): Operation => {
    const operation = newOperation(op);
    setRange(operation, range);
    return operation;
  };
  const operationOf = (op: pb.RequestOp): Operation => {
    if (op.requestTxn !== null) {
      return newOperation("txn", transactionOf(event, op.requestTxn, digests));
    }
    if (op.requestRange !== null) return ranged("range", op.requestRange);
    event.verb = "write";
    event.isRoutine = false;
    if (op.requestDeleteRange !== null) return ranged("delete", op.requestDeleteRange);
    const operation = newOperation("put");
    if (op.requestPut !== null) setPut(event, operation, op.requestPut, digests);
    return operation;
  };
  return {
    compared: request.compare.map((compare) => ranged("range", compare)),
    success: request.success.map(operationOf),
    failure: request.failure.map(operationOf),
    succeeded: null,
  };
}

function setName(event: AuditEvent, request: { name: string } | { role: string }): void {
  event.target = "name" in request ? request.name : request.role;
}

function setLease(event: AuditEvent, { ID }: { ID: bigint }): void {
  event.lease = ID;
}

function setMember(event: AuditEvent, { ID }: { ID: bigint }): void {
  event.target = hexId(ID);
}

function setQueue(event: AuditEvent, request: { name: Uint8Array; lease?: bigint }): void {
  event.key = bytesToLatin1(request.name);
  event.lease = request.lease ?? 0n;
}

function setLeader(event: AuditEvent, { leader }: { leader: v3electionpb.LeaderKey | null }): void {
  if (leader !== null) setQueue(event, { name: leader.key, lease: leader.lease });
}

const urlsText = (urls: readonly string[]) => urls.map(withoutUrlPasswords).join(",");
const range = method("read", pb.decodeRangeRequest, setRange);
const leader = method("read", v3electionpb.decodeLeaderRequest, setQueue);

const methods: { readonly [name: string]: MethodSpec } = {
  Range: range,
  RangeStream: range,
  Put: method("write", pb.decodePutRequest, (event, put, digests) =>
    setPut(event, event, put, digests),
  ),
  DeleteRange: method("write", pb.decodeDeleteRangeRequest, setRange),
  Txn: method("read", pb.decodeTxnRequest, (event, request, digests) => {
    event.txn = transactionOf(event, request, digests);
  }),
  Compact: method("admin", pb.decodeCompactionRequest, (event, { revision }) => {
    event.params = { revision };
  }),

  LeaseGrant: method("lease", pb.decodeLeaseGrantRequest, (event, request) => {
    event.lease = request.ID;
    event.params = { ttl: Number(request.TTL) };
  }),
  LeaseRevoke: method("lease", pb.decodeLeaseRevokeRequest, setLease),
  LeaseKeepAlive: {
    ...method("lease", pb.decodeLeaseKeepAliveRequest, (event, request) => {
      event.lease = request.ID;
      event.count = Math.max(event.count, 0) + 1;
    }),
    isRoutine: true,
  },
  LeaseTimeToLive: method("read", pb.decodeLeaseTimeToLiveRequest, setLease),
  LeaseLeases: READ,

  Lock: method("write", v3lockpb.decodeLockRequest, setQueue),
  Unlock: method("write", v3lockpb.decodeUnlockRequest, (event, { key }) =>
    setQueue(event, { name: key }),
  ),
  Campaign: method("write", v3electionpb.decodeCampaignRequest, (event, request, digests) => {
    setQueue(event, request);
    digests.digest(event, event, request.value);
  }),
  Proclaim: method("write", v3electionpb.decodeProclaimRequest, (event, request, digests) => {
    setLeader(event, request);
    digests.digest(event, event, request.value);
  }),
  Resign: method("write", v3electionpb.decodeResignRequest, setLeader),
  Leader: leader,
  Observe: leader,

  MemberAdd: method("admin", pb.decodeMemberAddRequest, (event, request) => {
    event.params = { peer_urls: urlsText(request.peerURLs), learner: request.isLearner };
  }),
  MemberUpdate: method("admin", pb.decodeMemberUpdateRequest, (event, request) => {
    setMember(event, request);
    event.params = { peer_urls: urlsText(request.peerURLs) };
  }),
  MemberRemove: method("admin", pb.decodeMemberRemoveRequest, setMember),
  MemberPromote: method("admin", pb.decodeMemberPromoteRequest, setMember),
  MemberList: READ,
  MoveLeader: method("admin", pb.decodeMoveLeaderRequest, (event, { targetID }) =>
    setMember(event, { ID: targetID }),
  ),
  Alarm: method("read", pb.decodeAlarmRequest, (event, { action, alarm, memberID }) => {
    if (action === 0) return;
    event.verb = "admin";
    event.isRoutine = false;
    setMember(event, { ID: memberID });
    event.params = {
      action: ["get", "activate", "deactivate"][action] ?? action,
      alarm: ["NONE", "NOSPACE", "CORRUPT"][alarm] ?? alarm,
    };
  }),
  Downgrade: method("admin", pb.decodeDowngradeRequest, (event, { action, version }) => {
    event.params = { action: ["validate", "enable", "cancel"][action] ?? action, version };
  }),
  Defragment: ADMIN,
  Snapshot: ADMIN,
  Status: READ,
  Hash: READ,
  HashKV: READ,
  Admission: READ,

  AuthEnable: { verb: "auth" },
  AuthDisable: { verb: "auth" },
  AuthStatus: READ,
  Authenticate: method("auth", pb.decodeAuthenticateRequest, (event, { name }) => {
    event.claimedUser = name;
  }),
  UserAdd: method("auth", pb.decodeAuthUserAddRequest, setName),
  UserDelete: method("auth", pb.decodeAuthUserDeleteRequest, setName),
  UserChangePassword: method("auth", pb.decodeAuthUserChangePasswordRequest, setName),
  UserGrantRole: method("auth", pb.decodeAuthUserGrantRoleRequest, (event, { user, role }) => {
    event.target = user;
    event.params = { role };
  }),
  UserRevokeRole: method("auth", pb.decodeAuthUserRevokeRoleRequest, (event, { name, role }) => {
    event.target = name;
    event.params = { role };
  }),
  UserGet: method("read", pb.decodeAuthUserGetRequest, setName),
  UserList: READ,
  RoleAdd: method("auth", pb.decodeAuthRoleAddRequest, setName),
  RoleDelete: method("auth", pb.decodeAuthRoleDeleteRequest, setName),
  RoleGrantPermission: method(
    "auth",
    pb.decodeAuthRoleGrantPermissionRequest,
    (event, { name, perm }) => {
      event.target = name;
      if (perm === null) return;
      setRange(event, perm);
      event.params = { permission: ["read", "write", "readwrite"][perm.permType] ?? perm.permType };
    },
  ),
  RoleRevokePermission: method(
    "auth",
    pb.decodeAuthRoleRevokePermissionRequest,
    (event, request) => {
      setName(event, request);
      setRange(event, request);
    },
  ),
  RoleGet: method("read", pb.decodeAuthRoleGetRequest, setName),
  RoleList: READ,
};

/** @param name - the method without its service, such as `Put` */
export function methodSpec(name: string): MethodSpec {
  return methods[name] ?? ADMIN;
}
