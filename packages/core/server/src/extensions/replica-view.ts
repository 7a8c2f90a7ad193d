/** The state of the local member that extensions may read directly, without consensus or permission checks. */

import { CorruptionError, type Requester } from "@kvorum/base";
import type { CallContext } from "@kvorum/http2";
import { type MemberStatus, minLeaseTtlSeconds, type StreamedDatabase } from "@kvorum/member";
import { type authpb, type etcdserverpb, RequestError } from "@kvorum/proto";
import type { FileSystem } from "@kvorum/storage";
import type { Denial, KeyBrowser, TxnPreview } from "@kvorum/store";
import { withoutBearer } from "../auth/callers.ts";
import { HttpPasswordCall } from "../auth/http-password-call.ts";
import {
  type Authenticated,
  authenticate,
  type Credentials,
  type Identity,
} from "../auth/identity.ts";
import type { Passwords } from "../auth/passwords.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { RemoteSender } from "../calls/local-call.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { Accounts } from "../v2/accounts.ts";
import { type UserAccess, UserAccessCache } from "./user-access.ts";

export interface LocalCaller {
  /**
   * The identity that the call runs as. If omitted, the call is authenticated by the `token` in its
   * metadata.
   */
  readonly identity?: Identity | undefined;
  /** The address of the client that the extension is acting for, if any. */
  readonly address?: string | undefined;
  readonly metadata?: readonly (readonly [name: string, value: string])[] | undefined;
  /**
   * Maximum size of a unary response. If the response exceeds this size, the call fails and the
   * response is not buffered.
   */
  readonly maxResponseBytes?: number | undefined;
  /**
   * Called before each message of a stream is queued. Returning false fails the call and drops its
   * queue. Backpressure alone does not bound the queue, because a watch queues all events of a
   * revision together.
   */
  readonly admit?: ((messageBytes: number) => boolean) | undefined;
  /** Called before a watch queues events. Returning false delays them. */
  readonly hasCapacity?: ((messageBytes: number) => boolean) | undefined;
  /** The client that waits for the call. Omit it only for the member's own work and for cleanup. */
  readonly sender?: RemoteSender | undefined;
}

export class ReplicaView {
  readonly #member: GrpcMember;
  readonly #passwords: Passwords;
  readonly #access = new UserAccessCache();
  readonly #contextOf: (caller: LocalCaller) => Pick<CallContext, "metadata" | "peer">;

  constructor(
    member: GrpcMember,
    passwords: Passwords,
    contextOf: (caller: LocalCaller) => Pick<CallContext, "metadata" | "peer">,
  ) {
    this.#member = member;
    this.#passwords = passwords;
    this.#contextOf = contextOf;
  }

