/** `kvorum schema delete` */

import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  defineRun,
  nonEnforcingMembers,
  noteOpenRecords,
  readRecords,
  removeRecord,
} from "@kvorum/feature-kit/command";
import { parseRule } from "../rule.ts";

export const run = defineRun(async (session) => {
  const prefix = session.args[0]!;
  const { client } = await session.etcd();
  const rules = (await readRecords(client, "schemas"))
    .flatMap((record) => parseRule(record) ?? [])
    .filter((rule) => rule.prefix === prefix);
  if (rules.length === 0) throw new CommandError(ExitCode.Error, `${prefix} has no schema`);
  // The oldest goes first, so that an interruption does not bring it back into effect.
  for (const { record } of rules.sort((a, b) => a.version - b.version))
    await removeRecord(client, "schemas", record);
  // Wait for the members that are behind, so that the next write is not rejected.
  await nonEnforcingMembers(session, client, "schemas");
  session.print({ prefix, deleted: true }, [`Deleted the schema of ${prefix}`]);
  await noteOpenRecords(session, client, "schemas");
});
