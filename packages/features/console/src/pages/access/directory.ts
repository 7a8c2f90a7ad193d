/** Reads all users and roles. */

import { fromBase64 } from "@kvorum/key-formats/bytes";
import { rpc } from "../../api/client.ts";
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
}

export interface Directory {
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
export async function listRoles(signal: AbortSignal): Promise<string[]> {
  const { roles = [] } = await rpc<{ roles?: string[] }>("auth/role/list", {}, signal);
  return [ROOT, ...roles.filter((name) => name !== ROOT)];
}

export async function listUsers(signal: AbortSignal): Promise<string[]> {
  return (await rpc<{ users?: string[] }>("auth/user/list", {}, signal)).users ?? [];
}

export async function readRole(role: string, signal: AbortSignal): Promise<Subject> {
  if (role === ROOT) return ROOT_ROLE;
  const { perm = [] } = await rpc<{ perm?: StoredPermission[] }>("auth/role/get", { role }, signal);
  return { name: role, grants: perm.map((stored) => grantOf(role, stored)) };
}

export async function readRolesOf(name: string, signal?: AbortSignal): Promise<string[]> {
  return (await rpc<{ roles?: string[] }>("auth/user/get", { name }, signal)).roles ?? [];
}

/** Returns the names of the users who have `role`. */
export async function readHolders(role: string, signal: AbortSignal): Promise<string[]> {
  const holders = await readEach(await listUsers(signal), async (name) =>
    (await readRolesOf(name, signal)).includes(role) ? [name] : [],
  );
  return holders.flat();
}

export async function readDirectory(signal: AbortSignal): Promise<Directory> {
  const [userNames, roleNames] = await Promise.all([listUsers(signal), listRoles(signal)]);
  const roles = await readEach(roleNames, (role) => readRole(role, signal));
  const users = await readEach(userNames, async (name) => {
    const held = await readRolesOf(name, signal);
    const grants = roles.filter((role) => held.includes(role.name)).flatMap((role) => role.grants);
    return { name, roles: held, grants };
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
