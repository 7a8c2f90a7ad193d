/** A rule applies a schema to the values under a prefix. Each rule is one record in the auth store. */

import { bytesToText, quoteText } from "@kvorum/base";
import { splitHeader } from "@kvorum/key-formats/consul";
import { MAX_NAME_LENGTH } from "./limits.ts";

export const VALUE_FORMATS = ["json", "yaml"] as const;

/** The catalog and Consul's sessions. */
export const RESERVED_PREFIX = "kvorum/";

export interface Rule {
  readonly prefix: string;
  readonly values: (typeof VALUE_FORMATS)[number];
  /** A replacement is added before its predecessor is removed, so the highest version applies. */
  readonly version: number;
  readonly schema: unknown;
}

/** The schema stays in the record, because a parsed one takes several times the memory. */
export interface StoredRule extends Omit<Rule, "schema"> {
  readonly record: string;
}

export interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly hasLease: boolean;
}

export const recordOf = ({ prefix, values, version, schema }: Rule): string =>
  JSON.stringify({ prefix, values, version, schema });

/** Returns null if the record is not a rule, as after `etcdctl role grant-permission`. */
export function parseRule(record: string): StoredRule | null {
  try {
    const { prefix, values, version } = JSON.parse(record) as Rule;
    const isValid =
      typeof prefix === "string" && VALUE_FORMATS.includes(values) && Number.isInteger(version);
    return isValid ? { prefix, values, version, record } : null;
  } catch {
    return null;
  }
}

/** Returns the rule that applies to each prefix, ordered by prefix. */
export function currentRules(stored: readonly (StoredRule | null)[]): StoredRule[] {
  const rules = stored.filter((rule) => rule !== null);
  rules.sort((a, b) => a.version - b.version || (a.record < b.record ? -1 : 1));
  const newest = new Map(rules.map((rule) => [rule.prefix, rule]));
  return [...newest.values()].sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
}

export const covers = ({ prefix }: Pick<Rule, "prefix">, key: string): boolean =>
  key.startsWith(prefix) && !key.startsWith(RESERVED_PREFIX);

/** Returns the bytes to validate, or null for the empty key of a lock. */
export function documentOf(key: string, { value, hasLease }: Write): Uint8Array | null {
  const { header, session } = consulHeaderOf(key, value);
  return value.length === header && (hasLease || session !== "") ? null : value.subarray(header);
}

function consulHeaderOf(key: string, value: Uint8Array): { header: number; session: string } {
  // The header is one line that starts with a byte that UTF-8 never uses.
  const header = value[0] === 0xff ? value.indexOf(0x0a) + 1 : 0;
  const { value: rest, session } = splitHeader(key, bytesToText(value.subarray(0, header)));
  return { header: rest === "" ? header : 0, session };
}

export const shortened = (name: string): string =>
  quoteText(name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH)}...` : name);

export const violationOf = ({ prefix }: StoredRule, key: string, reason: string): string =>
  `the value of ${shortened(key)} violates the schema of ${shortened(prefix)}: ${reason}`;
