/** `kvorum schema set` */

import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  addRecord,
  defineRun,
  nonEnforcingMembers,
  noteOpenRecords,
  readRecords,
  removeRecord,
} from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import { currentRules, parseRule, type Rule, recordOf } from "../rule.ts";
import { ruleOfArguments } from "./schema-file.ts";
import { checkStored, findingsText } from "./stored-values.ts";

const failure = (...lines: string[]) => new CommandError(ExitCode.Error, lines.join("\n"));

const listed = (members: readonly { name: string; reason: string }[]): string[] =>
  members.map(({ name, reason }) => `  ${name} ${reason}`);

export const run = defineRun(async (session) => {
  const rule = ruleOfArguments(session);
  const { prefix } = rule;
  const isForced = session.flags.bool("force");
  const { client } = await session.etcd();
  const unable = (await nonEnforcingMembers(session, client, "schemas")).filter(
    ({ state }) => state === "unable",
  );
  if (unable.length > 0)
    throw failure("the schema was not set, because a member cannot enforce it:", ...listed(unable));

  let findings = await checkStored(session, client, [rule]);
  if (findings.violations.length > 0 && !isForced) {
    session.print({ prefix, changed: false, ...findings }, findingsText(findings));
    throw failure("the schema was not set. Correct these values, or pass --force.");
  }
  const changed = await store(client, rule);
  const missing = await nonEnforcingMembers(session, client, "schemas");
  // Another client may have written a value since the first check.
  if (changed) findings = await checkStored(session, client, [rule]);
  session.print({ prefix, changed, ...findings }, [
    ...findingsText(findings),
    changed ? `Set the schema of ${prefix}` : `The schema of ${prefix} is unchanged.`,
  ]);
  await noteOpenRecords(session, client, "schemas");
  // A member that is down must not fail a CI job that repeats the stored schema.
  if (!changed && missing.every(({ state }) => state === "unreachable")) {
    for (const { name, reason } of missing)
      session.note(`Warning: ${name} ${reason}, so it has not confirmed the schema.`);
  } else if (missing.length > 0)
    throw failure(
      "the schema is stored, but not every member has confirmed it:",
      ...listed(missing),
    );
  if (findings.violations.length > 0 && !isForced)
    throw failure("the schema is stored, but these values were written before it took effect.");
});

/** Returns whether the rule has changed. Every write to the auth store makes JWT clients log in again. */
async function store(client: Client, rule: Rule): Promise<boolean> {
  const read = async () =>
    (await readRecords(client, "schemas")).filter((one) => parseRule(one)?.prefix === rule.prefix);
  const earlier = await read();
  const [current] = currentRules(earlier);
  const isSame = current?.record === recordOf({ ...rule, version: current?.version ?? 0 });
  const record = recordOf({ ...rule, version: (current?.version ?? 0) + (isSame ? 0 : 1) });
  if (!isSame) await addRecord(client, "schemas", record);
  for (const one of earlier) if (one !== record) await removeRecord(client, "schemas", one);
  if (currentRules(await read())[0]?.record !== record)
    throw failure(`another client has changed the schema of ${rule.prefix} at the same time`);
  return !isSame;
}
