/** Reads the rule that a command's arguments describe. */

import { readFileSync } from "node:fs";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { MAX_SCHEMA_BYTES } from "../limits.ts";
import { RESERVED_PREFIX, type Rule, VALUE_FORMATS } from "../rule.ts";
import { compile } from "../validation/compile.ts";
import { libraries } from "../validation/libraries.ts";

export function ruleOfArguments(session: Session): Rule {
  const [prefix, path] = session.args as [string, string];
  if (prefix === "") throw badArguments("the prefix is empty");
  if (prefix.startsWith(RESERVED_PREFIX))
    throw badArguments(`the keys under ${RESERVED_PREFIX} belong to Kvorum`);
  const values = VALUE_FORMATS.find((one) => one === session.flags.string("values"));
  if (values === undefined) throw badArguments("--values must be json or yaml");
  try {
    const text = decodeTextFile(readFileSync(path));
    const schema: unknown = /\.ya?ml$/i.test(path)
      ? libraries.yaml().parse(text)
      : JSON.parse(text);
    if (Buffer.byteLength(JSON.stringify(schema)) > MAX_SCHEMA_BYTES)
      throw new Error(`the schema exceeds ${MAX_SCHEMA_BYTES >> 10} KiB`);
    const warnings = new Set<string>();
    compile({ schema, values }, { warn: (message) => warnings.add(message) });
    for (const warning of warnings)
      session.note(`${path}: ${warning.replace("strict mode: ", "")}`);
    return { prefix, values, version: 1, schema };
  } catch (error) {
    throw new CommandError(ExitCode.Error, `${path}: ${explained(messageOf(error))}`, error);
  }
}

function explained(message: string): string {
  if (message.startsWith("can't resolve reference"))
    return `${message}. A schema can refer only to its own parts; copy the others into $defs.`;
  if (message.startsWith("error parsing regexp"))
    return `${message}. Patterns have RE2's syntax, without lookaround and backreferences.`;
  return message.replace(/^(unknown format ".*") ignored/, "$1");
}
