/**
 * Records are cluster-wide rules that only root can change. They are stored in the auth store, so that
 * they survive the deletion of all keys, and so that Go members replicate them. Each kind has a role
 * without users, and each record is the key of one of its permissions.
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

export const recordsOf = (permissions: readonly authpb.Permission[] = []): string[] =>
  permissions.map(({ key }) => bytesToUtf8(key));

export async function readRecords(client: Client, kind: RecordKind): Promise<string[]> {
  const role = await client
    .unary(auth.roleGet, { role: RECORD_ROLES[kind] })
    .catch(ignoring("RoleNotFound"));
  return recordsOf(role?.perm);
}

/** Idempotent. */
export async function addRecord(client: Client, kind: RecordKind, record: string): Promise<void> {
  const name = RECORD_ROLES[kind];
  await client.unary(auth.roleAdd, { name }).catch(ignoring("RoleAlreadyExist"));
  const perm = { permType: authpb.PermissionType.READ, key: utf8ToBytes(record) };
  await client.unary(auth.roleGrantPermission, { name, perm });
}

/** Idempotent. */
export async function removeRecord(
  client: Client,
  kind: RecordKind,
  record: string,
): Promise<void> {
  await client
    .unary(auth.roleRevokePermission, { role: RECORD_ROLES[kind], key: utf8ToBytes(record) })
    .catch(ignoring("RoleNotFound", "PermissionNotGranted"));
}

const ignoring =
  (...codes: readonly ClientError["code"][]) =>
  (error: unknown): undefined => {
    if (!(error instanceof ClientError && codes.includes(error.code))) throw error;
  };
