/**
 * Permission checks that run before requests while auth is enabled. docs/spec/api.md 8.5 and 8.6;
 * docs/spec/apply.md 5.6. Each check throws a RequestError to deny the request. None is called
 * while auth is disabled.
 *
 * The ranges granted by a user's roles are cached until the auth revision changes.
 */

import { bytesToLatin1 } from "@kvorum/base";
import { authpb, type etcdserverpb, RequestError } from "@kvorum/proto";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { PutFields } from "../mvcc/mvcc-store.ts";
import type { AuthRecords } from "./auth-records.ts";
import { type KeySpan, PermittedRanges, spanOf } from "./permitted-ranges.ts";

export const ROOT = "root";

/** Queries about the keys attached to a lease. */
export interface LeaseKeys {
  /** Returns the number of attached keys, or 0 if the lease does not exist. */
  keysCount(id: bigint): number;
  /** Whether all attached keys fall within `ranges`. */
  areKeysIn(id: bigint, ranges: PermittedRanges): boolean;
}

interface UserRanges {
  readonly read: PermittedRanges;
  readonly write: PermittedRanges;
}

/** A range that a user was not permitted to access. Its keys are latin1 strings. */
export interface Denial extends KeySpan {
  readonly user: string;
  readonly access: "read" | "write";
}

const { READ, WRITE, READWRITE } = authpb.PermissionType;
const NO_RANGES: UserRanges = { read: new PermittedRanges([]), write: new PermittedRanges([]) };

export class PermissionChecks {
  readonly #records: AuthRecords;
  readonly #leases: LeaseKeys;
  readonly #onDenied: (denial: Denial) => void;
  readonly #ranges = new Map<string, UserRanges>();
  /** The auth revision for which `#ranges` is valid. */
  #rangesRevision = 0;

  constructor(records: AuthRecords, leases: LeaseKeys, onDenied: (denial: Denial) => void) {
    this.#onDenied = onDenied;
    this.#records = records;
    this.#leases = leases;
  }

  // Requests -----------------------------------------------------------------------------------

