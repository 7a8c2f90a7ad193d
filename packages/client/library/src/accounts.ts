/** Users, roles and permissions. */

import { checkArgument, must, type Schema } from "@kvorum/base/options";
import * as authpb from "@kvorum/proto/authpb";
import { auth, type Client } from "@kvorum/transport";
import { type AdminCall, adminCall } from "./admin-call.ts";
import { jsonSafe } from "./json-safe.ts";
import type { Key, KeyRange, KeySpace } from "./keys.ts";
import type { CallOptions } from "./options.ts";
import { callRules, rangeNames } from "./schemas.ts";

/** The operations that a permission allows. */
export type Access = "read" | "write" | "read and write";

/** One permission of a role, in the form that `grantPermission()` and `revokePermission()` accept. */
export interface Permission {
  /** The allowed operations. */
  readonly access: Access;
  /** The key or range, relative to the namespace. Keys are strings unless they are not valid UTF-8. */
  readonly key: Key | KeyRange;
}

const permissionTypes: Readonly<Record<Access, number>> = {
  read: authpb.PermissionType.READ,
  write: authpb.PermissionType.WRITE,
  "read and write": authpb.PermissionType.READWRITE,
};
const ACCESSES = Object.keys(permissionTypes) as readonly Access[];

const permissionSchema: Schema = {
  options: callRules,
  mistakes: [[rangeNames, 'pass a range such as { prefix: "p/" } instead of the key']],
};

const addUserSchema: Schema = {
  options: callRules,
  mistakes: [
    [["role", "roles"], "call grantRole() afterwards"],
    [["noPassword"], "pass null as the password"],
  ],
};

/** Manages users, roles and permissions; see `Etcd.auth`. Keys are relative to the client's namespace. */
export class Accounts {
  readonly #call: AdminCall;
  readonly #keys: KeySpace;

  /** @internal */
  constructor(client: Client, keys: KeySpace) {
    this.#call = adminCall(client, "auth");
    this.#keys = keys;
  }

  /** Enables authentication for the cluster. A user `root` with the role `root` must exist first. */
  async enable(options: CallOptions = {}): Promise<void> {
    await this.#call("enable", auth.enable, {}, options);
  }

  /** Disables authentication for the cluster. Users and roles are kept. */
  async disable(options: CallOptions = {}): Promise<void> {
    await this.#call("disable", auth.disable, {}, options);
  }

  /** Returns whether authentication is enabled. */
  async isEnabled(options: CallOptions = {}): Promise<boolean> {
    return (await this.#call("isEnabled", auth.status, {}, options)).enabled;
  }

  /** Creates a user. With a null password, the user can authenticate only with a client certificate. */
  async addUser(name: string, password: string | null, options: CallOptions = {}): Promise<void> {
    const request =
      password === null ? { name, options: { noPassword: true } } : { name, password };
    await this.#call("addUser", auth.userAdd, request, options, addUserSchema);
  }

  /** Deletes a user. */
  async deleteUser(name: string, options: CallOptions = {}): Promise<void> {
    await this.#call("deleteUser", auth.userDelete, { name }, options);
  }

  /** Sets a new password for a user. */
  async changePassword(name: string, password: string, options: CallOptions = {}): Promise<void> {
    // Validate `options` to catch a mistaken changePassword(name, old, new) call, which would
    // otherwise set the old password again.
    checkArgument("auth.changePassword()", "options", options, must.object);
    await this.#call("changePassword", auth.userChangePassword, { name, password }, options);
  }

  /** Returns the names of all users. */
  async users(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call("users", auth.userList, {}, options)).users;
  }

  /** Returns the names of a user's roles. */
  async rolesOf(user: string, options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call("rolesOf", auth.userGet, { name: user }, options)).roles;
  }

  /** Grants a role to a user. */
  async grantRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    checkArgument("auth.grantRole()", "options", options, must.object);
    await this.#call("grantRole", auth.userGrantRole, { user, role }, options);
  }

  /** Revokes a role from a user. */
  async revokeRole(user: string, role: string, options: CallOptions = {}): Promise<void> {
    checkArgument("auth.revokeRole()", "options", options, must.object);
    await this.#call("revokeRole", auth.userRevokeRole, { name: user, role }, options);
  }

  /** Creates a role without permissions. */
  async addRole(name: string, options: CallOptions = {}): Promise<void> {
    await this.#call("addRole", auth.roleAdd, { name }, options);
  }

  /** Deletes a role and revokes it from all users. */
  async deleteRole(name: string, options: CallOptions = {}): Promise<void> {
    await this.#call("deleteRole", auth.roleDelete, { role: name }, options);
  }

  /** Returns the names of all roles. */
  async roles(options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.#call("roles", auth.roleList, {}, options)).roles;
  }

  /**
   * Returns the permissions of a role. A client with a namespace sees only the part of each permission that
   * falls within the namespace.
   */
  async permissionsOf(role: string, options: CallOptions = {}): Promise<readonly Permission[]> {
    const { perm } = await this.#call("permissionsOf", auth.roleGet, { role }, options);
    return perm.flatMap((permission) => {
      const key = this.#keys.toSelection(permission);
      const access = ACCESSES.find((one) => permissionTypes[one] === permission.permType);
      return key === null || access === undefined ? [] : [jsonSafe({ access, key })];
    });
  }

  /** Grants a role access to a key or range. etcdctl's `readwrite` means `read and write`. */
  async grantPermission(
    role: string,
    access: Access | "readwrite",
    selection: Key | KeyRange,
    options: CallOptions = {},
  ): Promise<void> {
    checkArgument("auth.grantPermission()", "access", access, must.oneOf(...ACCESSES, "readwrite"));
    const perm = {
      permType: permissionTypes[access === "readwrite" ? "read and write" : access],
      ...this.#keys.strictSelection("auth.grantPermission()", selection),
    };
    const request = { name: role, perm };
    await this.#call(
      "grantPermission",
      auth.roleGrantPermission,
      request,
      options,
      permissionSchema,
    );
  }

  /** Revokes the permission that a role was granted for exactly this key or range. */
  async revokePermission(
    role: string,
    selection: Key | KeyRange,
    options: CallOptions = {},
  ): Promise<void> {
    const request = { role, ...this.#keys.selection(selection) };
    await this.#call(
      "revokePermission",
      auth.roleRevokePermission,
      request,
      options,
      permissionSchema,
    );
  }
}
