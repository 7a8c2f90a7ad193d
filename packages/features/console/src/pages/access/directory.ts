/** Reads all users and roles. */

import { fromBase64 } from "@kvorum/key-formats/bytes";
import { get, rpc } from "../../api/client.ts";
import { isProblem } from "../../api/problem.ts";
import type { Permission } from "../../api/types.ts";
import { ALL_KEYS, ROOT, type StoredPermission, spanOfRange } from "./permissions.ts";

export interface Grant extends Permission {
  readonly role: string;
  /**
   * The stored permission, which is needed to revoke this grant. Null for the implicit access of
   * the root role.
   */
  readonly stored: StoredPermission | null;
}

/** A user or a role. */
export interface Subject {
  readonly name: string;
  readonly grants: readonly Grant[];
}

export interface User extends Subject {
  readonly roles: readonly string[];
  /** False for a user who can sign in only with a certificate, and cannot get a password. */
  readonly hasPassword: boolean;
}

export interface Directory {
  readonly isAuthEnabled: boolean;
  readonly users: readonly User[];
  readonly roles: readonly Subject[];
}

export interface DirectoryView extends Directory {
  /** Reloads the users and roles. Call this after a change. */
  reload(): void;
}

/** The root role works even if it was never created. */
const ROOT_ROLE: Subject = {
  name: ROOT,
  grants: [{ ...ALL_KEYS, read: true, write: true, role: ROOT, stored: null }],
};

/** Returns the names of all roles, starting with root. */
async function listRoles(signal: AbortSignal): Promise<string[]> {
  const { roles = [] } = await rpc<{ roles?: string[] }>("auth/role/list", {}, signal);
  return [ROOT, ...roles.filter((name) => name !== ROOT)];
}

async function listUsers(signal: AbortSignal): Promise<string[]> {
  return (await rpc<{ users?: string[] }>("auth/user/list", {}, signal)).users ?? [];
}

async function readRole(role: string, signal: AbortSignal): Promise<Subject> {
  if (role === ROOT) return ROOT_ROLE;
  const { perm = [] } = await rpc<{ perm?: StoredPermission[] }>("auth/role/get", { role }, signal);
  return { name: role, grants: perm.map((stored) => grantOf(role, stored)) };
}

async function readRolesOf(name: string, signal: AbortSignal): Promise<string[]> {
  return (await rpc<{ roles?: string[] }>("auth/user/get", { name }, signal)).roles ?? [];
}

/** Returns the names of the users who have `role`. */
export const holdersOf = ({ users }: Directory, role: string): string[] =>
  users.filter(({ roles }) => roles.includes(role)).map(({ name }) => name);

export const userOf = ({ users }: Directory, name: string) =>
  users.find((user) => user.name === name);

export const roleOf = ({ roles }: Directory, name: string) =>
  roles.find((role) => role.name === name);

interface AuthState {
  readonly enabled: boolean;
  readonly revision: number;
  readonly usersWithoutPassword: readonly string[];
}

let cached:
  | { readonly revision: number; readonly lists: Omit<Directory, "isAuthEnabled"> }
  | undefined;

/**
 * Each read of a user or a role creates a Raft entry, so they are read again only if the auth
 * revision has changed.
 */
export async function readDirectory(signal: AbortSignal): Promise<Directory> {
  const { enabled, revision, usersWithoutPassword } = await get<AuthState>("auth", {}, signal);
  if (cached?.revision !== revision)
    cached = { revision, lists: await readLists(usersWithoutPassword, signal) };
  return { isAuthEnabled: enabled, ...cached.lists };
}

async function readLists(usersWithoutPassword: readonly string[], signal: AbortSignal) {
  const [userNames, roleNames] = await Promise.all([listUsers(signal), listRoles(signal)]);
  const roles = await readEach(roleNames, (role) => readRole(role, signal));
  const users = await readEach(userNames, async (name) => {
    const held = await readRolesOf(name, signal);
    const grants = roles.filter((role) => held.includes(role.name)).flatMap((role) => role.grants);
    return { name, roles: held, grants, hasPassword: !usersWithoutPassword.includes(name) };
  });
  return { users, roles };
}

/**
 * Names are read in batches of this size, because browsers fail requests if thousands are pending.
 */
const BATCH_NAMES = 50;

/** Calls `read` for each name. Skips users or roles that were deleted after they were listed. */
async function readEach<Item>(
  names: readonly string[],
  read: (name: string) => Promise<Item>,
): Promise<Item[]> {
  const readOrSkip = (name: string) =>
    read(name).then(
      (item) => [item],
      (error: unknown) =>
        isProblem(error, "UserNotFound", "RoleNotFound") ? [] : Promise.reject(error),
    );
  const items: Item[] = [];
  for (let at = 0; at < names.length; at += BATCH_NAMES) {
    items.push(...(await Promise.all(names.slice(at, at + BATCH_NAMES).map(readOrSkip))).flat());
  }
  return items;
}

function grantOf(role: string, stored: StoredPermission): Grant {
  const { permType = "READ", key = "", range_end: rangeEnd = "" } = stored;
  const span = spanOfRange(fromBase64(key), fromBase64(rangeEnd));
  return { ...span, read: permType !== "WRITE", write: permType !== "READ", role, stored };
}
