/** The value of a SkyDNS key, as CoreDNS's etcd plugin reads it. */

import { isObject } from "@kvorum/catalog";

const DEFAULT_PRIORITY = 10;
const DEFAULT_WEIGHT = 100;
const DEFAULT_TTL_SECONDS = 300;
const MAX_UINT16 = 0xffff;
const MAX_TTL_SECONDS = 2 ** 31 - 1;

export interface SkydnsEntry {
  /** An IP address, a domain name, or empty. */
  readonly host: string;
  readonly port: number;
  readonly priority: number;
  readonly weight: number;
  readonly text: string;
  readonly ttl: number;
}

/**
 * As in Go, field names are case-insensitive and 0 selects the default.
 * @throws Error if the entry is invalid.
 */
export function parseSkydnsEntry(json: string): SkydnsEntry {
  const value: unknown = JSON.parse(json);
  if (!isObject(value)) throw new Error("the value is not a JSON object");
  const fields = new Map(Object.entries(value).map(([name, field]) => [name.toLowerCase(), field]));
  const text = (name: string): string => {
    const field = fields.get(name) ?? "";
    if (typeof field !== "string") throw new Error(`${name} must be a string`);
    return field;
  };
  const integer = (name: string, max: number): number => {
    const field = fields.get(name) ?? 0;
    if (typeof field === "number" && Number.isInteger(field) && field >= 0 && field <= max)
      return field;
    throw new Error(`${name} must be an integer from 0 to ${max}`);
  };
  return {
    host: text("host"),
    port: integer("port", MAX_UINT16),
    priority: integer("priority", MAX_UINT16) || DEFAULT_PRIORITY,
    weight: integer("weight", MAX_UINT16) || DEFAULT_WEIGHT,
    text: text("text"),
    ttl: integer("ttl", MAX_TTL_SECONDS) || DEFAULT_TTL_SECONDS,
  };
}
