/** `kvorum schema delete` */

import { defineRun, nonEnforcingMembers, noteOpenRecords } from "@kvorum/feature-kit/command";
import { deleteRule, failure } from "./stored-rules.ts";

export const run = defineRun(async (session) => {
  const prefix = session.args[0]!;
  const { client } = await session.etcd();
  if (!(await deleteRule(client, prefix))) throw failure(`${prefix} has no schema`);
  // Wait for the members that are behind, so that the next write is not rejected.
  await nonEnforcingMembers(session, client, "schemas");
  session.print({ prefix, deleted: true }, [`Deleted the schema of ${prefix}`]);
  await noteOpenRecords(session, client, "schemas");
});
