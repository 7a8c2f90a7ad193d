/**
 * Parses a policy file. Unknown fields and values are errors, because a typo could otherwise
 * disable logging.
 */

import { bytesToLatin1, decodeTextFile, utf8ToBytes } from "@kvorum/base";
import { type Field, readYaml } from "@kvorum/feature-kit/yaml";
import { VERBS } from "../event.ts";
import { LEVELS, Policy, type Rule } from "./policy.ts";

/** @throws ValueError that names the line. */
export function parsePolicy(bytes: Uint8Array): Policy {
  const file = readYaml(decodeTextFile(bytes), { schema: "failsafe" });
  if (!(file.value instanceof Map) || !Array.isArray(file.get("rules").value))
    throw file.error('needs a top-level "rules:" list');
  file.allow(["rules"]);
  const rules = file.get("rules").items();
  return new Policy(rules.map((rule, index) => parseRule(rule.named(`rule ${index + 1}`))));
}

function parseRule(rule: Field): Rule {
  rule.allow(["level", "users", "verbs", "prefixes"]);
  const users = listOf(rule, "users")?.map(literalOf);
  const verbs = listOf(rule, "verbs")?.map((verb) => verb.oneOf(VERBS));
  const prefixes = listOf(rule, "prefixes")?.map(literalOf);
  return {
    level: rule.get("level").oneOf(LEVELS),
    users: users === undefined ? null : new Set(users),
    verbs: verbs === undefined ? null : new Set(verbs),
    prefixes: prefixes?.map((prefix) => bytesToLatin1(utf8ToBytes(prefix))) ?? null,
  };
}

function listOf(rule: Field, name: string): Field[] | undefined {
  if (!rule.has(name)) return undefined;
  const list = rule.get(name);
  if (Array.isArray(list.value) && list.value.length > 0) return list.items();
  throw list.error("must be a non-empty list of strings, such as [a, b]");
}

function literalOf(item: Field): string {
  const text = item.value === null ? "" : item.text();
  if (text.endsWith("*")) throw item.error('ends with "*", but wildcards are not supported');
  return text;
}
