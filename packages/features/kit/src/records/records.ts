/**
 * Records are cluster-wide rules that only root can change. They are stored in the auth store, so that
 * they survive the deletion of all keys, and so that Go members replicate them. Each kind has a role
 * without users, and each record is the key of one of its permissions. A role holds at most 2 MiB, so
 * schemas continue in overflow roles.
 */

import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { authpb } from "@kvorum/proto";
import { auth, type Client, ClientError } from "@kvorum/transport";

/** Also the name of the extension that enforces the records. */
export type RecordKind = "revocations" | "schemas";

export const RECORD_ROLES: Readonly<Record<RecordKind, string>> = {
  revocations: "kvorum-revocations",
  schemas: "kvorum-schemas",
};

export const SCHEMA_OVERFLOW_ROLES: readonly string[] = Array.from(
  { length: 32 },
  (_, at) => `${RECORD_ROLES.schemas}-${at + 1}`,
);

export const recordRolesOf = (kind: RecordKind): readonly string[] => [
  RECORD_ROLES[kind],
  ...(kind === "schemas" ? SCHEMA_OVERFLOW_ROLES : []),
];

export const isRecordRole = (name: string): boolean =>
  name === RECORD_ROLES.revocations || recordRolesOf("schemas").includes(name);

export const recordsOf = (permissions: readonly authpb.Permission[] = []): string[] =>
  permissions.map(({ key }) => bytesToUtf8(key));

export async function readRecords(
  client: Client,
  kind: RecordKind,
  roles = recordRolesOf(kind),
): Promise<string[]> {
  const responses = await Promise.all(
    roles.map((role) => client.unary(auth.roleGet, { role }).catch(ignoring("RoleNotFound"))),
  );
  return responses.flatMap((response) => recordsOf(response?.perm));
}

/** Idempotent. */
export async function addRecord(
  client: Client,
  kind: RecordKind,
  record: string,
  name = RECORD_ROLES[kind],
): Promise<void> {
  await client.unary(auth.roleAdd, { name }).catch(ignoring("RoleAlreadyExist"));
  const perm = { permType: authpb.PermissionType.READ, key: utf8ToBytes(record) };
  await client.unary(auth.roleGrantPermission, { name, perm });
}

/** Idempotent. */
export async function removeRecord(
  client: Client,
  kind: RecordKind,
  record: string,
  role = RECORD_ROLES[kind],
): Promise<void> {
  await client
    .unary(auth.roleRevokePermission, { role, key: utf8ToBytes(record) })
    .catch(ignoring("RoleNotFound", "PermissionNotGranted"));
}

const ignoring =
  (...codes: readonly ClientError["code"][]) =>
  (error: unknown): undefined => {
    if (!(error instanceof ClientError && codes.includes(error.code))) throw error;
  };
