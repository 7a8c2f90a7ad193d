/** `kvorum schema list` */

import { defineRun, readRecords } from "@kvorum/feature-kit/command";
import { currentRules } from "../rule.ts";

export const run = defineRun(async (session) => {
  const rules = currentRules(await readRecords((await session.etcd()).client, "schemas"));
  const schemas = rules.map(({ prefix, values, schema }) => ({ prefix, values, schema }));
  const rows = rules.map(({ prefix, values, schema }) => [
    prefix,
    values,
    String((schema as { title?: unknown } | undefined)?.title ?? ""),
  ]);
  const table = { header: ["prefix", "values", "title"], rows };
  session.print({ schemas }, [rows.length === 0 ? "There are no schemas." : table]);
});
