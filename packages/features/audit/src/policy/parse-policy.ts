/**
 * Parses a policy file. Unknown fields and values are errors, because a typo could otherwise
 * disable logging.
 */

import { createRequire } from "node:module";
import { bytesToLatin1, decodeTextFile, utf8ToBytes, ValueError } from "@kvorum/base";
import type * as yaml from "yaml";
import { VERBS } from "../event.ts";
import { LEVELS, Policy, type Rule } from "./policy.ts";

const RULE_FIELDS = ["level", "users", "verbs", "prefixes"] as const;

/** @throws ValueError that names the line or the rule. */
export function parsePolicy(bytes: Uint8Array): Policy {
  const content = parseYaml(decodeTextFile(bytes));
  if (!(content instanceof Map) || !Array.isArray(content.get("rules"))) {
    throw new ValueError('expected a top-level "rules:" list');
  }
  for (const name of content.keys()) oneOf(name, ["rules"], "top-level field");
  return new Policy(
    (content.get("rules") as unknown[]).map((rule, index) => {
      try {
        return parseRule(rule);
      } catch (error) {
        if (!(error instanceof ValueError)) throw error;
        throw new ValueError(`rule ${index + 1}: ${error.message}`);
      }
    }),
  );
}

function parseYaml(text: string): unknown {
  // Loaded lazily, because most members have no policy file.
  const { parse } = createRequire(import.meta.url)("yaml") as typeof yaml;
  try {
    // The failsafe schema parses every scalar as a string, so that the user name 007 does not
    // become the number 7.
    return parse(text, { schema: "failsafe", mapAsMap: true, logLevel: "error" });
  } catch (error) {
    throw new ValueError((error as Error).message.split("\n")[0]!.replace(/:$/, ""));
  }
}

function parseRule(rule: unknown): Rule {
  if (!(rule instanceof Map)) throw new ValueError('expected fields such as "level: metadata"');
  for (const name of rule.keys()) oneOf(name, RULE_FIELDS, "field");
  if (!rule.has("level")) throw new ValueError('"level" is required');
  const users = listOf(rule, "users");
  const verbs = listOf(rule, "verbs")?.map((verb) => oneOf(verb, VERBS, "verb"));
  const prefixes = listOf(rule, "prefixes");
  const pattern = [...(users ?? []), ...(prefixes ?? [])].find((text) => text.endsWith("*"));
  if (pattern !== undefined) {
    throw new ValueError(`${JSON.stringify(pattern)}: wildcards are not supported; remove the "*"`);
  }
  return {
    level: oneOf(rule.get("level"), LEVELS, "level"),
    users: users === undefined ? null : new Set(users),
    verbs: verbs === undefined ? null : new Set(verbs),
    prefixes: prefixes?.map((prefix) => bytesToLatin1(utf8ToBytes(prefix))) ?? null,
  };
}

function listOf(rule: Map<unknown, unknown>, name: string): readonly string[] | undefined {
  if (!rule.has(name)) return undefined;
  const list = rule.get(name);
  if (Array.isArray(list) && list.length > 0 && list.every((item) => typeof item === "string")) {
    return list;
  }
  throw new ValueError(`"${name}" must be a non-empty list of strings, such as [a, b]`);
}

function oneOf<Name extends string>(value: unknown, names: readonly Name[], what: string): Name {
  const name = names.find((candidate) => candidate === value);
  if (name !== undefined) return name;
  throw new ValueError(`unknown ${what} ${JSON.stringify(value)}; expected ${names.join(", ")}`);
}
