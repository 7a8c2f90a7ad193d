/** Users, roles and permissions, as a cluster or a file has them. */

import { bytesToHex, utf8ToBytes } from "@kvorum/base";
import { type ServiceGrant, servicePermissions } from "@kvorum/catalog";
import { type KeyAndRangeEnd, ofKey, ofPrefix, toRequest } from "@kvorum/feature-kit";

export const ROOT = "root";

/** In the order of etcd's `Permission.Type`. */
export const ACCESS_NAMES = ["read", "write", "readwrite"] as const;
export type Access = (typeof ACCESS_NAMES)[number];

export interface Permission extends KeyAndRangeEnd {
  readonly access: Access;
  /** The role has several permissions with this range. */
  readonly isRepeated?: boolean;
}

/** By `rangeId`. */
export type Permissions = ReadonlyMap<string, Permission>;

export interface User {
  readonly roles: readonly string[];
  /** Absent if it is unknown, or if the file keeps it as it is. */
  readonly login?: "certificate" | "password" | undefined;
  readonly passwordFile?: string | undefined;
  readonly passwordEnv?: string | undefined;
}

/** Without the role `root`, and without the roles that hold revocations and schemas. */
export interface AccessState {
  readonly roles: ReadonlyMap<string, Permissions>;
  readonly users: ReadonlyMap<string, User>;
}

export const rangeId = ({ key, rangeEnd }: KeyAndRangeEnd): string =>
  `${bytesToHex(key)} ${bytesToHex(rangeEnd)}`;

export const unionOf = (a: Access, b: Access): Access => (a === b ? a : "readwrite");

/** Joins the permissions that have the same range. */
export function permissionsOf(all: readonly Permission[]): Permissions {
  const joined = new Map<string, Permission>();
  for (const one of all) {
    const access = unionOf(one.access, joined.get(rangeId(one))?.access ?? one.access);
    joined.set(rangeId(one), { ...one, access, isRepeated: joined.has(rangeId(one)) });
  }
  return joined;
}

export function permissionsOfService(grant: ServiceGrant): Permission[] {
  return servicePermissions(grant).map((one) => ({
    access: one.access === "read" ? "read" : "readwrite",
    ...toRequest("key" in one ? ofKey(utf8ToBytes(one.key)) : ofPrefix(utf8ToBytes(one.prefix))),
  }));
}
