/** `kvorum schema list` */

import { defineRun } from "@kvorum/feature-kit/command";
import type { Rule } from "../rule.ts";
import { readRules } from "./stored-rules.ts";

export const run = defineRun(async (session) => {
  const stored = await readRules((await session.etcd()).client);
  const rules = stored.map(({ record }) => JSON.parse(record) as Rule);
  const schemas = rules.map(({ prefix, values, schema }) => ({ prefix, values, schema }));
  const rows = rules.map(({ prefix, values, schema }) => [
    prefix,
    values,
    String((schema as { title?: unknown } | undefined)?.title ?? ""),
  ]);
  const table = { header: ["prefix", "values", "title"], rows };
  session.print({ schemas }, [rows.length === 0 ? "There are no schemas." : table]);
});
