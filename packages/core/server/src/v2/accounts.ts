/**
 * Users and roles of the v2 API. They are stored under `/2` in the v2 store, as in etcd 3.4, and
 * are unrelated to those of the v3 API. See docs/spec/v2-api.md 10.
 */

import { bytesToLatin1, bytesToText, bytesToUtf8, latin1ToBytes, utf8ToBytes } from "@kvorum/base";
import { ACCOUNTS_ROOT, type Keyspace } from "@kvorum/store";

/** Key patterns. A trailing `*` matches every key with that prefix. */
export interface Permissions {
  readonly read: readonly string[] | null;
  readonly write: readonly string[] | null;
}

export interface Role {
  readonly role: string;
  readonly permissions: Permissions;
}

export interface User {
  readonly user: string;
  /** The bcrypt hash. */
  readonly password: string;
  readonly roles: readonly string[] | null;
}

export const ROOT = "root";
export const GUEST = "guest";
const EVERYTHING: Permissions = { read: ["/*"], write: ["/*"] };
/** The root role, which always exists and cannot be modified. */
export const ROOT_ROLE: Role = { role: ROOT, permissions: EVERYTHING };
/** The initial role for anonymous requests. It applies until the guest role is changed. */
export const OPEN_GUEST_ROLE: Role = { role: GUEST, permissions: EVERYTHING };

export class Accounts {
  readonly #keyspace: Keyspace;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  get isEnabled(): boolean {
    return this.#keyspace.valueOf(ENABLED_PATH) === "true";
  }

  /** User names in ascending order. */
  get userNames(): readonly string[] {
    return this.#keyspace.namesIn(USERS_PATH).map(textOfBytes);
  }

  /** Role names in ascending order, including root. */
  get roleNames(): readonly string[] {
    const stored = this.#keyspace.namesIn(ROLES_PATH).map(textOfBytes);
    return [...new Set([...stored, ROOT])].sort();
  }

  /**
   * Returns the user with the given name. Returns null if there is no such user, or if the name,
   * used as a path segment, would refer to a different record.
   */
  user(name: string): User | null {
    if (!isAccountName(name)) return null;
    const record = this.#record(userPath(name));
    if (record === null) return null;
    const roles = stringsOf(record["roles"]);
    // The root user has the root role regardless of what is stored.
    const isRoot = name === ROOT && roles?.includes(ROOT) !== true;
    return {
      user: name,
      password: typeof record["password"] === "string" ? record["password"] : "",
      roles: isRoot ? [...(roles ?? []), ROOT] : roles,
    };
  }

  role(name: string): Role | null {
    if (name === ROOT) return ROOT_ROLE;
    if (!isAccountName(name)) return null;
    const record = this.#record(rolePath(name));
    if (record === null) return null;
    const kv = recordOf(recordOf(record["permissions"])["kv"]);
    return {
      role: name,
      permissions: { read: stringsOf(kv["read"]), write: stringsOf(kv["write"]) },
    };
  }

  #record(path: string): JsonRecord | null {
    const value = this.#keyspace.valueOf(path);
    if (value === null) return null;
    try {
      return recordOf(JSON.parse(bytesToUtf8(latin1ToBytes(value))));
    } catch (error) {
      if (error instanceof SyntaxError) return null;
      throw error;
    }
  }
}

export const ENABLED_PATH = `${ACCOUNTS_ROOT}/enabled`;
export const USERS_PATH = `${ACCOUNTS_ROOT}/users`;
export const ROLES_PATH = `${ACCOUNTS_ROOT}/roles`;

/**
 * Returns whether a user or role name is safe to use as a path segment. Names come from requests,
 * certificates and stored records.
 */
function isAccountName(name: string): boolean {
  return !name.includes("/") && !["", ".", ".."].includes(name);
}

export function userPath(name: string): string {
  return `${USERS_PATH}/${bytesOfText(name)}`;
}

export function rolePath(name: string): string {
  return `${ROLES_PATH}/${bytesOfText(name)}`;
}

/** Encodes a user's stored record. The name and roles are Unicode strings. */
export function encodeUser({ user, password, roles }: User): string {
  return bytesOfText(JSON.stringify({ user, password, roles }));
}

export function encodeRole(role: Role): string {
  return bytesOfText(roleJson(role));
}

/** Returns a role's JSON, as used both in responses and in storage. */
export function roleJson({ role, permissions: { read, write } }: Role): string {
  return JSON.stringify({ role, permissions: { kv: { read, write } } });
}

type JsonRecord = { readonly [name: string]: unknown };

/** Returns the value as a record, or an empty record if it is not an object. */
export function recordOf(value: unknown): JsonRecord {
  return typeof value === "object" && value !== null ? (value as JsonRecord) : {};
}

export function stringsOf(value: unknown): readonly string[] | null {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : null;
}

function bytesOfText(text: string): string {
  return bytesToLatin1(utf8ToBytes(text));
}

function textOfBytes(bytes: string): string {
  // Unlike bytesToUtf8(), this keeps a name's leading byte order mark.
  return bytesToText(latin1ToBytes(bytes));
}
