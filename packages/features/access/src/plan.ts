/**
 * Computes the steps from a cluster's access to a file's. Everything is granted before anything is
 * revoked. The steps depend only on the two states, so a new plan finishes an interrupted one.
 */

import { equalBytes } from "@kvorum/base";
import {
  type AccessState,
  type Permission,
  type Permissions,
  ROOT,
  type User,
  unionOf,
} from "./model.ts";

export type Step =
  | { readonly action: "add role" | "delete role"; readonly role: string }
  | { readonly action: "grant" | "revoke"; readonly role: string; readonly permission: Permission }
  | { readonly action: "add user" | "delete user" | "set password"; readonly user: string }
  | { readonly action: "grant role" | "revoke role"; readonly user: string; readonly role: string };

export interface PlanOptions {
  readonly prunes: boolean;
  /** The user that runs the import, or null while authentication is disabled. */
  readonly caller: string | null;
  /** The existing users whose password must be set. */
  readonly newPasswords: ReadonlySet<string>;
}

const NO_PERMISSIONS: Permissions = new Map();

/** @throws Error if the file is incomplete, or would lock out an administrator. */
export function planAccess(
  current: AccessState,
  wanted: AccessState,
  options: PlanOptions,
): Step[] {
  checkPlan(current, wanted, options);
  const [grants, revocations]: [Step[], Step[]] = [[], []];
  for (const [role, permissions] of wanted.roles) {
    if (!current.roles.has(role)) grants.push({ action: "add role", role });
    planRole(role, current.roles.get(role) ?? NO_PERMISSIONS, permissions, grants, revocations);
  }
  for (const [user, entry] of wanted.users) {
    const existing = current.users.get(user);
    const isNew = existing === undefined || changesLogin(existing, entry);
    const held = isNew ? [] : existing.roles;
    // etcd cannot convert between a user with a password and one without.
    if (isNew && existing !== undefined) grants.push({ action: "delete user", user });
    if (isNew) grants.push({ action: "add user", user });
    for (const role of entry.roles.filter((one) => !held.includes(one)))
      grants.push({ action: "grant role", user, role });
    for (const role of held.filter((one) => !entry.roles.includes(one)))
      revocations.push({ action: "revoke role", user, role });
    if (!isNew && options.newPasswords.has(user) && user !== options.caller)
      revocations.push({ action: "set password", user });
  }
  if (options.prunes) {
    for (const user of current.users.keys())
      if (user !== ROOT && !wanted.users.has(user))
        revocations.push({ action: "delete user", user });
    for (const role of current.roles.keys())
      if (!wanted.roles.has(role)) revocations.push({ action: "delete role", role });
  }
  // This ends the caller's login.
  if (options.caller !== null && options.newPasswords.has(options.caller))
    revocations.push({ action: "set password", user: options.caller });
  return [...grants, ...revocations];
}

/** Checks a file against a cluster that has every user and role that the file names. */
export function checkWithoutCluster(wanted: AccessState, prunes: boolean): void {
  const named = wanted.users.values().flatMap(({ roles }) => roles);
  const roles = new Map(named.map((role) => [role, NO_PERMISSIONS]));
  const users = new Map(wanted.users).set(ROOT, { roles: [ROOT] });
  checkPlan({ roles, users }, wanted, { prunes, caller: null, newPasswords: new Set() });
}

function planRole(
  role: string,
  current: Permissions,
  wanted: Permissions,
  grants: Step[],
  revocations: Step[],
): void {
  for (const [id, permission] of wanted) {
    const held = current.get(id);
    const access = unionOf(permission.access, held?.access ?? permission.access);
    if (access !== held?.access)
      grants.push({ action: "grant", role, permission: { ...permission, access } });
    if (access === permission.access) continue;
    // A grant replaces only the first permission that has its key, and is added next to any other.
    const sharesKey = [...current, ...wanted].some(
      ([otherId, other]) => otherId !== id && equalBytes(other.key, permission.key),
    );
    if (sharesKey || held?.isRepeated)
      revocations.push({ action: "revoke", role, permission: { ...permission, access } });
    revocations.push({ action: "grant", role, permission });
  }
  for (const [id, permission] of current)
    if (!wanted.has(id)) revocations.push({ action: "revoke", role, permission });
}

const changesLogin = (current: User, wanted: User): boolean =>
  current.login !== undefined && wanted.login !== undefined && current.login !== wanted.login;

function checkPlan(
  current: AccessState,
  wanted: AccessState,
  { prunes, caller }: PlanOptions,
): void {
  if (prunes && wanted.users.size + wanted.roles.size === 0)
    throw new Error("the file is empty, so --prune would delete every user and role");
  for (const [name, user] of wanted.users) {
    if (user.login === undefined && !current.users.has(name))
      throw new Error(
        `the user ${name} does not exist, so it needs certificate, passwordFile or passwordEnv`,
      );
    const unknown = user.roles.find(
      (role) => role !== ROOT && !wanted.roles.has(role) && (prunes || !current.roles.has(role)),
    );
    if (unknown !== undefined)
      throw new Error(`the user ${name} has the role ${unknown}, which the file does not define`);
  }
  for (const name of new Set([ROOT, caller ?? ROOT])) {
    const [existing, user] = [current.users.get(name), wanted.users.get(name)];
    const who = name === ROOT ? "the user root" : `the user ${name}, who runs this import,`;
    if (!existing?.roles.includes(ROOT)) continue;
    if (user ? !user.roles.includes(ROOT) : prunes && name !== ROOT)
      throw new Error(`${who} must keep the role root`);
    if (user && caller !== null && changesLogin(existing, user))
      throw new Error(`${who} cannot switch between a password and a certificate`);
  }
}
