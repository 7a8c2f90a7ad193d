/** Limits the size of a role. Every member rewrites the whole role for each change of it. */

import { equalBytes } from "@kvorum/base";
import { authpb } from "@kvorum/proto";

/** About 40,000 permissions for typical prefixes. A change then takes several milliseconds. */
const MAX_ROLE_BYTES = 2 << 20;

/** Whether the role may get the permission. The type of an existing one can always be changed. */
export function fitsRole(role: authpb.Role, granted: authpb.Permission): boolean {
  if (authpb.sizeRole(role) + authpb.sizePermission(granted) <= MAX_ROLE_BYTES) return true;
  // As in etcd, a grant replaces only the first permission with its key.
  const replaced = role.keyPermission.find(({ key }) => equalBytes(key, granted.key));
  return replaced !== undefined && equalBytes(replaced.rangeEnd, granted.rangeEnd);
}