  checkPut(caller: Caller, put: PutFields): void {
    this.#checkPutOf(caller, {
      key: bytesToLatin1(put.keyBytes, put.keyStart, put.keyEnd),
      lease: put.lease,
      wantsPrevious: put.wantsPrevious,
    });
  }

  checkRange(caller: Caller, request: { key: Uint8Array; rangeEnd: Uint8Array }): void {
    this.#checkSpan(caller, "read", request.key, request.rangeEnd);
  }

  checkDeleteRange(caller: Caller, request: etcdserverpb.DeleteRangeRequest): void {
    this.#checkSpan(caller, "write", request.key, request.rangeEnd);
    if (request.prevKv) this.#checkSpan(caller, "read", request.key, request.rangeEnd);
  }

  /**
   * Checks permissions for the comparisons and for both branches, regardless of which branch will
   * run. Nested transactions are checked too.
   */
  checkTxn(caller: Caller, request: etcdserverpb.TxnRequest): void {
    for (const { key, rangeEnd } of request.compare) this.#checkSpan(caller, "read", key, rangeEnd);
    for (const branch of [request.success, request.failure]) {
      for (const operation of branch) this.#checkOperation(caller, operation);
    }
  }

  #checkOperation(caller: Caller, operation: etcdserverpb.RequestOp): void {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestRange !== null) this.checkRange(caller, requestRange);
    else if (requestPut !== null) {
      this.#checkPutOf(caller, {
        key: bytesToLatin1(requestPut.key),
        lease: requestPut.lease,
        wantsPrevious: requestPut.prevKv,
      });
    } else if (requestDeleteRange !== null) this.checkDeleteRange(caller, requestDeleteRange);
    else if (requestTxn !== null) this.checkTxn(caller, requestTxn);
  }

  #checkPutOf(caller: Caller, put: { key: string; lease: bigint; wantsPrevious: boolean }): void {
    this.#checkKey(caller, "write", put.key);
    // Revoking a lease deletes its keys, so attaching a key to a lease requires write permission on
    // all of the lease's keys.
    if (put.lease !== 0n) this.checkLease(caller, put.lease, "write");
    if (put.wantsPrevious) this.#checkKey(caller, "read", put.key);
  }

  /**
   * Checks the caller's permission for every key attached to a lease. A missing lease has no keys.
   * A caller with the root role passes the check even if its auth revision is stale.
   */
  checkLease(caller: Caller, id: bigint, kind: "read" | "write"): void {
    if (this.#leases.keysCount(id) === 0 || this.#isRoot(caller.username)) return;
    const ranges = this.#rangesFor(caller);
    if (ranges !== null && !this.#leases.areKeysIn(id, ranges[kind])) {
      throw new RequestError("PermissionDenied");
    }
  }

  /** Checks the keys of a lease, yielding after every `stepKeys` keys. */
  *checkKeys(
    caller: Caller,
    keys: readonly string[],
    { kind, stepKeys }: { kind: "read" | "write"; stepKeys: number },
  ): Generator<void, void> {
    if (this.#isRoot(caller.username)) return;
    for (let i = 0; i < keys.length; i++) {
      this.#checkKey(caller, kind, keys[i]!);
      if (i % stepKeys === stepKeys - 1) yield;
    }
  }

  // Callers ------------------------------------------------------------------------------------

  /**
   * Requires an authenticated user.
   * @throws RequestError UserEmpty.
   */
  checkKnown(caller: Caller): void {
    if (caller.username === "") throw new RequestError("UserEmpty");
  }

  /**
   * Requires a user with the root role.
   * @throws RequestError UserEmpty, UserNotFound, PermissionDenied.
   */
  checkAdmin(caller: Caller): void {
    this.checkKnown(caller);
    if (this.#records.user(caller.username) === undefined) throw new RequestError("UserNotFound");
    if (!this.#isRoot(caller.username)) throw new RequestError("PermissionDenied");
  }

  holdsRole(username: string, role: string): boolean {
    return this.#records.user(username)?.roles.includes(role) ?? false;
  }

  #isRoot(username: string): boolean {
    return this.holdsRole(username, ROOT);
  }

  // Keys ---------------------------------------------------------------------------------------

  #checkSpan(caller: Caller, kind: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array): void {
    if (rangeEnd.length === 0) {
      this.#checkKey(caller, kind, bytesToLatin1(key));
      return;
    }
    const ranges = this.#rangesFor(caller);
    if (ranges === null) return;
    const span = spanOf(key, rangeEnd);
    if (!ranges[kind].contains(span)) this.#deny(caller, kind, span);
  }

  #checkKey(caller: Caller, kind: "read" | "write", key: string): void {
    const ranges = this.#rangesFor(caller);
    if (ranges !== null && !ranges[kind].containsKey(key)) {
      this.#deny(caller, kind, { begin: key, end: `${key}\0` });
    }
  }

  #deny({ username: user }: Caller, access: Denial["access"], span: KeySpan): never {
    this.#onDenied({ user, access, ...span });
    throw new RequestError("PermissionDenied");
  }

  /**
   * Returns the caller's permitted ranges, or null if unrestricted. Errors are checked in etcd's
   * order.
   */
  #rangesFor(caller: Caller): UserRanges | null {
    const { revision } = this.#records;
    if (caller.authRevision === 0) throw new RequestError("UserEmpty");
    if (caller.authRevision < revision) throw new RequestError("AuthOldRevision");
    const { username } = caller;
    const user = this.#records.user(username);
    // A certificate can name a user that does not exist.
    if (user === undefined) return NO_RANGES;
    if (user.roles.includes(ROOT)) return null;
    if (this.#rangesRevision !== revision) {
      this.#ranges.clear();
      this.#rangesRevision = revision;
    }
    let ranges = this.#ranges.get(username);
    if (ranges === undefined) {
      ranges = this.#unionOf(user.roles);
      this.#ranges.set(username, ranges);
    }
    return ranges;
  }

  #unionOf(roles: readonly string[]): UserRanges {
    const read: KeySpan[] = [];
    const write: KeySpan[] = [];
    for (const name of roles) {
      for (const { permType, key, rangeEnd } of this.#records.role(name)?.keyPermission ?? []) {
        const span = spanOf(key, rangeEnd);
        // As in etcd, an unknown permission type grants nothing.
        const isBoth = permType === READWRITE;
        if (isBoth || permType === READ) read.push(span);
        if (isBoth || permType === WRITE) write.push(span);
      }
    }
    return { read: new PermittedRanges(read), write: new PermittedRanges(write) };
  }
}
