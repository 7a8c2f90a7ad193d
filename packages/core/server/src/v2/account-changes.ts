/**
 * Changes to v2 users and roles. Each change waits for a read index, reads the current state, and
 * then proposes a single log entry. The entry uses compare-and-swap, so that concurrent changes do
 * not overwrite each other. See docs/spec/v2-api.md 10.
 */

import { RequestError } from "@kvorum/proto";
import {
  ACCOUNTS_ROOT,
  KeyspaceError,
  type KeyspaceOutcome,
  type KeyspaceRequest,
} from "@kvorum/store";
import type { Passwords } from "../auth/passwords.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import {
  type Accounts,
  ENABLED_PATH,
  encodeRole,
  encodeUser,
  GUEST,
  OPEN_GUEST_ROLE,
  type Permissions,
  ROLES_PATH,
  ROOT,
  type Role,
  rolePath,
  USERS_PATH,
  type User,
  userPath,
} from "./accounts.ts";
import type { ExchangeOrigin } from "./exchange-origin.ts";
import type { WriteAdmission } from "./write-admission.ts";

/** An error whose message is sent to the client with the HTTP status `status`. */
export class AccountError extends Error {
  override readonly name = "AccountError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(`auth: ${message}`);
    this.status = status;
  }
}

export interface UserChange {
  readonly user: string;
  readonly password: string;
  readonly roles: readonly string[];
  readonly grant: readonly string[];
  readonly revoke: readonly string[];
}

export interface RoleChange {
  readonly grant: Permissions;
  readonly revoke: Permissions;
}

/** Maximum attempts for a change that conflicts with concurrent changes. */
const MAX_ATTEMPTS = 10;

export interface AccountChangesOptions {
  readonly member: GrpcMember;
  readonly writes: Pick<WriteAdmission, "propose">;
  readonly accounts: Accounts;
  readonly passwords: Passwords;
  /** The request on whose behalf the changes are made. */
  readonly origin: ExchangeOrigin;
}

export class AccountChanges {
  readonly #options: AccountChangesOptions;

  constructor(options: AccountChangesOptions) {
    this.#options = options;
  }

  async createUser({ user, password, roles }: UserChange): Promise<User> {
    if (password === "") {
      throw new AccountError(400, `Cannot create user ${user} with an empty password`);
    }
    const given = user === ROOT && !roles.includes(ROOT) ? [...roles, ROOT] : roles;
    const created = {
      user,
      password: await this.#hash(password),
      roles: given.length === 0 ? null : given,
    };
    const isDone = await this.#create(userPath(user), encodeUser(created));
    if (!isDone) throw new AccountError(409, `User ${user} already exists.`);
    return created;
  }

  /** Whether the user already exists. */
  async hasUser(name: string): Promise<boolean> {
    await this.#readIndex();
    return this.#options.accounts.user(name) !== null;
  }

