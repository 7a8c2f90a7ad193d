/** Reads the users and roles of a cluster. */

import { GrpcStatus } from "@kvorum/base";
import { DEFAULT_LISTING_PREFIX } from "@kvorum/catalog";
import { adminMethod, isRecordRole } from "@kvorum/feature-kit/command";
import type { Etcd } from "@kvorum/library";
import { readCheckers } from "@kvorum/library/catalog";
import { auth, type Client, ClientError } from "@kvorum/transport";
import { CERTIFICATE_USERS_CALL } from "../extension.ts";
import { ACCESS_NAMES, type AccessState, permissionsOf, ROOT, type User } from "../model.ts";

const CONCURRENT_CALLS = 32;

export async function readAccess(client: Client): Promise<AccessState> {
  const { roles: roleNames } = await client.unary(auth.roleList, {});
  const ownRoles = roleNames.filter((name) => name !== ROOT && !isRecordRole(name));
  const roles = await mapOf(ownRoles, async (role) => {
    const { perm } = await client.unary(auth.roleGet, { role });
    return permissionsOf(
      perm.map(({ permType, key, rangeEnd }) => ({
        access: ACCESS_NAMES[permType]!,
        key,
        rangeEnd,
      })),
    );
  });
  const certified = await readCertificateUsers(client);
  const users = await mapOf(
    (await client.unary(auth.userList, {})).users,
    async (name): Promise<User> => {
      const { roles } = await client.unary(auth.userGet, { name });
      const login = certified && (certified.has(name) ? "certificate" : "password");
      return { roles: roles.filter((role) => !isRecordRole(role)), login };
    },
  );
  return { roles, users };
}

export async function readListingPrefix(etcd: Etcd): Promise<string> {
  return (await readCheckers(etcd))?.[0]?.prefix ?? DEFAULT_LISTING_PREFIX;
}

/** Returns undefined if the member is Go etcd or an earlier release. */
async function readCertificateUsers(client: Client): Promise<Set<string> | undefined> {
  try {
    const method = adminMethod<{ users: string[] }>(CERTIFICATE_USERS_CALL, "read");
    return new Set((await client.unary(method, {})).users);
  } catch (error) {
    if (error instanceof ClientError && error.status === GrpcStatus.Unimplemented) return undefined;
    throw error;
  }
}

async function mapOf<Value>(
  names: readonly string[],
  read: (name: string) => Promise<Value>,
): Promise<Map<string, Value>> {
  const result = new Map<string, Value>();
  for (let start = 0; start < names.length; start += CONCURRENT_CALLS) {
    const batch = names.slice(start, start + CONCURRENT_CALLS);
    const values = await Promise.all(batch.map(read));
    for (const [index, name] of batch.entries()) result.set(name, values[index]!);
  }
  return result;
}
