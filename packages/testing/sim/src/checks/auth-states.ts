/**
 * Records the history of the auth state as the members apply it, and checks that the members
 * enforce it.
 *
 * Every entry with a key request or a lease revocation is checked at apply time against the naive oracle from the
 * server's tests. An entry that has an old auth revision or lacks permission must be rejected with
 * the matching error. No other entry may fail with an auth error. If two members, or two
 * incarnations of one member, differ in users, roles, permissions or auth revision, they violate
 * P9.
 */

import { bytesToHex, bytesToLatin1 } from "@kvorum/base";
import { authpb, DecodeError, errorTable, etcdserverpb } from "@kvorum/proto";
import { expectedRejection, type KnownUser, span } from "@kvorum/server/authorization-oracle";
import { type Auth, AuthField, type CommittedEntry, type Store } from "@kvorum/store";
import { followEntries } from "./applied-entries.ts";
import { type KeyRequest, needOf } from "./key-requests.ts";
import { LeaseAttachments } from "./lease-attachments.ts";
import { MemberPositions } from "./member-positions.ts";

export interface AuthState {
  /** Index of the entry that produced this state. */
  readonly index: number;
  /** The true time at which the entry was first applied. */
  readonly sinceMs: number;
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly users: ReadonlyMap<string, KnownUser>;
  /** The complete state as a string, including passwords. */
  readonly text: string;
}

/** Errors that are returned before permissions are checked. */
const earlier: ReadonlySet<string> = new Set([errorTable.NoSpace.text, errorTable.Corrupt.text]);
const ofAuth: ReadonlySet<string> = new Set([
  errorTable.UserEmpty.text,
  errorTable.AuthOldRevision.text,
  errorTable.PermissionDenied.text,
]);

const AUTH_FIELDS: ReadonlySet<number> = new Set(Object.values(AuthField));

export class AuthStates {
  /** All auth states in log order. The first is the state of an empty store. */
  readonly states: AuthState[] = [];
  readonly attachments = new LeaseAttachments();
  readonly positions = new MemberPositions();
  readonly #nowMs: () => number;
  readonly #violation: (text: string) => void;
  /** Index of the last entry that was checked. */
  #checkedIndex = 0;
  readonly counts = { authChanges: 0, judged: 0, denied: 0, outdated: 0 };

  constructor(options: { nowMs: () => number; violation: (text: string) => void }) {
    this.#nowMs = options.nowMs;
    this.#violation = options.violation;
  }

  /**
   * Compares the store's auth state with the recorded state, then checks each entry that the store
   * applies.
   */
  follow(member: string, store: Store): void {
    const { auth } = store;
    this.#take(member, store.appliedIndex, auth);
    this.positions.record(member, store.appliedIndex, this.#nowMs());
    followEntries(store, {
      before: () => ({ revision: auth.revision, isEnabled: auth.isEnabled }),
      applied: (entry, outcome, { revision, isEnabled }) => {
        if (outcome.isReplay) return;
        this.positions.record(member, entry.index, this.#nowMs());
        if (entry.index > this.#checkedIndex) {
          this.#checkedIndex = entry.index;
          if (isEnabled) this.#judge(member, entry, revision, outcome.error?.message ?? null);
          this.attachments.record(entry.index, store.lessor);
        }
        const isOfAuth = AUTH_FIELDS.has(outcome.requestField);
        if (isOfAuth || auth.revision !== revision) this.#take(member, entry.index, auth);
      },
    });
  }

  /**
   * Checks that the store's auth state matches the state that was recorded for its applied index.
   */
  compare(member: string, store: Store): void {
    this.#take(member, store.appliedIndex, store.auth);
  }

  #take(member: string, index: number, auth: Auth): void {
    const text = authText(auth);
    const known = this.states.findLast((state) => state.index <= index);
    const isLast = known === this.states[this.states.length - 1];
    if (known?.text === text) return;
    if (known !== undefined && (known.index === index || !isLast)) {
      this.#violation(
        `P9 members differ: at ${index}, auth on ${member} is ${text}; it was ${known.text}`,
      );
      return;
    }
    const { isEnabled, revision } = auth;
    if (known?.revision === revision && known.isEnabled === isEnabled) {
      // Cached permissions, and requests that were authorized earlier, would remain valid.
      this.#violation(`auth changed at ${index} on ${member}, but its revision did not`);
    }
    this.counts.authChanges++;
    const users = usersOf(auth);
    this.states.push({ index, sinceMs: this.#nowMs(), isEnabled, revision, users, text });
  }

  #judge(member: string, entry: CommittedEntry, revision: number, error: string | null): void {
    const request = entry.data === null ? null : decoded(entry.data);
    const call = request === null ? null : keyRequestOf(request);
    if (call === null) return;
    const { username, authRevision } = request!.header!;
    const need = needOf(call, (lease) =>
      this.attachments.throughout(lease, entry.index - 1, entry.index - 1),
    );
    const { users } = this.states.findLast(({ index }) => index < entry.index)!;
    const identity = username === "" ? ({ nobody: true } as const) : { name: username };
    const expected = expectedRejection(users, identity, need, authRevision < revision);
    this.counts.judged++;
    if (expected === errorTable.PermissionDenied.text) this.counts.denied++;
    if (expected === errorTable.AuthOldRevision.text) this.counts.outdated++;
    if (error === expected || (error !== null && earlier.has(error))) return;
    if (expected === null && (error === null || !ofAuth.has(error))) return;
    this.#violation(
      `auth: ${call.method} of "${username}" as of auth revision ${authRevision} was applied on ${member} at revision ${revision} with "${error}", due was "${expected}"`,
    );
  }
}

function decoded(data: Uint8Array): etcdserverpb.InternalRaftRequest | null {
  try {
    const request = etcdserverpb.decodeInternalRaftRequest(data);
    return request.header === null ? null : request;
  } catch (error) {
    // Entries that set membership data in the older format cannot be decoded here.
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

function keyRequestOf({
  put,
  deleteRange,
  txn,
  leaseRevoke,
}: etcdserverpb.InternalRaftRequest): KeyRequest | null {
  if (put !== null) return { method: "Put", request: put };
  if (deleteRange !== null) return { method: "DeleteRange", request: deleteRange };
  if (leaseRevoke !== null) return { method: "LeaseRevoke", request: leaseRevoke };
  return txn === null ? null : { method: "Txn", request: txn };
}

/** Returns the complete auth state as a string. */
export function authText(auth: Auth): string {
  const users = auth.userNames().map((name) => bytesToHex(authpb.encodeUser(auth.user(name)!)));
  const roles = auth.roleNames().map((name) => bytesToHex(authpb.encodeRole(auth.role(name)!)));
  return JSON.stringify([auth.isEnabled, auth.revision, users, roles]);
}

function usersOf(auth: Auth): Map<string, KnownUser> {
  const { READ, WRITE } = authpb.PermissionType;
  const users = new Map<string, KnownUser>();
  for (const name of auth.userNames()) {
    const { roles } = auth.user(name)!;
    const permissions = roles.flatMap((role) =>
      (auth.role(role)?.keyPermission ?? []).map(({ permType, key, rangeEnd }) => ({
        ...span(bytesToLatin1(key), bytesToLatin1(rangeEnd)),
        may: permType === READ ? "read" : permType === WRITE ? "write" : "both",
      })),
    ) as KnownUser["permissions"];
    users.set(name, { roles, permissions });
  }
  return users;
}
