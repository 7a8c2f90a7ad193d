/** The roles and permissions of users, as extensions see them. */

import { BoundedMap } from "@kvorum/base";
import { authpb } from "@kvorum/proto";
import type { Auth } from "@kvorum/store";
import { MAX_CACHED_USERS } from "./limits.ts";

export interface UserAccess {
  readonly user: string;
  readonly isRoot: boolean;
  readonly roles: readonly string[];
  readonly permissions: readonly {
    readonly key: Uint8Array;
    readonly rangeEnd: Uint8Array;
    readonly read: boolean;
    readonly write: boolean;
  }[];
}

type Accounts = Pick<Auth, "revision" | "role" | "user">;

function readUserAccess(auth: Accounts, user: string): UserAccess {
  const roles = auth.user(user)?.roles ?? [];
  const { READ, WRITE } = authpb.PermissionType;
  const permissions = roles
    .flatMap((role) => auth.role(role)?.keyPermission ?? [])
    .map(({ key, rangeEnd, permType }) => ({
      key,
      rangeEnd,
      read: permType !== WRITE,
      write: permType !== READ,
    }));
  return { user, isRoot: roles.includes("root"), roles, permissions };
}

/** Returns the same object for a user until users or roles change, so callers can memoize by it. */
export class UserAccessCache {
  readonly #users = new BoundedMap<string, UserAccess>({ maxCount: MAX_CACHED_USERS });
  #auth: Accounts | null = null;
  #revision = 0;

  /** @param auth - a snapshot from the leader replaces this object. */
  get(auth: Accounts, user: string): UserAccess {
    if (auth !== this.#auth || auth.revision !== this.#revision) this.#users.clear();
    this.#auth = auth;
    this.#revision = auth.revision;
    let access = this.#users.get(user);
    if (access !== undefined) return access;
    access = readUserAccess(auth, user);
    this.#users.set(user, access);
    return access;
  }
}
