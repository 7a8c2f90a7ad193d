/** Parses a limits file. An unknown field is an error, because a typo could disable a limit. */

import { isIP, SocketAddress } from "node:net";
import { bytesToLatin1, decodeTextFile, parseSize, utf8ToBytes, ValueError } from "@kvorum/base";
import { type Field, readYaml } from "@kvorum/feature-kit/yaml";
import { MAX_RULES, MAX_WARNINGS } from "../bounds.ts";
import {
  CALLER_LIMITS,
  type CallerRule,
  type Policy,
  PREFIX_LIMITS,
  type PrefixRule,
} from "./policy.ts";

/** @throws ValueError that names the line. */
export function parsePolicy(bytes: Uint8Array): Policy {
  const file = readYaml(decodeTextFile(bytes), { schema: "failsafe" });
  // An editor may truncate the file before it writes, which must not lift the limits.
  if (file.value === null) throw file.error('is empty; write "mode: warn" for no limits');
  file.allow(["mode", "prefixes", "callers"]);
  const mode = file.has("mode") ? file.get("mode").value : "warn";
  if (mode !== "enforce" && mode !== "warn")
    throw new ValueError(file.get("mode").locate('"mode" must be enforce or warn'));
  const warnings: string[] = [];
  const prefixes = new Map<string, PrefixRule>();
  for (const rule of rulesOf(file.get("prefixes"))) {
    rule.allow(["prefix", ...PREFIX_LIMITS]);
    const prefix = bytesToLatin1(utf8ToBytes(literalOf(rule.get("prefix"))));
    warnings.push(...doubtsAbout(rule, "prefix"));
    addRule(prefixes, prefix, limitsOf(rule, PREFIX_LIMITS), rule);
  }
  const [users, addresses] = [new Map<string, CallerRule>(), new Map<string, CallerRule>()];
  for (const rule of rulesOf(file.get("callers"))) {
    rule.allow(["user", "address", ...CALLER_LIMITS]);
    if (rule.has("user") === rule.has("address"))
      throw rule.error('needs either "user" or "address"');
    const limits = limitsOf(rule, CALLER_LIMITS);
    warnings.push(...doubtsAbout(rule, rule.has("user") ? "user" : "address"));
    if (rule.has("user")) addRule(users, userOf(rule.get("user")), limits, rule);
    else addRule(addresses, addressOf(rule.get("address")), limits, rule);
  }
  return { mode, prefixes, users, addresses, warnings: warnings.slice(0, MAX_WARNINGS) };
}

function rulesOf(list: Field): Field[] {
  const rules = list.items();
  if (rules.length > MAX_RULES) throw list.error(`has more than ${MAX_RULES} entries`);
  return rules;
}

function literalOf(field: Field): string {
  const text = field.text();
  if (text.endsWith("*")) throw field.error('does not support patterns; remove the "*"');
  return text;
}

/** These are not errors, because any text can be a key or a name. */
function doubtsAbout(rule: Field, name: "prefix" | "user" | "address"): string[] {
  const text = rule.get(name).text();
  const isAddress = isIP(text.replace(/\/\d+$/, "")) !== 0 || /^[\d.]{7,}:\d+$/.test(text);
  const checks: readonly (readonly [applies: boolean, message: string])[] = [
    [
      /^[\u2018-\u201f\u00ab\u00bb`]/.test(text),
      'starts with a quotation mark that YAML does not remove; use "',
    ],
    [/^\s|\s$|[\p{Cf}\u00a0]/u.test(text), "has a space at one end, or an invisible character"],
    [text !== "*" && text.includes("*"), 'contains "*", which is not a pattern here'],
    [name === "user" && isAddress, 'is an address; use "address" with one IP address'],
    [name === "user" && text === "local", 'does not match clients of Unix sockets; only "*" does'],
    [
      name === "address" && /^[0.:]+$/.test(text),
      'is not the address of any client; use user: "*"',
    ],
    [name === "address" && /^::ffff:/i.test(text), "must be written as an IPv4 address"],
  ];
  const [, message] = checks.find(([applies]) => applies) ?? [];
  if (message === undefined) return [];
  return [rule.get(name).locate(`the ${name} ${JSON.stringify(text)} ${message}`)];
}

function userOf(field: Field): string {
  const name = field.text();
  if (name === "") throw field.error("must not be empty");
  return name === "*" ? name : literalOf(field);
}

function addressOf(field: Field): string {
  const address = field.text();
  const version = isIP(address);
  if (version === 0) throw field.error("must be one IP address");
  return new SocketAddress({ address, family: version === 4 ? "ipv4" : "ipv6" }).address;
}

function limitsOf<Name extends string>(rule: Field, names: readonly Name[]): Record<Name, number> {
  const entries = names.map((name) => [name, rule.has(name) ? amountOf(rule, name) : Infinity]);
  return Object.fromEntries(entries);
}

function amountOf(rule: Field, name: string): number {
  const text = rule.get(name).text();
  const isSize = name.includes("bytes");
  const isRate = name.endsWith("-per-second");
  const pattern = isRate ? /^\d+(\.\d+)?$/ : /^\d+$/;
  const amount = isSize ? parseSize(text) : pattern.test(text) ? Number(text) : null;
  if (amount !== null && (amount > 0 || !isRate)) return amount;
  const expected = isSize ? "a size such as 64KiB" : isRate ? "a number" : "a whole number";
  const message = `must be ${expected}${isRate ? ", above 0" : ""}`;
  throw rule.get(name).error(`${message}, not ${JSON.stringify(text)}`);
}

function addRule<Rule>(rules: Map<string, Rule>, name: string, rule: Rule, field: Field): void {
  if (rules.has(name)) throw field.error(`lists ${JSON.stringify(name)} a second time`);
  rules.set(name, rule);
}
