/**
 * The kinds of flag values and their parsers. Every parser throws ValueError with etcd's message.
 */

import { parseBool, quoteText, RangeValueError, ValueError } from "@kvorum/base";
import { type GateSwitches, parseGateSwitches } from "./feature-gates.ts";
import { parseDurationMs, parseInteger, parseUnsigned } from "./go-values.ts";
import { parseServerUrl, parseServerUrls, type ServerUrl } from "./server-url.ts";

/** The type of a flag's value, by kind. */
export interface KindValues {
  readonly text: string;
  readonly boolean: boolean;
  readonly uint: number;
  readonly uint32: number;
  readonly uint64: number;
  readonly int: number;
  readonly int64: number;
  /** Milliseconds. */
  readonly duration: number;
  readonly urls: readonly ServerUrl[];
  /** A list of URLs that may be empty. */
  readonly optionalUrls: readonly ServerUrl[];
  /** `*`, or origins as a browser sends them. */
  readonly origins: readonly string[];
  /** In the order given. */
  readonly list: readonly string[];
  /** A list that accumulates when the flag is repeated. */
  readonly repeated: readonly string[];
  /** Sorted and deduplicated. */
  readonly set: readonly string[];
  readonly clusterState: "new" | "existing";
  readonly fallback: "exit" | "proxy";
  readonly proxyMode: "off" | "readonly" | "on";
  /** Accumulates when the flag is repeated. */
  readonly gates: GateSwitches;
  /** Accumulates when the flag is repeated. */
  readonly deprecation: readonly string[];
}

export type FlagKind = keyof KindValues;

const deprecationPhases = [
  "not-yet",
  "write-only",
  "write-only-skip-check",
  "write-only-drop-data",
  "gone",
];

function choice<T extends string>(text: string, choices: readonly T[]): T {
  const found = choices.find((word) => word === text);
  if (found === undefined) throw new ValueError("invalid value");
  return found;
}

/** Wraps a parser to report the generic error messages of Go's flag package. */
function plainly<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ValueError(error instanceof RangeValueError ? "value out of range" : "parse error");
    }
  };
}

function uint32(text: string): number {
  const value = parseUnsigned(text);
  if (value > 0xffff_ffff) {
    throw new ValueError(`strconv.ParseUint: parsing ${quoteText(text)}: value out of range`);
  }
  return value;
}

function deprecationPhase(text: string): string {
  if (!deprecationPhases.includes(text)) {
    throw new ValueError(`invalid value ${quoteText(text)}`);
  }
  return text;
}

type Parser<K extends FlagKind> = (text: string, before: KindValues[K]) => KindValues[K];

/** The parser for each kind. `before` is the current value, used by kinds that accumulate. */
export const kindParsers: { readonly [K in FlagKind]: Parser<K> } = {
  text: (text) => text,
  boolean: plainly(parseBool),
  uint: plainly(parseUnsigned),
  uint32,
  uint64: plainly(parseUnsigned),
  int: plainly(parseInteger),
  int64: plainly(parseInteger),
  duration: plainly(parseDurationMs),
  // An empty value, such as an unset shell variable, keeps the default.
  urls: (text, before) => (text === "" ? before : parseServerUrls(text)),
  optionalUrls: (text) => (text === "" ? [] : parseServerUrls(text)),
  origins: parseOrigins,
  list: (text) => text.split(","),
  repeated: (text, before) => [...before, ...text.split(",").filter((part) => part !== "")],
  set: (text) => [...new Set(text.split(","))].sort(compareCodeUnits),
  clusterState: (text) => choice(text, ["new", "existing"]),
  fallback: (text) => choice(text, ["exit", "proxy"]),
  proxyMode: (text) => choice(text, ["off", "readonly", "on"]),
  gates: (text, before) => ({ ...before, ...parseGateSwitches(text) }),
  deprecation: (text, before) => [...before, ...text.split(",").map(deprecationPhase)],
};

/**
 * Parses the origins of --cors. Unlike etcd, this accepts entries without a port. Browsers omit the
 * default port from the Origin header, so only an entry without a port can match such a header.
 */
export function parseOrigins(text: string): readonly string[] {
  if (text === "") return [];
  if (text === "*") return ["*"];
  const origins: string[] = [];
  for (const part of text.split(",")) {
    const origin = parseServerUrl(part, { portOptional: true }).text;
    if (!origins.includes(origin)) origins.push(origin);
  }
  return origins;
}

function compareCodeUnits(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
