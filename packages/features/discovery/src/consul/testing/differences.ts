/**
 * Removes the intended differences between Kvorum and Consul from a response. Each rule is named
 * after its row in the table "Differences from Consul" in docs/service-discovery/consul.md, and a test verifies that.
 */

import type { Received } from "./consul-member.ts";

type Json = Record<string, unknown>;

interface Rule {
  /** Edits one object of a response. Nested objects have been edited already. */
  readonly object?: (object: Json) => void;
  /** Whether the statuses of a request may differ in this way. */
  readonly statuses?: (line: string, ours: number, theirs: number) => boolean;
}

function omit(object: Json, ...names: readonly string[]): void {
  for (const name of names) delete object[name];
}

const isEmpty = (value: unknown): boolean =>
  value === null || value === "" || (typeof value === "object" && Object.keys(value).length === 0);

const isConsulService = (item: unknown): boolean => (item as Json | null)?.["Service"] === "consul";

export const differences: Readonly<Record<string, Rule>> = {
  Fields: {
    object(object) {
      omit(object, "lan_ipv4", "wan_ipv4", "consul-network-segment", "consul-version");
      if ("CheckID" in object) omit(object, "Definition", "Interval", "Timeout");
      if ("Results" in object)
        omit(
          object,
          "Index",
          "KnownLeader",
          "LastContact",
          "NotModified",
          "Backend",
          "ResultsFilteredByACLs",
          "ConsistencyLevel",
        );
      // Consul omits the type of a check only in this response.
      if ("AggregatedStatus" in object)
        for (const check of (object["Checks"] ?? []) as Json[]) omit(check, "Type", "Output");
      // Consul 1.7 lacks this field of an agent's service.
      if ("Weights" in object) omit(object, "Datacenter");
    },
  },
  "Empty values": {
    object(object) {
      for (const [name, value] of Object.entries(object))
        if (isEmpty(value) || (name.endsWith("Port") && value === 0)) delete object[name];
    },
  },
  Values: {
    object(object) {
      omit(object, "CreateIndex", "ModifyIndex");
      if ("ContentHash" in object) object["ContentHash"] = "hash";
      if ("Node" in object && "Datacenter" in object) omit(object, "ID");
      if (typeof object["What"] === "string")
        object["What"] = object["What"].replace(/\d+ != \d+/, "");
    },
  },
  Servers: {
    object(object) {
      omit(object, "consul");
      if (Array.isArray(object["Services"]))
        object["Services"] = object["Services"].filter((item) => !isConsulService(item));
      if (isEmpty(object["Services"])) omit(object, "Services");
    },
  },
  "Check output": {
    object(object) {
      if ("CheckID" in object && object["Type"] !== undefined) omit(object, "Output");
    },
  },
  "Check tags": {
    object(object) {
      if ("CheckID" in object) omit(object, "ServiceTags");
    },
  },
  Errors: {
    statuses(line, ours, theirs) {
      const isUnknownId = ours === 404 && line.startsWith("PUT agent/");
      return (isUnknownId && [200, 400, 500].includes(theirs)) || (ours === 400 && theirs === 500);
    },
  },
};

/** Also sorts fields and lists. Only the results of a transaction and of a KV read have an order. */
function normalize(value: unknown, isOrdered: boolean, rules: readonly Rule[]): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const items = value.map((item) => normalize(item, isOrdered, rules));
    return isOrdered
      ? items
      : items
          .map((item) => JSON.stringify(item))
          .sort()
          .map((text) => JSON.parse(text));
  }
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  const object = Object.fromEntries(
    entries.map(([name, field]) => [name, normalize(field, isOrdered, rules)]),
  );
  for (const rule of rules) rule.object?.(object);
  return object;
}

/** Returns the parts of two responses that must be equal. Error messages may differ. */
export function comparable(
  line: string,
  ours: Received,
  theirs: Received,
  rules = Object.values(differences),
): [unknown, unknown] {
  const mayDiffer = rules.some((rule) => rule.statuses?.(line, ours.status, theirs.status));
  const summarize = ({ status, text, headers, index }: Received) => {
    if (mayDiffer) return null;
    const isJson = headers["content-type"]?.startsWith("application/json") === true && text !== "";
    if (status >= 400 && (status === 404 || !isJson)) return { status };
    // Quote the flags, which have 64 bits.
    const json = isJson ? JSON.parse(text.replace(/("Flags": ?)(\d+)/g, '$1"$2"')) : text;
    const body = normalize(json, /^\w+ (?:kv|txn)/.test(line), rules);
    return { status, body, hasIndex: line.startsWith("GET") && index >= 1 };
  };
  return [summarize(ours), summarize(theirs)];
}
