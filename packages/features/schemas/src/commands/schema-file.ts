/** Reads the rule that a schema file describes. */

import { readFileSync } from "node:fs";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { MAX_SCHEMA_BYTES } from "../limits.ts";
import { RESERVED_PREFIX, type Rule, recordOf, type StoredRule, VALUE_FORMATS } from "../rule.ts";
import { checkSchema } from "../validation/check-schema.ts";
import { parseJson, parseYaml } from "../validation/documents.ts";
import { libraries } from "../validation/libraries.ts";

export function ruleOfArguments(session: Session): Rule & StoredRule {
  const [prefix, path] = session.args as [string, string];
  if (prefix === "") throw badArguments("the prefix is empty");
  if (prefix.startsWith(RESERVED_PREFIX))
    throw badArguments(`the keys under ${RESERVED_PREFIX} belong to Kvorum`);
  const values = VALUE_FORMATS.find((one) => one === session.flags.string("values"));
  if (values === undefined) throw badArguments("--values must be json or yaml");
  return readRule(session, { prefix, values }, path);
}

export function readRule(
  session: Session,
  { prefix, values }: Pick<Rule, "prefix" | "values">,
  path: string,
): Rule & StoredRule {
  try {
    const schema = parseSchema(path, decodeTextFile(readFileSync(path)));
    if (Buffer.byteLength(JSON.stringify(schema)) > MAX_SCHEMA_BYTES)
      throw new Error(`the schema exceeds ${MAX_SCHEMA_BYTES >> 10} KiB`);
    for (const warning of checkSchema(schema)) session.note(`${path}: ${warning}`);
    const rule = { prefix, values, version: 1, schema };
    return { ...rule, record: recordOf(rule) };
  } catch (error) {
    throw new CommandError(ExitCode.Error, `${path}: ${messageOf(error)}`, error);
  }
}

function parseSchema(path: string, text: string): unknown {
  const isYaml = /\.ya?ml$/i.test(path);
  // These calls name the position of a syntax error. A schema is not secret.
  if (isYaml) libraries.yaml().parse(text, { logLevel: "error" });
  else JSON.parse(text);
  const parsed = isYaml ? parseYaml(text) : parseJson(text);
  if (typeof parsed === "string") throw new Error(parsed);
  return parsed.data;
}
