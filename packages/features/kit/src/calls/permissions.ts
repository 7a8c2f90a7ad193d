/** The keys that a user may read or write. */

import type { UserAccess } from "@kvorum/server/extension";
import { type Interval, ofRequest, union } from "./ranges.ts";

type Kind = "read" | "write";
type Access = Pick<UserAccess, "permissions">;

const known = new WeakMap<Access, Partial<Record<Kind, readonly Interval[]>>>();

/** Returns sorted and disjoint intervals. They do not reflect the root role, which permits everything. */
export function permittedIntervals(access: Access, kind: Kind): readonly Interval[] {
  let kinds = known.get(access);
  if (kinds === undefined) known.set(access, (kinds = {}));
  return (kinds[kind] ??= union(access.permissions.filter((one) => one[kind]).map(ofRequest)));
}
