/**
 * A copy of etcd's permission rules, which the page uses only to explain access. Permissions are
 * enforced by the members.
 */

import type { Permission } from "../../api/types.ts";
import { compareKeys, prefixEnd } from "../../text/bytes.ts";

/** The keys from `from` (inclusive) to `to` (exclusive, or unbounded if absent). */
export type Span = Pick<Permission, "from" | "to">;
export type Operation = "read" | "write";
export type Coverage = "all" | "some" | "none";

/** A permission in the gateway's JSON, which omits default values. */
export interface StoredPermission {
  readonly permType?: "READ" | "WRITE" | "READWRITE";
  readonly key?: string;
  readonly range_end?: string;
}

export const ROOT = "root";
const FIRST_KEY = "\0";
export const ALL_KEYS: Span = { from: FIRST_KEY };

export const spanOfKey = (key: string): Span => ({ from: key, to: `${key}\0` });

export function spanOfPrefix(prefix: string): Span {
  const to = prefixEnd(prefix);
  return { from: prefix || FIRST_KEY, ...(to !== undefined && { to }) };
}

/** Converts the `key` and `range_end` of the v3 API. */
export function spanOfRange(key: string, rangeEnd: string): Span {
  if (rangeEnd === "") return spanOfKey(key);
  return { from: key || FIRST_KEY, ...(rangeEnd !== FIRST_KEY && { to: rangeEnd }) };
}

export function kindOf({ from, to }: Span): "all" | "key" | "prefix" | "from" | "range" {
  if (to === undefined) return from === FIRST_KEY || from === "" ? "all" : "from";
  if (to === `${from}\0`) return "key";
  return to === prefixEnd(from) ? "prefix" : "range";
}

const isBefore = (key: string, end: string | undefined): boolean =>
  end === undefined || compareKeys(key, end) < 0;

export const overlaps = (a: Span, b: Span): boolean =>
  isBefore(a.from, b.to) && isBefore(b.from, a.to);

/**
 * Returns how much of `span` the permissions cover. Adjacent permissions are combined, even if they
 * belong to different roles.
 */
export function coverageOf(
  permissions: readonly Permission[],
  operation: Operation,
  span: Span,
): Coverage {
  const relevant = permissions
    .filter((permission) => permission[operation] && overlaps(permission, span))
    .sort((a, b) => compareKeys(a.from, b.from));
  let covered = span.from;
  for (const { from, to } of relevant) {
    if (compareKeys(from, covered) > 0) break;
    if (to === undefined || !isBefore(to, span.to)) return "all";
    if (compareKeys(to, covered) > 0) covered = to;
  }
  return relevant.length > 0 ? "some" : "none";
}

/**
 * Whether a role keeps access to the same keys that a new permission omits. A grant replaces only
 * the first of the permissions that start at its key, and is otherwise added to them.
 */
export function keepsWiderAccess(
  stored: readonly StoredPermission[],
  granted: Required<StoredPermission>,
): boolean {
  if (granted.permType === "READWRITE") return false;
  return stored
    .filter(({ key }) => key === granted.key)
    .slice(1)
    .some(
      ({ permType = "READ", range_end = "" }) =>
        range_end === granted.range_end && permType !== granted.permType,
    );
}
