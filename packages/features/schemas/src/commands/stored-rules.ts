/** Reads and changes the records of one prefix. They are in the first role, or in the prefix's overflow role. */

import { crc32c, utf8ToBytes } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  addRecord,
  allMembersReadOverflow,
  RECORD_ROLES,
  readRecords,
  removeRecord,
  SCHEMA_OVERFLOW_ROLES,
} from "@kvorum/feature-kit/command";
import { auth, type Client, ClientError } from "@kvorum/transport";
import { currentRules, parseRule, type Rule, recordOf, type StoredRule } from "../rule.ts";

const overflowRoleOf = (prefix: string): string =>
  SCHEMA_OVERFLOW_ROLES[crc32c(utf8ToBytes(prefix)) % SCHEMA_OVERFLOW_ROLES.length]!;

/** Returns the rule that applies to each prefix. */
export const readRules = async (client: Client): Promise<StoredRule[]> =>
  currentRules((await readRecords(client, "schemas")).map(parseRule));

/** Returns every stored version of the prefix's rule, oldest first. */
async function readVersions(
  client: Client,
  prefix: string,
): Promise<(StoredRule & { role: string })[]> {
  const versions = [];
  for (const role of [RECORD_ROLES.schemas, overflowRoleOf(prefix)]) {
    for (const rule of (await readRecords(client, "schemas", [role])).map(parseRule))
      if (rule?.prefix === prefix) versions.push({ ...rule, role });
  }
  return versions.sort((a, b) => a.version - b.version);
}

/** Returns whether the rule has changed. Every write to the auth store makes JWT clients log in again. */
export async function storeRule(client: Client, rule: Rule): Promise<boolean> {
  const earlier = await readVersions(client, rule.prefix);
  const [current] = currentRules(earlier);
  const isSame = current?.record === recordOf({ ...rule, version: current?.version ?? 0 });
  const record = recordOf({ ...rule, version: (current?.version ?? 0) + (isSame ? 0 : 1) });
  if (!isSame) await add(client, rule.prefix, record);
  for (const one of earlier)
    if (one.record !== record) await removeRecord(client, "schemas", one.record, one.role);
  if (currentRules(await readVersions(client, rule.prefix))[0]?.record !== record)
    throw failure(`another client has changed the schema of ${rule.prefix} at the same time`);
  return !isSame;
}

/** Returns whether the prefix had a rule. */
export async function deleteRule(client: Client, prefix: string): Promise<boolean> {
  const versions = await readVersions(client, prefix);
  // The oldest goes first, so that an interruption does not bring it back into effect.
  for (const { record, role } of versions) await removeRecord(client, "schemas", record, role);
  return versions.length > 0;
}

async function add(client: Client, prefix: string, record: string): Promise<void> {
  const tryAdd = (role: string): Promise<boolean> =>
    addRecord(client, "schemas", record, role).then(
      () => true,
      (error: unknown) => {
        if (error instanceof ClientError && error.code === "RoleTooLarge") return false;
        throw error;
      },
    );
  if (await tryAdd(RECORD_ROLES.schemas)) return;
  const { roles } = await client.unary(auth.roleList, {});
  // Once the overflow roles are in use, a member that is down must not prevent a change.
  const isInUse = SCHEMA_OVERFLOW_ROLES.some((role) => roles.includes(role));
  if (!isInUse && !(await allMembersReadOverflow(client))) {
    throw failure(
      "the schema was not set, because all schemas together would exceed 2 MiB. " +
        "That needs every member to be up, and to run a release after 0.14.0.",
    );
  }
  if (!(await tryAdd(overflowRoleOf(prefix))))
    throw failure(
      "the schema was not set, because the space for schemas is full. Delete unused ones.",
    );
}

export const failure = (...lines: string[]): CommandError =>
  new CommandError(ExitCode.Error, lines.join("\n"));
