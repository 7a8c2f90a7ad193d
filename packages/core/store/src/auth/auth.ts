/**
 * A store's auth state: the replicated users, roles and permissions, and this member's tokens.
 * `apply` updates the state from the log. The server uses the state to check permissions before
 * reads. It does the same before proposing a request whose permissions are not checked at apply
 * time. This file is the only entry point to the auth directory.
 */

import type { authpb, etcdserverpb } from "@kvorum/proto";
import type { AuthLayer } from "../apply/auth-port.ts";
import type { Backend } from "../backend-port.ts";
import type { Caller } from "../log-entry/entry-parser.ts";
import type { PutFields } from "../mvcc/mvcc-store.ts";
import { AuthRecords } from "./auth-records.ts";
import { AuthRequests, type EntryContext } from "./auth-requests.ts";
import type { PasswordHasher } from "./password-port.ts";
import { type Denial, type LeaseKeys, PermissionChecks, ROOT } from "./permission-checks.ts";
import { SimpleTokens } from "./simple-tokens.ts";

export interface AuthOptions {
  readonly backend: Backend;
  readonly leases: LeaseKeys;
  readonly passwordHasher: PasswordHasher | null;
  readonly tokenTtlMs: number;
  /** The cluster version, null while undecided. */
  readonly clusterVersion: () => string | null;
}

export class Auth implements AuthLayer {
  readonly tokens: SimpleTokens;
  /** Called after a reload, which may have skipped logins or dropped tokens. */
  onReload: () => void = () => {};
  /** Called when a check denies access to a key or range. It must not throw or access the store. */
  onDenied: ((denial: Denial) => void) | null = null;
  readonly #options: AuthOptions;
  #records: AuthRecords;
  #checks: PermissionChecks;
  #requests: AuthRequests;

  /**
   * Restores the auth state from the backend.
   * @throws CorruptionError if the stored state is corrupt.
   */
  constructor(options: AuthOptions) {
    this.#options = options;
    this.tokens = new SimpleTokens({ ttlMs: options.tokenTtlMs });
    const parts = this.#restore(options.backend);
    this.#records = parts.records;
    this.#checks = parts.checks;
    this.#requests = parts.requests;
  }

  /**
   * Reloads the auth state from `backend`, for example after a snapshot is installed. Invalidates
   * all tokens if the auth state differs, because their users may have changed.
   */
  reload(backend: Backend): void {
    const { revision } = this;
    const parts = this.#restore(backend, this.#records);
    this.#records = parts.records;
    this.#checks = parts.checks;
    this.#requests = parts.requests;
    if (this.revision !== revision || !this.isEnabled) this.tokens.dropAll();
    this.onReload();
  }

  #restore(backend: Backend, previous?: AuthRecords) {
    const { leases, passwordHasher, clusterVersion } = this.#options;
    const { tokens } = this;
    const records = new AuthRecords(backend, previous);
    const checks = new PermissionChecks(records, leases, (denial) => this.onDenied?.(denial));
    const requests = new AuthRequests({ records, checks, tokens, passwordHasher, clusterVersion });
    return { records, checks, requests };
  }

  // State --------------------------------------------------------------------------------------

  get isEnabled(): boolean {
    return this.#records.isEnabled;
  }

  /** The auth revision, incremented when users, roles or permissions change. At least 1. */
  get revision(): number {
    return this.#records.revision;
  }

  /** Returns the stored user record, which must not be modified. */
  user(name: string): authpb.User | undefined {
    return this.#records.user(name);
  }

  /**
   * A login from before this auth revision may have used another password. If the password was set
   * before the store was loaded, this is the revision at that time. For a user that does not exist,
   * it is the current revision. Members can disagree on it, so it must not affect `apply`.
   */
  passwordRevision(name: string): number {
    return this.#records.passwordRevision(name);
  }

  /** The auth revision before which the user's signed tokens are revoked. */
  tokenRevision(name: string): number {
    return this.#records.tokenRevision(name);
  }

  /** Returns the user names in byte order. */
  userNames(): readonly string[] {
    return this.#records.userNames();
  }

  /** Returns the stored role record, which must not be modified. */
  role(name: string): authpb.Role | undefined {
    return this.#records.role(name);
  }

  /** Returns the role names in byte order. */
  roleNames(): readonly string[] {
    return this.#records.roleNames();
  }

  /**
   * The identity this member uses for internal proposals that need a user; null if auth is
   * disabled.
   */
  get rootCaller(): Caller | null {
    return this.isEnabled ? { username: ROOT, authRevision: this.revision } : null;
  }

  // Log ----------------------------------------------------------------------------------------

  apply(field: number, body: Uint8Array, caller: Caller, place: EntryContext): Uint8Array {
    return this.#requests.apply(field, body, caller, place);
  }

  // Checks: if auth is enabled, each throws a RequestError for an unauthorized caller -----------

  checkPut(caller: Caller, put: PutFields): void {
    this.#checks.checkPut(caller, put);
  }

  /**
   * Checks read permission for a range. Also used for watches, with the range as the client sent
   * it.
   */
  checkRange(caller: Caller, range: { key: Uint8Array; rangeEnd: Uint8Array }): void {
    this.#checks.checkRange(caller, range);
  }

  checkDeleteRange(caller: Caller, request: etcdserverpb.DeleteRangeRequest): void {
    this.#checks.checkDeleteRange(caller, request);
  }

  checkTxn(caller: Caller, request: etcdserverpb.TxnRequest): void {
    this.#checks.checkTxn(caller, request);
  }

  checkLeaseRevoke(caller: Caller, id: bigint): void {
    this.#checks.checkLease(caller, id, "write");
  }

  checkRevokedKeys(
    caller: Caller,
    keys: readonly string[],
    stepKeys: number,
  ): Generator<void, void> {
    return this.#checks.checkKeys(caller, keys, { kind: "write", stepKeys });
  }

  /** Checks permission for every key attached to the lease. */
  checkLeaseKeys(caller: Caller, id: bigint, kind: "read" | "write"): void {
    this.#checks.checkLease(caller, id, kind);
  }

  /**
   * Requires an authenticated user.
   * @throws RequestError UserEmpty.
   */
  checkKnown(caller: Caller): void {
    this.#checks.checkKnown(caller);
  }

  /**
   * Requires a user with the root role.
   * @throws RequestError UserEmpty, UserNotFound, PermissionDenied.
   */
  checkAdmin(caller: Caller): void {
    this.#checks.checkAdmin(caller);
  }
}