  get id(): bigint {
    return this.#member.id;
  }
  get clusterId(): bigint {
    return this.#member.clusterId;
  }
  /** The newest applied revision. */
  get revision(): number {
    return this.#member.store.revision;
  }
  /** The last applied entry. `revision` reflects all entries up to and including this one. */
  get applied(): { readonly index: number; readonly term: number } {
    const { appliedIndex, appliedTerm } = this.#member.store;
    return { index: appliedIndex, term: appliedTerm };
  }
  /**
   * Resolves with true once the local WAL has synced every entry that has been applied so far, or
   * with false if the member stops first.
   */
  logSynced(): Promise<boolean> {
    return new Promise((resolve) => this.#member.replica.disk.wal.synced.wait(resolve));
  }
  /** The settings that affect the result of applying an entry. An offline replay needs them. */
  get applySettings(): { readonly minLeaseTtlSeconds: number; readonly maxLearners: number } {
    const { settings } = this.#member.replica;
    return { minLeaseTtlSeconds: minLeaseTtlSeconds(settings), maxLearners: settings.maxLearners };
  }
  /**
   * The WAL and snapshot directories. At startup, the member removes everything in `snap` whose
   * name starts with `tmp`.
   */
  get directories(): { readonly wal: string; readonly snap: string } {
    const { walDirectory, snapDirectory } = this.#member.replica.disk.directory;
    return { wal: walDirectory, snap: snapDirectory };
  }
  /** The file system of `directories`, which may be in memory. */
  get fileSystem(): FileSystem {
    return this.#member.replica.disk.fileSystem;
  }
  /**
   * Returns a monotonic time before which the cluster had committed none of the applied entries
   * after `index`, or -Infinity if it is unknown. It relies on timing, so use it only for display.
   */
  committedAfterMs(index: number): number {
    return this.#member.replica.committedAfterMs(index);
  }
  /**
   * The compaction revision. Older revisions cannot be read. It is 0 or negative before the first
   * compaction.
   */
  get compactRevision(): number {
    return this.#member.store.compactRevision;
  }
  /**
   * Direct access to the keys. Check the caller's permission with a Range call before returning any
   * of this data.
   */
  readonly keys: Pick<
    KeyBrowser,
    | "seek"
    | "visitLive"
    | "visitEntries"
    | "read"
    | "changeBefore"
    | "newestChange"
    | "latestChanges"
    | "measure"
    | "countLive"
    | "valueBytes"
  > = {
    measure: (after, visit) => this.#browse((keys) => keys.measure(after, visit)),
    countLive: (range) => this.#browse((keys) => keys.countLive(range)),
    valueBytes: (key) => this.#browse((keys) => keys.valueBytes(key)),
    seek: (range, revision) => this.#browse((keys) => keys.seek(range, revision)),
    visitLive: (range, at, visit) => this.#browse((keys) => keys.visitLive(range, at, visit)),
    visitEntries: (range, revision, visit) =>
      this.#browse((keys) => keys.visitEntries(range, revision, visit)),
    newestChange: (range, revision) => this.#browse((keys) => keys.newestChange(range, revision)),
    latestChanges: (range, bounds) => this.#browse((keys) => keys.latestChanges(range, bounds)),
    read: (key, revision) => this.#browse((keys) => keys.read(key, revision)),
    changeBefore: (key, revision) => this.#browse((keys) => keys.changeBefore(key, revision)),
  };
  /**
   * Direct access to the leases. Attached keys are latin1 strings. Check the caller's permission
   * before returning a key.
   */
  get leases(): Pick<
    GrpcMember["store"]["lessor"],
    "attachedKeys" | "exists" | "keysCount" | "listInSteps"
  > {
    return this.#member.store.lessor;
  }
  /**
   * Looks up many leases, in the format of the peer method `LeaseTimes`. Returns null unless this
   * member tracks their expiry. It does not confirm its leadership, so use the result only for display.
   */
  leaseTimes(ids: Uint8Array): Uint8Array | null {
    const { store } = this.#member;
    if (!store.lessor.isPrimary) return null;
    const request = new DataView(ids.buffer, ids.byteOffset, ids.length);
    const response = new DataView(new ArrayBuffer(2 * ids.length));
    const nowMs = this.#member.nowMs;
    for (let at = 0; at + 8 <= ids.length; at += 8) {
      const times = store.lessor.timeToLive(request.getBigInt64(at), nowMs);
      response.setFloat64(2 * at, times?.remainingSeconds ?? -1);
      response.setFloat64(2 * at + 8, times?.grantedTtlSeconds ?? 0);
    }
    return new Uint8Array(response.buffer);
  }
  /** A key or directory of the v2 store. `key` is a latin1 string. Check `isV2AuthEnabled` first. */
  v2Node(key: string): ReturnType<GrpcMember["store"]["keyspace"]["userNode"]> {
    return this.#member.store.keyspace.userNode(key);
  }
  /** The number of v3 keys that a read of the whole keyspace returns. */
  get keysCount(): number {
    return this.#member.store.readableKeysCount;
  }
  /** Increases whenever the v2 store changes. */
  get v2Index(): number {
    return this.#member.store.keyspace.index;
  }
  get isV2AuthEnabled(): boolean {
    return new Accounts(this.#member.store.keyspace).isEnabled;
  }
  get isAuthEnabled(): boolean {
    return this.#member.store.auth.isEnabled;
  }
  /** Increases whenever a user or a role changes. */
  get authRevision(): number {
    return this.#member.store.auth.revision;
  }
  /** The users that can log in only with a certificate. */
  usersWithoutPassword(): string[] {
    const { auth } = this.#member.store;
    return auth.userNames().filter((name) => auth.user(name)!.options?.noPassword === true);
  }
  /** The stored record of a role, which must not be modified. */
  role(name: string): authpb.Role | undefined {
    return this.#member.store.auth.role(name);
  }
  /** Increases when the user gets a new password. See `Identity`. */
  passwordRevision(user: string): number {
    return this.#member.store.auth.passwordRevision(user);
  }
  /**
   * Time since the last contact with a leader. The value may be too high by up to two heartbeat
   * intervals.
   */
  get leaderSilenceMs(): number {
    return this.#member.replica.leadership.leaderSilenceMs;
  }

  /** How far each member's wall clock was ahead of the local one at its last probe. */
  get clockOffsetsMs(): readonly number[] {
    return this.#member.replica.clockOffsetsMs;
  }

  /**
   * Whether a request that needs a leader should be attempted. Stays true during a short election,
   * for which the request then waits.
   */
  get expectsLeader(): boolean {
    return this.#member.replica.leadership.expectsLeader;
  }

  /** Whether this member is cut off from the leader, or is far behind it. */
  get isIsolated(): boolean {
    return this.#member.replica.isolation.state !== "connected";
  }

  /**
   * Calls `callback` once if this member stays cut off from the leader for several election
   * timeouts. Every long wait must then end. Returns a function that unregisters the callback.
   */
  whenLeaderLost(callback: () => void): () => void {
    return this.#member.replica.isolation.whenLost(callback);
  }

  /** Removes the key of a lock waiter that this member enqueued. See `Withdrawals.withdraw`. */
  withdrawWaiter(...withdrawal: Parameters<GrpcMember["withdrawals"]["withdraw"]>): Promise<void> {
    return this.#member.withdrawals.withdraw(...withdrawal);
  }

  /**
   * Runs `read` on the key store. `read` can fail only if the data is corrupt. Like any other
   * failed read, such a failure stops the member.
   */
  #browse<Result>(read: (keys: KeyBrowser) => Result): Result {
    try {
      return read(this.#member.store.keys);
    } catch (error) {
      this.#member.fail(error);
      throw error;
    }
  }

  /** Predicts the work of a transaction. Check `permits` before the result affects a caller. */
  preview(txn: etcdserverpb.TxnRequest, measuresBytes: boolean): TxnPreview {
    return this.#browse(() => this.#member.store.preview(txn, measuresBytes));
  }

  /** Whether a user has the permissions for a transaction while auth is enabled. */
  permits(username: string, txn: etcdserverpb.TxnRequest): boolean {
    const { auth } = this.#member.store;
    // This is a query, so a negative result is not a denied request.
    const { onDenied } = auth;
    auth.onDenied = null;
    try {
      auth.checkTxn({ username, authRevision: auth.revision }, txn);
      return true;
    } catch (error) {
      if (error instanceof RequestError) return false;
      throw error;
    } finally {
      auth.onDenied = onDenied;
    }
  }

  /**
   * Sets the only observer of the requests that are denied access to a key or range. Every member
   * observes a denied write. The observer must not throw or access the store.
   */
  observeDenials(observer: (denial: Denial) => void): void {
    this.#member.store.auth.onDenied = observer;
  }

  /** Whether a member has ever been removed from the cluster. */
  get hasRemovedMembers(): boolean {
    return this.#member.store.members.removedIds.length > 0;
  }

  status(): MemberStatus {
    return this.#member.replica.status;
  }

  /** The size of the local database. `quotaBytes` is Infinity if the quota is disabled. */
  get space(): {
    readonly sizeBytes: number;
    readonly sizeInUseBytes: number;
    readonly quotaBytes: number;
    /** Whether compacted revisions are still being deleted. */
    readonly isCompacting: boolean;
  } {
    const { backend, isCompactionDue, quotaBytes } = this.#member.store;
    const { sizeBytes, sizeInUseBytes } = backend;
    return { sizeBytes, sizeInUseBytes, quotaBytes, isCompacting: isCompactionDue };
  }

  alarms(): readonly etcdserverpb.AlarmMember[] {
    return this.#member.store.alarms.list(0);
  }

  members(): readonly etcdserverpb.Member[] {
    return this.#member.replica.membership.list();
  }

  /**
   * Exports a consistent snapshot of the last applied state: a bbolt file and the v2 store. The
   * caller must read the snapshot sequentially and close it. Aborting `signal` also closes the
   * snapshot.
   */
  async exportSnapshot(signal: AbortSignal): Promise<StreamedDatabase> {
    // An extension would only log the error, and the member would keep serving a corrupt store.
    const rethrow = (error: unknown): never => {
      if (error instanceof CorruptionError) this.#member.fail(error);
      throw error;
    };
    const database = await this.#member.replica.maintenance.exportDatabase(signal).catch(rethrow);
    const read: StreamedDatabase["read"] = (offset, length, target) => {
      try {
        return database.read(offset, length, target);
      } catch (error) {
        return rethrow(error);
      }
    };
    return { ...database, read };
  }

  /**
   * Resolves with null once this member has applied everything that was committed before the call.
   * @param sender - the HTTP client that waits. It is notified if the wait is long.
   */
  readIndex(sender?: RemoteSender): Promise<RequestError | null> {
    const origin = sender && {
      requester: sender,
      metadata: () => undefined,
      markDeferred: () => sender.markDeferred(),
    };
    return new Promise((resolve) => this.#member.replica.reads.afterReadIndex(resolve, origin));
  }

  /** Verifies the credentials of an HTTP request. */
  authenticate(
    credentials: Credentials,
    exchange: Pick<HttpExchange, "onGone" | "connection" | keyof Requester>,
  ): Promise<Authenticated | RequestError> {
    const call = new HttpPasswordCall(exchange);
    const accounts = {
      auth: () => this.#member.store.auth,
      passwords: this.#passwords,
      catchUp: async () =>
        this.#member.replica.leadership.expectsLeader && (await this.readIndex()),
      checkToken: async (token: string) => {
        const user = await this.#userOf({ metadata: [["token", token]] });
        return user instanceof RequestError ? user : null;
      },
    };
    return authenticate(credentials, accounts, call);
  }

  /** Invalidates a simple token on this member. Resolves with an error if it may still be valid. */
  async revokeToken(token: string): Promise<RequestError | null> {
    const { callers, store } = this.#member;
    const context = this.#contextOf({ metadata: [["token", token]] });
    // The login may not have been applied yet.
    const error = callers.isTokenPending(context) ? await this.readIndex() : null;
    store.auth.tokens.drop(withoutBearer(token));
    // After a crash, the member would replay a login that is not in the backend yet.
    const failure = await new Promise((resolve) =>
      this.#member.replica.disk.backend.flush(resolve),
    );
    return failure === null ? error : new RequestError("Stopped");
  }

  /** Resolves with the caller's roles and permissions, or with null while auth is off. */
  async accessOf(caller: LocalCaller): Promise<UserAccess | RequestError | null> {
    if (!this.isAuthEnabled) return null;
    const user = await this.#userOf(caller);
    if (typeof user !== "string") return user;
    return this.#access.get(this.#member.store.auth, user);
  }

  /** Resolves with the caller's user name, or with null while auth is off. */
  async #userOf(caller: LocalCaller): Promise<string | RequestError | null> {
    const { callers } = this.#member;
    const context = this.#contextOf(caller);
    const error = callers.isTokenPending(context) ? await this.readIndex() : null;
    if (callers.isTokenPending(context)) await callers.sharing?.catchingUp;
    try {
      return error ?? callers.current(context)?.username ?? null;
    } catch (cause) {
      if (cause instanceof RequestError) return cause;
      throw cause;
    }
  }
}
