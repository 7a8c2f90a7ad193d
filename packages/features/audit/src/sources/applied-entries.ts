/**
 * Logs the Raft entries that the member proposes automatically. With `--audit-applied`, logs all
 * writes.
 */

import { bytesToLatin1, EMPTY_BYTES } from "@kvorum/base";
import type { AppliedListener } from "@kvorum/member";
import { GrpcStatus, raftpb, v2pb } from "@kvorum/proto";
import { SYSTEM_PRINCIPAL } from "@kvorum/server/extension";
import {
  ACCOUNTS_ROOT,
  type ApplyOutcome,
  AuthField,
  EntryParser,
  RequestField,
  USER_ROOT,
} from "@kvorum/store";
import type { Auditor } from "../auditor.ts";
import { AuditEvent } from "../event.ts";
import { hexId } from "../output/format.ts";
import { rangeEndOf } from "../policy/policy.ts";
import { methodSpec } from "./v3-requests.ts";
import { readResponse, setError } from "./v3-results.ts";

const API = "raft";

/**
 * Method names of the entries that make user-visible changes. The body of each entry is that
 * method's request.
 */
const METHODS: { readonly [field: number]: string } = {
  [RequestField.PUT]: "Put",
  [RequestField.DELETE_RANGE]: "DeleteRange",
  [RequestField.TXN]: "Txn",
  [RequestField.COMPACTION]: "Compact",
  [RequestField.LEASE_GRANT]: "LeaseGrant",
  [RequestField.LEASE_REVOKE]: "LeaseRevoke",
  [RequestField.ALARM]: "Alarm",
  [AuthField.ENABLE]: "AuthEnable",
  [AuthField.DISABLE]: "AuthDisable",
  [AuthField.AUTHENTICATE]: "Authenticate",
  [AuthField.USER_ADD]: "UserAdd",
  [AuthField.USER_DELETE]: "UserDelete",
  [AuthField.USER_CHANGE_PASSWORD]: "UserChangePassword",
  [AuthField.USER_GRANT_ROLE]: "UserGrantRole",
  [AuthField.USER_REVOKE_ROLE]: "UserRevokeRole",
  [AuthField.ROLE_ADD]: "RoleAdd",
  [AuthField.ROLE_DELETE]: "RoleDelete",
  [AuthField.ROLE_GRANT_PERMISSION]: "RoleGrantPermission",
  [AuthField.ROLE_REVOKE_PERMISSION]: "RoleRevokePermission",
};
/**
 * Method names, indexed by ConfChangeType. A promotion is an AddNode change that is marked as a
 * promotion in its context.
 */
const CONF_CHANGES = ["MemberAdd", "MemberRemove", "MemberUpdate", "MemberAdd"];

export function appliedListener(auditor: Auditor, logsAll: boolean): AppliedListener {
  const parser = new EntryParser();
  return (entry, outcome, isAutomatic) => {
    if ((!logsAll && !isAutomatic) || entry.Data === null || outcome.fault !== null) return;
    let event: AuditEvent | null;
    if (outcome.confChange !== null) event = describeConfChange(entry.Data);
    else {
      parser.parse(entry.Data);
      event = parser.isV2
        ? describeV2(entry.Data, outcome, isAutomatic, auditor)
        : describeV3(parser, outcome, isAutomatic, auditor);
    }
    if (event === null) return;
    event.index = entry.Index;
    if (outcome.error !== null) setError(event, outcome.error.status, outcome.error.code);
    auditor.log(event);
  };
}

/**
 * Sets the principal of a Raft entry's event. An entry does not record how its user was
 * authenticated.
 */
function entryEvent(event: AuditEvent, user: string, isAutomatic: boolean): AuditEvent {
  event.principal = isAutomatic ? SYSTEM_PRINCIPAL : { user, auth: "none" };
  return event;
}

function describeV3(
  parser: EntryParser,
  outcome: ApplyOutcome,
  isAutomatic: boolean,
  auditor: Auditor,
) {
  const name = METHODS[parser.field];
  if (name === undefined) return null;
  const { verb, describe } = methodSpec(name);
  const method = isAutomatic && name === "LeaseRevoke" ? "LeaseExpire" : name;
  const event = entryEvent(new AuditEvent(API, method, verb), parser.caller.username, isAutomatic);
  describe?.(event, parser.body, auditor);
  if (event.verb === "read") return null;
  if (name === "Authenticate" && outcome.error === null) {
    event.principal = { user: event.claimedUser, auth: "basic" };
    event.claimedUser = "";
  } else if (outcome.response !== null) {
    readResponse(event, outcome.response.body);
    event.revision = outcome.response.revision;
    // The body of a response is empty if all its fields are zero.
    if (event.txn !== null) event.txn.succeeded ??= false;
    if (name === "DeleteRange") event.count = Math.max(event.count, 0);
  }
  return event;
}

function describeV2(
  data: Uint8Array,
  outcome: ApplyOutcome,
  isAutomatic: boolean,
  auditor: Auditor,
) {
  const request = v2pb.decodeRequest(data);
  const method = bytesToLatin1(request.Method ?? EMPTY_BYTES);
  // Go leaders propose a SYNC twice a second, whether or not a key expires.
  if (method === "SYNC") {
    return isAutomatic ? entryEvent(new AuditEvent(API, "V2Expire", "write"), "", true) : null;
  }
  const path = bytesToLatin1(request.Path ?? EMPTY_BYTES);
  const isKey = path.startsWith(USER_ROOT);
  if (method === "QGET" || (!isKey && !path.startsWith(ACCOUNTS_ROOT))) return null;
  const event = isKey
    ? new AuditEvent(API, `${method} /v2/keys`, "write")
    : new AuditEvent(API, `${method} /v2/auth`, "auth");
  entryEvent(event, "", false);
  if (outcome.keyspace instanceof Error) event.status = GrpcStatus.FailedPrecondition;
  if (!isKey) {
    event.target = Buffer.from(path.slice(ACCOUNTS_ROOT.length + 1), "latin1").toString();
    return event;
  }
  event.key = path.slice(USER_ROOT.length) || "/";
  if (request.Recursive) event.rangeEnd = rangeEndOf(`${event.key.replace(/\/$/, "")}/`);
  if (method !== "DELETE") auditor.digest(event, event, request.Val ?? EMPTY_BYTES);
  return event;
}

function describeConfChange(data: Uint8Array): AuditEvent {
  const change = raftpb.decodeConfChange(data);
  const isPromotion = bytesToLatin1(change.context ?? EMPTY_BYTES).includes('"isPromote":true');
  const method = isPromotion ? "MemberPromote" : (CONF_CHANGES[change.type] ?? "ConfChange");
  const event = entryEvent(new AuditEvent(API, method, "admin"), "", false);
  event.target = hexId(change.nodeId);
  return event;
}