  async updateUser(change: UserChange): Promise<User> {
    const { user: name } = change;
    const stored = this.#options.accounts.user(name)?.password;
    const password = change.password === "" ? null : await this.#hash(change.password, stored);
    return this.#swap(userPath(name), () => {
      const old = this.#options.accounts.user(name);
      if (old === null) throw new AccountError(404, `User ${name} does not exist.`);
      const roles = new Set(old.roles ?? []);
      for (const role of change.grant) {
        if (roles.has(role)) {
          throw new AccountError(409, `Granting duplicate role ${role} for user ${name}`);
        }
        roles.add(role);
      }
      for (const role of change.revoke) {
        if (!roles.delete(role)) {
          throw new AccountError(409, `Revoking ungranted role ${role} for user ${name}`);
        }
      }
      if (password === null && change.grant.length + change.revoke.length === 0) {
        throw new AccountError(
          400,
          "User not updated. Use grant/revoke/password to update the user.",
        );
      }
      const updated = {
        user: name,
        password: password ?? old.password,
        roles: [...roles].sort(),
      };
      return [updated, encodeUser(updated)];
    });
  }

  async deleteUser(name: string): Promise<void> {
    if (name === ROOT && this.#options.accounts.isEnabled) {
      throw new AccountError(403, "Cannot delete root user while auth is enabled.");
    }
    const isDone = await this.#delete(userPath(name));
    if (!isDone) throw new AccountError(404, `User ${name} does not exist`);
  }

  async createRole(role: Role): Promise<void> {
    rejectRoot(role.role);
    const isDone = await this.#create(rolePath(role.role), encodeRole(role));
    if (!isDone) throw new AccountError(409, `Role ${role.role} already exists.`);
  }

  async updateRole(name: string, change: RoleChange): Promise<Role> {
    rejectRoot(name);
    return this.#swap(rolePath(name), () => {
      const old = this.#options.accounts.role(name);
      if (old === null) throw new AccountError(404, `Role ${name} does not exist.`);
      const merge = (kind: "read" | "write"): readonly string[] => {
        const patterns = new Set(old.permissions[kind] ?? []);
        for (const pattern of change.grant[kind] ?? []) {
          if (patterns.has(pattern)) {
            throw new AccountError(409, `Granting duplicate ${kind} permission ${pattern}`);
          }
          patterns.add(pattern);
        }
        for (const pattern of change.revoke[kind] ?? []) patterns.delete(pattern);
        return [...patterns].sort();
      };
      const updated = { role: name, permissions: { read: merge("read"), write: merge("write") } };
      if (encodeRole(updated) === encodeRole(old)) {
        throw new AccountError(400, "Role not updated. Use grant/revoke to update the role.");
      }
      return [updated, encodeRole(updated)];
    });
  }

  async deleteRole(name: string): Promise<void> {
    rejectRoot(name);
    const isDone = await this.#delete(rolePath(name));
    if (!isDone) throw new AccountError(404, `Role ${name} doesn't exist.`);
  }

  async enable(): Promise<void> {
    const { accounts } = this.#options;
    await this.#readIndex();
    if (accounts.isEnabled) throw new AccountError(409, "already enabled");
    if (accounts.user(ROOT) === null) {
      throw new AccountError(409, "No root user available, please create one");
    }
    if (accounts.role(GUEST) === null) {
      await this.#create(rolePath(GUEST), encodeRole(OPEN_GUEST_ROLE));
    }
    await this.#propose({ method: "PUT", path: ENABLED_PATH, value: "true" });
  }

  async disable(): Promise<void> {
    await this.#readIndex();
    if (!this.#options.accounts.isEnabled) throw new AccountError(409, "already disabled");
    await this.#propose({ method: "PUT", path: ENABLED_PATH, value: "false" });
  }

  // Entries ----------------------------------------------------------------------------------

  async #hash(password: string, stored?: string): Promise<string> {
    const hash = await this.#options.passwords.hash(password, this.#options.origin, stored);
    if (hash === null) throw new RequestError("Canceled");
    return hash;
  }

  /** Returns false if the path already exists. */
  async #create(path: string, value: string): Promise<boolean> {
    const outcome = await this.#propose({ method: "PUT", path, value, previousExists: false });
    return !isFailure(outcome, "keyExists");
  }

  /** Returns false if the path does not exist. */
  async #delete(path: string): Promise<boolean> {
    return !isFailure(await this.#propose({ method: "DELETE", path }), "keyNotFound");
  }

  /** @param change - computes the new state and its stored encoding from the current state. */
  async #swap<T>(path: string, change: () => readonly [T, string]): Promise<T> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      await this.#readIndex();
      const previousValue = this.#options.member.store.keyspace.valueOf(path) ?? "";
      const [state, value] = change();
      const outcome = await this.#propose({ method: "PUT", path, value, previousValue });
      if (!isFailure(outcome, "compareFailed") && !isFailure(outcome, "keyNotFound")) return state;
    }
    throw new RequestError("TooManyRequests");
  }

  /** Creates the directories and the `enabled` key, which Go members expect to exist. */
  async #prepare(): Promise<void> {
    const { keyspace } = this.#options.member.store;
    if (keyspace.valueOf(ENABLED_PATH) !== null) return;
    const create = { method: "PUT", previousExists: false } as const;
    for (const path of [ACCOUNTS_ROOT, USERS_PATH, ROLES_PATH]) {
      await this.#send({ ...create, path, isDirectory: true });
    }
    await this.#send({ ...create, path: ENABLED_PATH, value: "false" });
  }

  async #propose(request: KeyspaceRequest): Promise<KeyspaceOutcome> {
    await this.#prepare();
    return await this.#send(request);
  }

  #send(request: KeyspaceRequest): Promise<KeyspaceOutcome> {
    return new Promise((resolve, reject) => {
      const change = { ...request, area: ACCOUNTS_ROOT } as const;
      this.#options.writes.propose(change, this.#options.origin, (error, outcome) => {
        if (error === null) resolve(outcome);
        else reject(error);
      });
    });
  }

  #readIndex(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#options.member.replica.reads.afterReadIndex((error) => {
        if (error === null) resolve();
        else reject(error);
      }, this.#options.origin);
    });
  }
}

function rejectRoot(name: string): void {
  if (name === ROOT) throw new AccountError(403, "Cannot modify role root: is root role.");
}

/**
 * Returns whether the outcome is a failure of the given kind. Throws if it is a failure of any
 * other kind except compareFailed and keyNotFound.
 */
function isFailure(outcome: KeyspaceOutcome, kind: KeyspaceError["kind"]): boolean {
  if (!(outcome instanceof KeyspaceError)) return false;
  if (outcome.kind === kind) return true;
  if (outcome.kind === "compareFailed" || outcome.kind === "keyNotFound") return false;
  throw outcome;
}
