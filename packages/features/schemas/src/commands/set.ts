/** `kvorum schema set` */

import { defineRun, nonEnforcingMembers, noteOpenRecords } from "@kvorum/feature-kit/command";
import { ruleOfArguments } from "./schema-file.ts";
import { failure, storeRule } from "./stored-rules.ts";
import { checkStored, findingsText } from "./stored-values.ts";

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
  const changed = await storeRule(client, rule);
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
